/**
 * A simulated disk with a journal, modelled byte by byte, with fault injection.
 *
 * A save appends a line and fsyncs. A journal that has grown too long is *rewritten* to a new file,
 * which starts with a *checkpoint*: the whole state, in one or more lines.
 *
 * During a rewrite, each save also writes and fsyncs a piece of the new file. The last piece is
 * followed by a rename and an fsync of the directory. As in a real journal, the file ends in
 * filler, which later lines overwrite. If a line needs more filler, that is fsynced first.
 *
 * A *power cut* loses a random part of the unsynced data: all of it, none of it, its beginning, its
 * end, or some sectors. Lost bytes read as they did at the last fsync, or as zeros where the file
 * has grown since. A *full disk* or a kill leaves half a line, or a part of the new filler. Bits
 * may also flip.
 *
 * The simulator records the state that each line produces, so it knows what must be on the disk. A
 * server that starts gets its state by parsing the bytes.
 */

import type { ServerState } from '../../state.ts';
import { Journal, type JournalPiece, type JournalWrite } from '../../store/journal/journal.ts';
import {
  concatBytes,
  FILLER,
  filler,
  lengthWithoutBlanks,
  NEWLINE,
  readJournalEntries,
} from '../../store/journal/journal-lines.ts';
import type { DiskLoss } from '../../trace/events.ts';
import { isError } from '../../validation/built-ins.ts';
import {
  JOURNAL_STEP,
  mayVote,
  type OpenDisk,
  type SkippableStep,
  type Step,
  type VirtualDisk,
} from './disk.ts';
import { Random } from './random.ts';

/** Limits so small that every run rewrites the journal several times, in several pieces. */
const REWRITE_AFTER_BYTES = 300;
const REWRITE_PIECE_BYTES = 200;
/** How much filler is added: so little that files often grow, but enough for most lines. */
const FILLER_BYTES = 250;
/** The unit of atomic writes; small, so that each line spans several sectors. */
const SECTOR_BYTES = 16;
const SECTOR_LOSS_PROBABILITY = 0.3;

/** The situations of journals. Each must occur in some run, or that case is untested. */
export const JOURNAL_SITUATIONS = [
  'a journal begun anew', // a rewrite has replaced the old file
  'a piece of a new journal', // a save has written a part of a rewrite, but not the last
  'a line lost',
  'a line torn',
  'a line with a hole', // its beginning is missing
  'a line with some sectors missing',
  'half a line written',
  'filler added, and no line in it', // a crash while the file was extended
  'some of the filler lost', // a power cut has left zeros in its place, or a shorter file
  'a torn line erased',
  'a journal read again', // a starting server has loaded the journal
  'a new journal lost', // a power cut has undone the rename of a rewrite
] as const;
export type JournalSituation = (typeof JOURNAL_SITUATIONS)[number];

/** A journal file, with the state that it holds at the end of each line. */
interface JournalBytes {
  /** The contents as a process reads them: the lines, then the filler. */
  bytes: Uint8Array;
  /** The offset at which the next line is written. */
  end: number;
  /** The offset up to which the lines are fsynced. */
  syncedOffset: number;
  /** The contents at the last fsync. A power cut cannot make the file shorter. */
  syncedBytes: Uint8Array;
  states: { readonly state: ServerState; readonly endsAt: number }[];
}

export class JournalDisk implements VirtualDisk {
  /** How often each situation has occurred on this disk. */
  readonly counts = new Map<JournalSituation, number>();
  /** The new file of a rewrite in progress, before its rename. */
  #temporary: JournalBytes | null = null;
  /** The file whose directory entry is fsynced, and so survives a power cut. */
  #durableFile: JournalBytes | null = null;
  /** The files renamed since the last fsync of the directory, latest last. */
  #pendingRenames: JournalBytes[] = [];
  /** Whether the marker file exists, which shows that this disk once held a state. */
  #hasMarker = false;
  /** The index of the corrupted bit, or null. */
  #flippedBit: number | null = null;

