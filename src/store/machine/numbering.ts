/**
 * The numbers that a store hands out as versions and fencing tokens.
 *
 * They are instance numbers, so a new store would repeat those of the store whose keys it has
 * imported, and a former holder's token would be valid again. So an export begins with the command
 * `floor N`, after which no number is below N. A chain cannot skip instances, so the store adds an
 * *offset* to them from then on.
 */
import type { IncrementalDigest } from './state-machine.ts';

/** The offset in a snapshot. An offset of 0 has no piece, so that release 2.0 reads the snapshot. */
interface OffsetPiece {
  readonly offset: number;
}

export class Numbering {
  #offset = 0;
  readonly #digest: IncrementalDigest;

  /** `digest` covers the whole store. This class updates it whenever the offset changes. */
  constructor(digest: IncrementalDigest) {
    this.#digest = digest;
  }

  /** Returns the version of a key that this instance changes, and the token that it grants. */
  numberOf(instanceNumber: number): number {
    return instanceNumber + this.#offset;
  }

  /** Makes the numbers at least `floor`, from this instance on. Never lowers them. */
  raise(floor: number, instanceNumber: number): void {
    this.#setOffset(Math.max(this.#offset, floor - instanceNumber));
  }

  /** Prepares a jump to a later instance. Drops the offset if the jump alone passes all numbers. */
  jump(fromInstance: number, toInstance: number): void {
    if (toInstance > this.numberOf(fromInstance)) this.#setOffset(0);
  }

  snapshot(): readonly OffsetPiece[] {
    return this.#offset === 0 ? [] : [{ offset: this.#offset }];
  }

  restore({ offset }: OffsetPiece): void {
    this.#setOffset(offset);
  }

  #setOffset(offset: number): void {
    // The digest has the offset under the empty name, which no key and no lock has.
    if (this.#offset > 0) this.#digest.remove('', `${this.#offset}`);
    if (offset > 0) this.#digest.add('', `${offset}`);
    this.#offset = offset;
  }
}

/** Checks whether a snapshot piece is a valid offset. */
export function isOffsetPiece(piece: unknown): piece is OffsetPiece {
  if (typeof piece !== 'object' || piece === null || !('offset' in piece)) return false;
  const { offset, ...extra } = piece;
  return Number.isSafeInteger(offset) && Number(offset) > 0 && Object.keys(extra).length === 0;
}
