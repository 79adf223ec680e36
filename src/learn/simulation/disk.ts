/**
 * A virtual disk with one state file, and everything that can go wrong with it.
 *
 * A real save has four steps: write a temporary file, fsync it, rename it, fsync the directory. A
 * *killed process* loses nothing that was written. A *power cut* may undo a rename if the directory
 * was not fsynced, and chance decides which renames. A file that was renamed without an fsync may
 * exist after that, but be empty. The file may also be lost. Then the marker next to it shows that
 * there was one.
 *
 * A bit may flip, so that the disk returns other data than was written. A real server notices that
 * by a checksum. Here the disk simply knows it.
 *
 * The disk for journals is in `journal-disk.ts`.
 */
import type { ServerState } from '../../state.ts';
import type { DiskLoss } from '../../trace/events.ts';
import type { Random } from './random.ts';

/** The steps of a save, in order. */
export const SAVE_STEPS = ['write', 'sync', 'rename', 'sync directory'] as const;
export type SaveStep = (typeof SAVE_STEPS)[number];
/** What a broken disk may leave out: one of these steps, or a check of the data. */
export type Skippable =
  | (SaveStep | 'checksum' | 'storage ids')
  // and of a disk with a journal:
  | ('line sync' | 'load sync' | 'cut' | 'room' | 'hole' | 'bad line');

/** A step of a save or a load. */
export interface Step {
  /** The process may be killed, or the disk may fail, before this step. */
  readonly step: SaveStep;
  /** The name of the step for broken disks that leave it out. */
  readonly name: Skippable;
  readonly act: () => void;
  /** The part that happens if the disk fails, or the process is killed, in the middle. */
  readonly actHalf?: (luck: number) => void;
}

/** The disk as one process sees it. The next process opens it again. */
export interface OpenDisk {
  /** The steps before anything is read. */
  beforeLoad(): readonly Step[];
  /** The state; null if there is none. Throws an `Error` if damage is noticed. */
  load(): unknown;
  save(state: ServerState): readonly Step[];
}

/** A disk as the world sees it. */
export interface VirtualDisk {
  /** Whether the state was lost. */
  readonly isLost: boolean;
  /** Whether a server that starts from this disk has a vote in its open instance. */
  readonly votes: boolean;
  /** The state that certainly survives a power cut; null if perhaps none does. */
  readonly synced: ServerState | null;
  /** The contents, in words. */
  readonly words: string;
  /** Opens the disk for a process that leaves out these steps. */
  open(skipped: readonly Skippable[]): OpenDisk;
  /** Flips a bit in the state. */
  flipBit(luck: Random): void;
  /** Replaces the value, as a person with an editor could. */
  edit(currentValue: string): void;
  /** Restores the latest state. An older copy would be wrong. */
  mend(): void;
  /** Removes the state file. */
  lose(): void;
  /**
   * Cuts the power. `luck`, from 0 to 1, decides how much unsynced data survives. Returns the loss.
   */
  powerCut(luck: number): DiskLoss;
}

/** Whether a server with this state has a vote in its open instance. */
export function hasVote({ votesFrom, instanceNumber }: ServerState): boolean {
  return votesFrom !== null && votesFrom <= instanceNumber;
}

/** The contents of a file that was never fsynced. */
const TORN = {};

/** A state file: its contents, and whether they survive a power cut. */
interface StateFile {
  readonly state: ServerState;
  isSynced: boolean;
}

export class Disk implements VirtualDisk {
  #temporary: StateFile | null = null;
  /** The file whose name survives a power cut. */
  #named: StateFile | null = null;
  /** The files that were renamed since then, latest last. */
  #renamed: StateFile[] = [];
  /** The marker: a state was once on this disk. */
  #isMarked = false;
  /** Set when a power cut has left an empty file. */
  #torn: object | null = null;
  /** The changed state after a flipped bit or an edit, and which of the two it was. */
  #flipped: ServerState | null = null;
  #isEdited = false;

  /** The contents that a new process finds. */
  get #content(): unknown {
    const file = this.#file;
    return file === null ? null : (this.#torn ?? this.#flipped ?? file.state);
  }

  get isLost(): boolean {
    return this.#isMarked && this.#file === null;
  }

  get votes(): boolean {
    return this.#file === null ? !this.#isMarked : hasVote(this.#file.state);
  }

  get synced(): ServerState | null {
    return this.#named?.isSynced === true ? this.#named.state : null;
  }

  get words(): string {
    return this.#file === null ? 'nothing' : 'a state file';
  }

  open(skipped: readonly Skippable[]): OpenDisk {
    const stepOf = (step: SaveStep, state: ServerState | null): Step => {
      return { step, name: step, act: () => this.#do(step, state) };
    };
    return {
      // The process before us may have been killed between the rename and this.
      beforeLoad: () => [stepOf('sync directory', null)],
      load: () => {
        const isFlipped = this.#flipped !== null && !this.#isEdited;
        if (isFlipped && !skipped.includes('checksum')) {
          throw new Error('the checksum of the state is wrong');
        }
        return this.#content;
      },
      save: (state) => SAVE_STEPS.map((step) => stepOf(step, state)),
    };
  }

  /** Flips a bit in the value or in the promise. */
  flipBit(luck: Random): void {
    const { synced: state } = this;
    if (state === null) return;
    const { currentValue, promisedId } = state;
    this.#isEdited = false;
    if (promisedId !== null && (currentValue === null || luck.chance(0.5))) {
      const number = promisedId.number ^ 1;
      this.#flipped = { ...state, promisedId: { ...promisedId, number } };
    } else if (currentValue !== null) {
      const last = currentValue.charCodeAt(currentValue.length - 1);
      const flipped = currentValue.slice(0, -1) + String.fromCharCode(last ^ 1);
      this.#flipped = { ...state, currentValue: flipped };
    }
  }

  /** A person who edits the file removes the checksum. */
  edit(currentValue: string): void {
    if (this.synced === null) return;
    this.#flipped = { ...this.synced, currentValue };
    this.#isEdited = true;
  }

  mend(): void {
    this.#flipped = null;
  }

  lose(): void {
    this.#temporary = this.#named = this.#torn = this.#flipped = null;
    this.#renamed = [];
  }

  powerCut(luck: number): DiskLoss {
    const before = this.#content;
    const survivors = Math.floor(luck * (this.#renamed.length + 1));
    this.#named = this.#renamed[survivors - 1] ?? this.#named;
    this.#renamed = [];
    this.#temporary = null;
    if (this.#named?.isSynced === false) this.#torn = TORN;
    if (this.#content === before) return 'nothing';
    return this.#torn === null ? 'save' : 'file';
  }

  get #file(): StateFile | null {
    return this.#renamed.at(-1) ?? this.#named;
  }

  /** `sync directory` may also happen alone. */
  #do(step: SaveStep, state: ServerState | null): void {
    switch (step) {
      case 'write':
        if (state !== null) this.#temporary = { state, isSynced: false };
        return;
      case 'sync':
        if (this.#temporary !== null) this.#temporary.isSynced = true;
        return;
      case 'rename':
        if (this.#temporary !== null) this.#renamed.push(this.#temporary);
        this.#temporary = null;
        this.#flipped = null;
        return;
      case 'sync directory':
        this.#named = this.#renamed.at(-1) ?? this.#named;
        this.#renamed = [];
        this.#isMarked ||= this.#named !== null;
    }
  }
}