  /** Whether the disk has no journal. */
  get isEmpty(): boolean {
    return this.#file === null;
  }

  /** Whether the disk once held a state, but no longer does. */
  get isLost(): boolean {
    return this.#hasMarker && this.#file === null;
  }

  /** Whether a server that starts from this disk may vote. */
  get votes(): boolean {
    const state = this.#latestState;
    return state === null ? this.#file === null && !this.#hasMarker : mayVote(state);
  }

  /** The state that is certain to survive a power cut, or null if there is none. */
  get synced(): ServerState | null {
    return this.#durableFile === null
      ? null
      : stateAt(this.#durableFile, this.#durableFile.syncedOffset);
  }

  /** A description of the journal, for display. It also mentions a rewrite in progress. */
  get words(): string {
    const description = this.#file === null ? 'no journal' : describeJournal(this.#file.bytes);
    if (this.#temporary === null) return description;
    return `${description}; beside it the beginning of a new one`;
  }

  /**
   * Opens the disk for one process. Loading and saving are lists of steps, between which the
   * simulator can inject faults: `step` names the injection point, and `act` performs the step. A
   * deliberately broken server omits the steps whose `name` is in `skipped`.
   */
  open(skipped: readonly SkippableStep[]): OpenDisk {
    const journal = new Journal(REWRITE_AFTER_BYTES, REWRITE_PIECE_BYTES);
    return {
      beforeLoad: () => [
        { step: 'write', name: 'write', act: () => this.#eraseTornLine(skipped) },
        { step: 'sync', name: JOURNAL_STEP.syncBeforeLoad, act: () => this.#sync() },
        { step: 'sync directory', name: 'sync directory', act: () => this.#syncDirectory() },
      ],
      load: () => this.#load(journal, skipped),
      save: (state) => this.#saveSteps(journal.save(state), state),
    };
  }

  flipBit(random: Random): void {
    const endsAt = this.#file?.states.at(-1)?.endsAt;
    // Pick one of the 8 bits of any byte in a complete line.
    if (endsAt !== undefined) this.#flippedBit = random.below(8 * endsAt);
  }

  /** Always throws: editing a journal by hand would invalidate its checksums. */
  edit(): void {
    throw new Error('a journal cannot be edited: its checksums would be wrong');
  }

  /** Repairs the file: undoes a bit flip. */
  mend(): void {
    this.#flippedBit = null;
  }

  /** Deletes the journal. The marker file stays. */
  lose(): void {
    this.#temporary = null;
    this.#durableFile = null;
    this.#flippedBit = null;
    this.#pendingRenames = [];
  }

  /**
   * Simulates a power cut. Returns what was lost: `nothing`, an unsynced `save`, or `file` if the
   * journal still exists but no longer holds a state.
   */
  powerCut(fraction: number): DiskLoss {
    const before = this.#latestState;
    // `fraction` is a random number from 0 to 1. The integer part of `scaled` is the number of
    // renames that survive. Its fractional part decides how the file is torn.
    const scaled = fraction * (this.#pendingRenames.length + 1);
    const file = this.#pendingRenames[Math.floor(scaled) - 1] ?? this.#durableFile;
    if (file !== this.#file) this.#count('a new journal lost');
    this.#durableFile = file;
    this.#pendingRenames = [];
    this.#temporary = null;
    if (file !== null) this.#tear(file, scaled % 1);
    if (this.#latestState === before) return 'nothing';
    return this.#latestState === null && file !== null ? 'file' : 'save';
  }

  get #file(): JournalBytes | null {
    return this.#pendingRenames.at(-1) ?? this.#durableFile;
  }

  /** The state that a process starting now would load, ignoring a flipped bit. */
  get #latestState(): ServerState | null {
    return this.#file === null ? null : stateAt(this.#file, this.#file.bytes.length);
  }

  /**
   * Simulates a torn write: keeps all, some or none of the unsynced lines and filler. `fraction` is
   * a random number from 0 to 1.
   */
  #tear(file: JournalBytes, fraction: number): void {
    const { bytes, syncedBytes, syncedOffset, end } = file;
    const random = new Random('sectors', fraction);
    const torn = bytes.slice();
    const hasLostLine = end > syncedOffset && this.#loseLine(torn, file, fraction, random);
    for (const sector of overlappingSectors(end, bytes.length)) {
      if (!random.chance(SECTOR_LOSS_PROBABILITY)) continue;
      undoWrite(torn, file, Math.max(end, sector), sector + SECTOR_BYTES);
    }
    const length = random.pick([
      syncedBytes.length,
      Math.ceil(random.between(syncedBytes.length, bytes.length)),
      bytes.length,
    ]);
    if (length < bytes.length || torn.includes(0)) this.#count('some of the filler lost');
    file.bytes = torn.subarray(0, length);
    file.end = Math.min(length, hasLostLine ? syncedOffset : end);
    file.states = file.states.filter(({ endsAt }) => endsAt <= file.end);
    fsync(file);
  }

  /** Undoes a random part of the unsynced line in `bytes`. Returns whether anything was lost. */
  #loseLine(bytes: Uint8Array, file: JournalBytes, fraction: number, random: Random): boolean {
    const { syncedOffset, end } = file;
    // The quarter in which the random `fraction` lies selects the kind of loss. The position within
    // that quarter selects the offset.
    const offset = syncedOffset + Math.floor(positionInQuarter(fraction) * (end - syncedOffset));
    if (fraction < 0.25) {
      undoWrite(bytes, file, syncedOffset, end);
      this.#count('a line lost');
    } else if (fraction < 0.5) {
      undoWrite(bytes, file, offset, end);
      this.#count('a line torn');
    } else if (fraction < 0.75 && offset > syncedOffset && random.chance(0.5)) {
      undoWrite(bytes, file, syncedOffset, offset);
      this.#count('a line with a hole');
    } else if (fraction < 0.75 && offset > syncedOffset) {
      const missing = overlappingSectors(syncedOffset, end).filter(() =>
        random.chance(SECTOR_LOSS_PROBABILITY),
      );
      const fallbackSector = sectorStart(offset - 1);
      for (const sector of missing.length > 0 ? missing : [fallbackSector]) {
        undoWrite(
          bytes,
          file,
          Math.max(syncedOffset, sector),
          Math.min(end, sector + SECTOR_BYTES),
        );
      }
      this.#count('a line with some sectors missing');
    } else {
      return false;
    }
    return true;
  }

  #load(journal: Journal, skipped: readonly SkippableStep[]): unknown {
    const file = this.#file;
    if (file === null) return null;
    const bytes = this.#read(file, skipped);
    if (bytes === null) return null;
    const { state } = journal.load(bytes);
    this.#count('a journal read again');
    return state;
  }

  /** Returns the bytes that a server passes to its journal, or null if it sees no state in them. */
  #read(file: JournalBytes, skipped: readonly SkippableStep[]): Uint8Array | null {
    const bytes =
      this.#flippedBit === null ? file.bytes : withFlippedBit(file.bytes, this.#flippedBit);
    if (skipped.includes(JOURNAL_STEP.tolerateMissingSectors)) rejectLineWithMissingSectors(bytes);
    return skipped.includes(JOURNAL_STEP.rejectCorruptLine) ? withoutCorruptLine(bytes) : bytes;
  }

  /** Writes filler over all that follows the valid lines. Leaves a damaged journal to `#load`. */
  #eraseTornLine(skipped: readonly SkippableStep[]): void {
    const file = this.#file;
    if (file === null) return;
    let end: number;
    try {
      end = new Journal().load(this.#read(file, skipped) ?? EMPTY_FILE.bytes).soundBytes;
    } catch {
      return;
    }
    if (skipped.includes(JOURNAL_STEP.eraseTornLine)) end = lengthWithoutBlanks(file.bytes);
    if (lengthWithoutBlanks(file.bytes) > end) {
      this.#count('a torn line erased');
      this.#flippedBit = null;
    }
    file.bytes = file.bytes.slice().fill(FILLER, end);
    file.states = file.states.filter(({ endsAt }) => endsAt <= end);
    file.end = skipped.includes(JOURNAL_STEP.reuseFiller) ? file.bytes.length : end;
    file.syncedOffset = Math.min(file.syncedOffset, end);
  }

  #saveSteps({ line, piece }: JournalWrite, state: ServerState): readonly Step[] {
    const appendSteps = line === null ? [] : this.#appendSteps(line, state);
    return piece === null ? appendSteps : [...appendSteps, ...this.#rewriteSteps(piece, state)];
  }

  #appendSteps(line: Uint8Array, state: ServerState): readonly Step[] {
    const write = () => {
      this.#extend(line.length, 1);
      this.#append(line, state);
    };
    const writePartially = (fraction: number) => {
      // One time in four, the write stops while the file is extended, before the line.
      if (!this.#extend(line.length, 4 * positionInQuarter(fraction))) {
        return this.#count('filler added, and no line in it');
      }
      this.#append(line.subarray(0, Math.floor(fraction * line.length)), null);
      this.#count('half a line written');
    };
    return [
      { step: 'write', name: 'write', act: write, actHalf: writePartially },
      { step: 'sync', name: JOURNAL_STEP.syncLine, act: () => this.#sync() },
    ];
  }

  #rewriteSteps({ bytes, isFirst, isLast }: JournalPiece, state: ServerState): readonly Step[] {
    const write = () => {
      const before = isFirst ? EMPTY_FILE : (this.#temporary ?? EMPTY_FILE);
      const content = concatBytes([before.bytes, bytes, filler(isLast ? FILLER_BYTES : 0)]);
      const end = before.end + bytes.length;
      const states = isLast ? [{ state, endsAt: end }] : [];
      this.#temporary = { ...before, bytes: content, end, states };
    };
    const sync = () => {
      if (this.#temporary !== null) fsync(this.#temporary);
    };
    const rename = () => {
      if (this.#file !== null) this.#count('a journal begun anew');
      if (this.#temporary !== null) this.#pendingRenames.push(this.#temporary);
      this.#temporary = null;
      this.#flippedBit = null;
    };
    if (!isLast) this.#count('a piece of a new journal');
    const writeSteps: readonly Step[] = [
      { step: 'write', name: 'write', act: write },
      { step: 'sync', name: 'sync', act: sync },
    ];
    if (!isLast) return writeSteps;
    return [
      ...writeSteps,
      { step: 'rename', name: 'rename', act: rename },
      { step: 'sync directory', name: 'sync directory', act: () => this.#syncDirectory() },
    ];
  }

  /**
   * Adds filler and fsyncs it, unless a line of `lineLength` bytes would leave some. A `fraction`
   * below 1 simulates an interruption: only that share is written. Returns whether the line fits.
   */
  #extend(lineLength: number, fraction: number): boolean {
    const file = this.#file;
    if (file === null || file.end + lineLength < file.bytes.length) return true;
    const length = file.end + lineLength + FILLER_BYTES - file.bytes.length;
    file.bytes = concatBytes([file.bytes, filler(Math.ceil(Math.min(1, fraction) * length))]);
    if (fraction < 1) return false;
    fsync(file);
    return true;
  }

  #append(data: Uint8Array, state: ServerState | null): void {
    const file = this.#file;
    if (file === null) return; // the file was removed while the process ran
    file.bytes = file.bytes.slice();
    file.bytes.set(data, file.end);
    file.end += data.length;
    if (state !== null) file.states.push({ state, endsAt: file.end });
  }

  #sync(): void {
    if (this.#file !== null) fsync(this.#file);
  }

  #syncDirectory(): void {
    this.#durableFile = this.#pendingRenames.at(-1) ?? this.#durableFile;
    this.#pendingRenames = [];
    this.#hasMarker ||= this.#durableFile !== null;
  }

  #count(situation: JournalSituation): void {
    this.counts.set(situation, (this.counts.get(situation) ?? 0) + 1);
  }
}

/** Describes a journal: its number of complete lines, and the size of a torn last line, if any. */
function describeJournal(bytes: Uint8Array): string {
  let lines = 0;
  let validBytes = 0;
  try {
    for (const { entry, endsAt } of readJournalEntries(bytes)) {
      lines = entry;
      validBytes = endsAt;
    }
  } catch (error) {
    return `an unreadable journal: ${isError(error) ? error.message : error}`;
  }
  const tornBytes = lengthWithoutBlanks(bytes) - validBytes;
  const tornText = tornBytes > 0 ? `, and ${tornBytes} bytes of another one` : '';
  return `a journal of ${lines} lines${tornText}`;
}

const EMPTY_FILE: JournalBytes = {
  bytes: new Uint8Array(),
  end: 0,
  syncedOffset: 0,
  syncedBytes: new Uint8Array(),
  states: [],
};

/** Derives a second random number from `fraction`: its position, 0 to 1, within its quarter. */
function positionInQuarter(fraction: number): number {
  return (4 * fraction) % 1;
}

function fsync(file: JournalBytes): void {
  file.syncedOffset = file.end;
  file.syncedBytes = file.bytes;
}

/** Puts back, in a range of `bytes`, what the file had there at its last fsync, or else zeros. */
function undoWrite(bytes: Uint8Array, file: JournalBytes, from: number, to: number): void {
  bytes.fill(0, from, to).set(file.syncedBytes.subarray(from, to), from);
}

/**
 * Broken on purpose: throws if a torn line has its first byte and its newline, but lacks sectors in
 * between. A correct server erases such a line.
 */
function rejectLineWithMissingSectors(bytes: Uint8Array): void {
  const torn = bytes.subarray(new Journal().load(bytes).soundBytes);
  if (torn.includes(NEWLINE) && torn[0] !== FILLER) throw new Error('the last line is damaged');
}

/** Returns the offset of the sector that contains this byte. */
function sectorStart(offset: number): number {
  return offset - (offset % SECTOR_BYTES);
}

/** Returns the offsets of the sectors that overlap this range. */
function overlappingSectors(from: number, to: number): number[] {
  const first = sectorStart(from);
  const count = Math.ceil((to - first) / SECTOR_BYTES);
  return Array.from({ length: count }, (_, index) => first + index * SECTOR_BYTES);
}

/** Returns the state after the last line that ends at or before `offset`. */
function stateAt({ states }: JournalBytes, offset: number): ServerState | null {
  return states.findLast(({ endsAt }) => endsAt <= offset)?.state ?? null;
}

function withFlippedBit(bytes: Uint8Array, bit: number): Uint8Array {
  const copy = bytes.slice();
  copy[bit >> 3] = (copy[bit >> 3] ?? 0) ^ (1 << (bit & 7));
  return copy;
}

/**
 * Broken on purpose: treats a corrupt line as torn, and drops it and everything after it. Returns
 * null if no state is left.
 */
function withoutCorruptLine(bytes: Uint8Array): Uint8Array | null {
  let validBytes = 0;
  let isCheckpointComplete = false;
  try {
    // A journal holds no state until the last line of its checkpoint.
    for (const { endsAt, isPart } of readJournalEntries(bytes)) {
      isCheckpointComplete ||= !isPart;
      if (isCheckpointComplete) validBytes = endsAt;
    }
    return bytes;
  } catch {
    return validBytes === 0 ? null : bytes.slice().fill(FILLER, validBytes);
  }
}
