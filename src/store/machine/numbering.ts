/**
 * The numbers that a store shows its clients in place of instance numbers.
 *
 * A new store would repeat the numbers of the store whose keys it imports. A former holder's token
 * would be valid again, and the retry of an old request would look new. So an export begins with
 * the command `import`, after which no number is below a floor: see `first-instance.ts`. A running
 * chain cannot skip instances, so the store adds an *offset* to them from then on. A request whose
 * id has a lower number counts as forgotten.
 *
 * The command `floor` raises only the versions and tokens.
 */
import { isCount } from '../../fields.ts';
import { isRecord } from '../../validation/shapes.ts';
import type { ClientNumbering, IncrementalDigest } from './state-machine.ts';

/** The numbering in a snapshot. A store that has had neither command has no such piece. */
interface NumberingPiece {
  readonly offset: number;
  readonly importedAt?: number;
}

/** The first protocol version with the command `import`. */
export const IMPORT_RELEASE = 5;

export class Numbering implements ClientNumbering {
  #offset = 0;
  /** The number of the instance with the latest `import`; 0 if there was none. */
  #importedAt = 0;
  readonly #digest: IncrementalDigest;

  /** `digest` covers the whole store. This class updates it whenever the numbering changes. */
  constructor(digest: IncrementalDigest) {
    this.#digest = digest;
  }

  /** Returns the version of a key that this instance changes, and the token that it grants. */
  numberOf(instanceNumber: number): number {
    return instanceNumber + this.#offset;
  }

  get hasImported(): boolean {
    return this.#importedAt > 0;
  }

  get clientOffset(): number {
    return this.hasImported ? this.#offset : 0;
  }

  forgottenUpTo(instanceNumber: number): number {
    return Math.max(instanceNumber + this.clientOffset, this.#importedAt - 1);
  }

  /** Makes the numbers at least `floor`, from this instance on. Never lowers them. */
  raise(floor: number, instanceNumber: number): void {
    this.#set(Math.max(this.#offset, floor - instanceNumber), this.#importedAt);
  }

  /** Like `raise`, and also forgets the requests that were made before this instance. */
  beginImport(floor: number, instanceNumber: number): void {
    this.raise(floor, instanceNumber);
    this.#set(this.#offset, this.numberOf(instanceNumber));
  }

  /** Prepares a jump to a later instance. Drops the offset if the jump alone passes all numbers. */
  jump(fromInstance: number, toInstance: number): void {
    if (toInstance <= this.numberOf(fromInstance)) return;
    // Without the offset, the client table's instances no longer show which ids it has forgotten.
    this.#set(0, this.clientOffset === 0 ? this.#importedAt : toInstance);
  }

  snapshot(): readonly NumberingPiece[] {
    const offset = this.#offset;
    if (this.hasImported) return [{ offset, importedAt: this.#importedAt }];
    return offset === 0 ? [] : [{ offset }];
  }

  restore({ offset, importedAt = 0 }: NumberingPiece): void {
    this.#set(offset, importedAt);
  }

  #set(offset: number, importedAt: number): void {
    // The digest has the numbering under the empty name, which no key and no lock has.
    for (const piece of this.snapshot()) this.#digest.remove('', Object.values(piece).join());
    this.#offset = offset;
    this.#importedAt = importedAt;
    for (const piece of this.snapshot()) this.#digest.add('', Object.values(piece).join());
  }
}

/** Checks whether a snapshot piece is a valid numbering. */
export function isNumberingPiece(piece: unknown): piece is NumberingPiece {
  if (!isRecord(piece)) return false;
  const { offset, importedAt = 0, ...extra } = piece;
  return isCount(offset) && isCount(importedAt) && Object.keys(extra).length === 0;
}
