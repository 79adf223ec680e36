/**
 * Only the base class saves, and only what it can load again. A state that fails to load has lost
 * its votes, and with them confirmed writes. So a faulty layer stops its server before the save,
 * while the state on disk is still intact.
 */

import type { Uid } from '../composable-paxos.ts';
import type { Environment, LayerEnvironment, Storage } from '../environment.ts';
import { CHAIN_SCHEMA, STATE_SCHEMA, validateStateFields } from '../fields.ts';
import type { ServerState } from '../state.ts';
import { isError, isPromise } from '../validation/built-ins.ts';
import { freezeInPlace } from '../validation/json-data.ts';
import { type Fields, isRecord, type KnownServers } from '../validation/shapes.ts';

/** A fault of a layer. While a server loads its state, a plain `Error` would blame the file. */
export class LayerError extends Error {}

/** What the checks need to know of a replica. */
interface Owner {
  readonly uid: Uid;
  readonly knownServers: KnownServers;
}

/** Wraps the storage of one replica. A save checks only what has changed since the last one. */
export class CheckedStorage implements Storage {
  /** Whether no state has been loaded or saved yet. */
  isEmpty = true;
  readonly #storage: Storage;
  readonly #owner: Owner;
  readonly #schema: Fields = { ...CHAIN_SCHEMA, ...STATE_SCHEMA };
  /** The names that the next start will accept. A layer may change `knownServers` until then. */
  #knownServers: KnownServers = [];
  #lastState: ServerState | null = null;
  #failure: { readonly error: unknown } | null = null;

  constructor(storage: Storage, owner: Owner) {
    this.#storage = unsealStorage(storage);
    this.#owner = owner;
  }

  load(): unknown {
    const { uid, knownServers } = this.#owner;
    if (!knownServers.includes(uid)) {
      throw new RangeError(`server ${uid} is not in its own list of servers: add it`);
    }
    this.#knownServers = knownServers;
    const stored = this.#storage.load();
    this.isEmpty = stored === null;
    return stored;
  }

  /** Also freezes `kept`: neither this check nor a journal would notice a later mutation. */
  save(state: ServerState): void {
    try {
      this.#check(state);
      if (isPromise(this.#storage.save(state))) throw new TypeError(ASYNC_SAVE_MESSAGE);
    } catch (error) {
      this.#failure = { error };
      throw error;
    }
    this.#lastState = state;
    this.isEmpty = false;
    this.#failure = null;
  }

  /** Throws the error of the last save, if it has failed: the memory is then ahead of the disk. */
  throwIfFailed(): void {
    if (this.#failure !== null) throw this.#failure.error;
  }

  #check(state: ServerState): void {
    const { kept, ...fields } = state;
    let problem: string | null = null;
    try {
      if (kept !== undefined) freezeInPlace(kept, this.#lastState?.kept, ['kept']);
      // JSON has the last word. For example, it leaves out an unknown field that is `undefined`.
      if (!this.#areChangesValid(state, fields)) {
        problem = validateStateFields(JSON.parse(JSON.stringify(fields)), this.#knownServers);
      }
    } catch (error) {
      problem = isError(error) ? error.message.replace(/\n.*/s, '') : String(error);
    }
    if (problem !== null) throw layerError(`a state that cannot be loaded again: ${problem}`);
  }

  #areChangesValid(state: ServerState, fields: Readonly<Record<string, unknown>>): boolean {
    const schema = this.#schema;
    const last = this.#lastState;
    if (!Object.keys(fields).every((name) => Object.hasOwn(schema, name))) return false;
    for (const name of Object.keys(schema)) {
      let value = fields[name];
      // A layer may have mutated the accepted link, so that is always checked.
      if (last !== null && value === Reflect.get(last, name) && name !== 'acceptedValue') continue;
      if (last !== null && name === 'requests' && Array.isArray(value)) {
        value = state.requests.filter((request) => request.instanceNumber >= last.instanceNumber);
      }
      if (!schema[name]?.(value, this.#knownServers)) return false;
    }
    return true;
  }
}

/** Throws if a layer's `kept` has replaced that of a layer below, which has these fields. */
export function checkKeeps(kept: unknown, fields: readonly string[]): void {
  const lost = fields.find((name) => !isRecord(kept) || kept[name] === undefined);
  if (lost !== undefined) throw layerError(`a state without kept.${lost}: add \`...super.kept\``);
}

/** Returns the error for a layer that has made `what`. */
export function layerError(what: string): LayerError {
  const advice = 'correct the layer (see src/docs/troubleshooting.adoc)';
  const error = new LayerError(`a layer has made ${what}; ${advice}`);
  error.stack = ''; // it would show the save, but the fault may be in an earlier turn
  return error;
}

/** The storage behind each seal, until `unsealStorage` takes it. */
const sealedStorages = new WeakMap<Storage, Storage>();

/**
 * Returns a storage that only throws, but from which the base class can take the real one. Pass it
 * to a replica's constructor, because a layer with a constructor sees the arguments first.
 */
export function sealStorage(storage: Storage): Storage {
  const sealed = { ...NO_STORAGE };
  sealedStorages.set(sealed, storage);
  return sealed;
}

/** Takes the real storage out of a seal, once. Only the base class and planted bugs may do so. */
export function unsealStorage(storage: Storage): Storage {
  const real = sealedStorages.get(storage) ?? storage;
  sealedStorages.delete(storage);
  return real;
}

/** Returns a copy of the environment in which the storage only throws. */
export function withoutStorage(environment: Environment): LayerEnvironment {
  if (environment === undefined) throw noEnvironmentError();
  const copy: Environment = {
    ...environment,
    // The members of a class are not copied by a spread.
    clock: environment.clock,
    messenger: environment.messenger,
    random: environment.random.bind(environment),
    trace: environment.trace.bind(environment),
    storage: NO_STORAGE,
  };
  return copy;
}

/** The stack has a frame for each class, so the default ten frames may miss the faulty one. */
function noEnvironmentError(): LayerError {
  const { stackTraceLimit } = Error;
  Reflect.set(Error, 'stackTraceLimit', 30);
  const error = new LayerError(NO_ENVIRONMENT_MESSAGE);
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  return error;
}

/** Explains the rule to a layer that was not type-checked. */
const NO_STORAGE: Storage = { load: refuseLayer, save: refuseLayer };

function refuseLayer(): never {
  throw new LayerError('a layer cannot use the storage: use the hooks `kept` and `restore`');
}

const NO_ENVIRONMENT_MESSAGE =
  'the replica has no environment. If a layer has a constructor, remove it, and use #private ' +
  'fields or start() instead';

export const HIDDEN_SAVE_MESSAGE =
  'a layer has a method `save` that hides the one of the base class, so no vote would reach the ' +
  'disk. Rename it to `#save`, or let it call `super.save()` before it returns';

const ASYNC_SAVE_MESSAGE =
  'storage.save has returned a promise: it must be synchronous, and return only after the write';
