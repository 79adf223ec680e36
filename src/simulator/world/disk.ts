/**
 * A simulated disk with one state file, with fault injection.
 *
 * A real save has four steps: write a temporary file, fsync it, rename it, fsync the directory. A
 * *killed process* loses nothing that was written. A *power cut* undoes a random number of the
 * renames since the directory was last fsynced. A file that was renamed without an fsync may
 * survive the power cut but be empty. The state file may also be lost. A real server detects that
 * with its file of ids. Here the disk keeps a *marker* from the first save on.
 *
 * A bit may flip, so that the disk returns different data than was written. A real server detects
 * that with a checksum. Here the disk simply remembers the flip.
 *
 * The disk for journals is in `journal-disk.ts`.
 */

import type { ServerState } from '../../state.ts';
import type { DiskLoss } from '../../trace/events.ts';
import type { Random } from './random.ts';
import type { TRUST_RULES } from './skipped-trust-rules.ts';

/** The steps of a save, in order. */
export const SAVE_STEPS = ['write', 'sync', 'rename', 'sync directory'] as const;
export type SaveStep = (typeof SAVE_STEPS)[number];

/** The additional steps of saving and loading a journal. */
export const JOURNAL_STEP = {
  /** The fsync after a line is appended. */
  syncLine: 'line sync',
  syncBeforeLoad: 'load sync',
  eraseTornLine: 'cut',
  /** Writing the first line after a restart over the unused filler. */
  reuseFiller: 'room',
  /** Treating a last line with missing sectors as torn, not as corrupt. */
  tolerateMissingSectors: 'hole',
  rejectCorruptLine: 'bad line',
} as const;

/** The steps and integrity checks that a deliberately broken server may skip. */
export type SkippableStep =
  | SaveStep
  | 'checksum' // verifying the checksum of the state file
  | 'storage ids' // checking each peer's random disk id, to detect that it has lost its state
  | (typeof TRUST_RULES)[number]
  | (typeof JOURNAL_STEP)[keyof typeof JOURNAL_STEP];

/** A step of a save or a load. */
export interface Step {
  /**
   * The fault injection point that precedes this step: there the process may be killed, or the disk
   * may fail. Several steps may share a point.
   */
  readonly step: SaveStep;
  /** The name by which a deliberately broken server skips this step. */
  readonly name: SkippableStep;
  /** Performs the step. */
  readonly act: () => void;
  /** Performs a `fraction` (0 to 1) of the step, to simulate a failure or a kill in the middle. */
  readonly actHalf?: (fraction: number) => void;
}

/** One process's handle on the disk. The next process opens the disk again. */
export interface OpenDisk {
  /** Returns the steps to perform before `load`. */
  beforeLoad(): readonly Step[];
  /** Returns the state, or null if there is none. Throws an `Error` if it detects corruption. */
  load(): unknown;
  save(state: ServerState): readonly Step[];
}

/** The simulator's interface to a disk, for inspection and fault injection. */
export interface VirtualDisk {
  /** Whether the disk once had a state file, and no longer has one. */
  readonly isLost: boolean;
  /** Whether a server that starts from this disk may vote. */
  readonly votes: boolean;
  /** The state that is certain to survive a power cut; null if there is no such state. */
  readonly synced: ServerState | null;
  /** A description of the contents, for display. */
  readonly words: string;
  /** Opens the disk for a process that leaves out these steps. */
  open(skipped: readonly SkippableStep[]): OpenDisk;
  /** Flips a bit in the state. */
  flipBit(random: Random): void;
  /** Replaces the replicated value in the file, as a person with an editor could. */
  edit(currentValue: string): void;
  /**
   * Repairs the file: undoes a bit flip or an edit by restoring the latest state. Restoring an
   * older state would be unsafe.
   */
  mend(): void;
  /** Removes the state file. */
  lose(): void;
  /**
   * Simulates a power cut. Returns what was lost: `nothing`, the last `save`, or the whole `file`.
   * `fraction` is a random number from 0 to 1 that decides how much unsynced data survives.
   */
  powerCut(fraction: number): DiskLoss;
}

/** Tests whether a server with this state may vote in its open instance. */
export function mayVote({ votesFrom, instanceNumber }: ServerState): boolean {
  return votesFrom !== null && votesFrom <= instanceNumber;
}

/** The invalid contents that a power cut leaves in a file that was renamed but never fsynced. */
const TORN_CONTENT = {};

/** A file: its contents, and whether they survive a power cut. */
interface File<State> {
  readonly state: State;
  isSynced: boolean;
}

/** A path whose file is replaced in the four steps of a save. */
export class ReplacedFile<State> {
  /** The file whose directory entry is fsynced, and so survives a power cut. */
  durable: File<State> | null = null;
  #temporary: File<State> | null = null;
  /** The files renamed since the last fsync of the directory, latest last. */
  #pendingRenames: File<State>[] = [];

