/**
 * What the flags of parts II and III add to a server: the key-value store, the journal, membership
 * changes, HTTP and leaderless mode. A plain server does not load this file.
 */

import { JournalFile } from '../../io/disk/journal-file.ts';
import { limitHeapGrowth } from '../../io/heap-limit.ts';
import type { ReplicaClass } from '../../io/host/host.ts';
import { HTTP_CLIENT } from '../../io/http/replica-clients.ts';
import { HttpServer } from '../../io/http/server.ts';
import type { Sink, Turns } from '../../io/turns.ts';
import { MemberTracker } from '../../io/udp/member-tracker.ts';
import type { UdpMessenger } from '../../io/udp/udp-messenger.ts';
import type { ClientAnswers } from '../../layers/clients/answers.ts';
import type { MasterLeases } from '../../master-strategy.ts';
import type { Constructor } from '../../replicated-value.ts';
import { withPreferredMaster } from '../../store/leader-preference.ts';
import type { OneLearner } from '../../store/one-learner.ts';
import type { Store } from '../../store/store.ts';
import { ThriftyAccepts } from '../../store/thrifty-accepts.ts';
import { Watch } from '../../store/watch.ts';
import { hideStoreValues } from '../../trace/hidden-commands.ts';
import { findKeptLinks } from '../../trace/kept-links.ts';
import { type ExtendedOptions, toExtendedOptions } from './extension-options.ts';
import { findMembers, findOwnAddress } from './find-members.ts';
import type { CommandLine } from './flags.ts';
import type { PlainOptions } from './plain-options.ts';
import { replicaFor } from './replica-for.ts';

export type Extensions = ReturnType<typeof createExtensions>;

export interface ServerOptions extends PlainOptions {
  /** What the flags of parts II and III add; null if none is given. */
  readonly extensions: Extensions | null;
}

/** Returns the options of a server with extensions. Throws a `Failure` if they are invalid. */
export function withExtensions(commandLine: CommandLine): ServerOptions {
  const parsed = toExtendedOptions(commandLine);
  const cluster = new Map(parsed.cluster).set(parsed.uid, findOwnAddress(parsed));
  const options = { ...parsed, cluster };
  if (options.isStore) limitHeapGrowth();
  return { ...options, extensions: createExtensions(options) };
}

/** Returns the parts for `ProcessHost` and `addLayers`. A part is null if no flag asks for it. */
function createExtensions(options: ExtendedOptions) {
  const { isStore, isLeaderless, hasJournal, hasMembers } = options;
  return {
    selectStack: (Stack: ReplicaClass) => replicaFor(options, Stack),
    addOuterLayers: (Replica: ReplicaClass) => addOuterLayers(Replica, options),
    Tracker: MemberTracker,
    findKeptLinks,
    JournalFile: hasJournal ? JournalFile : null,
    /** Hides only the values in a command, and keeps its other words. */
    hideValues: isStore || isLeaderless ? hideStoreValues : null,
    watchRemoval: hasMembers ? watchRemoval : null,
    openHttp: (socket: UdpMessenger, turns: Turns) => openHttp(socket, turns, options),
    findMembers: (stored: unknown, stateDirectory: string) =>
      findMembers(stored, { ...options, stateDirectory }),
  };
}

/** Adds the layers for `--prefer` and `--http`, which fit around a finished stack. */
function addOuterLayers(Stack: ReplicaClass, options: ExtendedOptions): ReplicaClass {
  const { preferred, http, isLeaderless } = options;
  const Replica =
    preferred === null
      ? Stack
      : withPreferredMaster(Stack as Constructor<MasterLeases & ClientAnswers>, preferred);
  if (http === null || isLeaderless) return Replica;
  const Watched = Watch(Replica as Constructor<Store>);
  return hasOneLearner(Watched) ? ThriftyAccepts(Watched, HTTP_CLIENT) : Watched;
}

function hasOneLearner(Replica: ReplicaClass): Replica is Constructor<OneLearner> {
  return 'announceChosen' in Replica.prototype;
}

/** Returns a sink that calls `leave` once the other servers no longer need a removed server. */
function watchRemoval(leave: () => void): Sink {
  return {
    show(event) {
      if (event.event === 'members' && event.what === 'left') setImmediate(leave);
    },
    endTurn() {},
  };
}

/** Binds the HTTP port. Returns null without `--http`. */
async function openHttp(
  socket: UdpMessenger,
  turns: Turns,
  options: ExtendedOptions,
): Promise<HttpServer | null> {
  if (options.http === null) return null;
  const countDatagrams = () => socket.datagramCount;
  return HttpServer.open(options.http, { ...options, turns, countDatagrams });
}