  /** The file that a process finds at the path. */
  get current(): File<State> | null {
    return this.#pendingRenames.at(-1) ?? this.durable;
  }

  /** Performs one step. Only `write` needs a `state`. */
  perform(step: SaveStep, state: State | null = null): void {
    switch (step) {
      case 'write':
        if (state !== null) this.#temporary = { state, isSynced: false };
        return;
      case 'sync':
        if (this.#temporary !== null) this.#temporary.isSynced = true;
        return;
      case 'rename':
        if (this.#temporary !== null) this.#pendingRenames.push(this.#temporary);
        this.#temporary = null;
        return;
      case 'sync directory':
        this.durable = this.current;
        this.#pendingRenames = [];
    }
  }

  /** Keeps a `fraction`, from 0 to 1, of the renames that are not fsynced, and undoes the rest. */
  powerCut(fraction: number): void {
    const survivors = Math.floor(fraction * (this.#pendingRenames.length + 1));
    this.durable = this.#pendingRenames[survivors - 1] ?? this.durable;
    this.#pendingRenames = [];
    this.#temporary = null;
  }

  remove(): void {
    this.powerCut(0);
    this.durable = null;
  }
}

/** A simulated disk whose state file is replaced atomically on each save. */
export class Disk implements VirtualDisk {
  readonly #path = new ReplacedFile<ServerState>();
  /** The marker: a state was once on this disk. */
  #hasMarker = false;
  /** Set when a power cut has left an empty file. */
  #tornContent: object | null = null;
  /** The state after a bit flip or an edit; `#isEdited` tells which. */
  #corruptedState: ServerState | null = null;
  #isEdited = false;

  /** The contents that a new process finds. */
  get #content(): unknown {
    const file = this.#file;
    return file === null ? null : (this.#tornContent ?? this.#corruptedState ?? file.state);
  }

  /** Whether the disk has no state file. */
  get isEmpty(): boolean {
    return this.#file === null;
  }

  get isLost(): boolean {
    return this.#hasMarker && this.#file === null;
  }

  get votes(): boolean {
    return this.#file === null ? !this.#hasMarker : mayVote(this.#file.state);
  }

  get synced(): ServerState | null {
    const { durable } = this.#path;
    return durable?.isSynced === true ? durable.state : null;
  }

  get words(): string {
    return this.#file === null ? 'nothing' : 'a state file';
  }

  open(skipped: readonly SkippableStep[]): OpenDisk {
    const createStep = (step: SaveStep, state: ServerState | null): Step => {
      return { step, name: step, act: this.#performStep.bind(this, step, state) };
    };
    return {
      // The previous process may have been killed between the rename and the directory fsync.
      beforeLoad: () => [createStep('sync directory', null)],
      load: () => {
        const isFlipped = this.#corruptedState !== null && !this.#isEdited;
        if (isFlipped && !skipped.includes('checksum')) {
          throw new Error('the checksum of the state is wrong');
        }
        return this.#content;
      },
      save: (state) => SAVE_STEPS.map((step) => createStep(step, state)),
    };
  }

  /** Flips a bit in the value or in the promise. */
  flipBit(random: Random): void {
    const { synced } = this;
    if (synced === null) return;
    const { currentValue, promisedId } = synced;
    this.#isEdited = false;
    if (promisedId !== null && (currentValue === null || random.chance(0.5))) {
      const number = promisedId.number ^ 1;
      this.#corruptedState = { ...synced, promisedId: { ...promisedId, number } };
    } else if (currentValue !== null) {
      const lastCharCode = currentValue.charCodeAt(currentValue.length - 1);
      const flippedValue = currentValue.slice(0, -1) + String.fromCharCode(lastCharCode ^ 1);
      this.#corruptedState = { ...synced, currentValue: flippedValue };
    }
  }

  /** Replaces the value. Loading still succeeds, as if the edit had also removed the checksum. */
  edit(currentValue: string): void {
    if (this.synced === null) return;
    this.#corruptedState = { ...this.synced, currentValue };
    this.#isEdited = true;
  }

  mend(): void {
    this.#corruptedState = null;
  }

  lose(): void {
    this.#path.remove();
    this.#tornContent = null;
    this.#corruptedState = null;
  }

  powerCut(fraction: number): DiskLoss {
    const before = this.#content;
    this.#path.powerCut(fraction);
    if (this.#path.durable?.isSynced === false) this.#tornContent = TORN_CONTENT;
    if (this.#content === before) return 'nothing';
    return this.#tornContent === null ? 'save' : 'file';
  }

  get #file(): File<ServerState> | null {
    return this.#path.current;
  }

  /** Performs one step. `state` is null for the `sync directory` that precedes a load. */
  #performStep(step: SaveStep, state: ServerState | null): void {
    this.#path.perform(step, state);
    if (step === 'rename') this.#corruptedState = null;
    if (step === 'sync directory') this.#hasMarker ||= this.#path.durable !== null;
  }
}
