/** Digests: short, non-cryptographic hashes of a server's state. */
import { CHAIN_EXTENSIONS, type ChainState } from '../chain.ts';

/**
 * Hashes a chain's state to 8 hex digits. Equal states have the same digest, and different ones
 * almost never do. Messages and events carry it where the state itself would be too long.
 */
export function digestOf(chain: ChainState): string {
  const { currentValue, lease, latestUpdateIds, requests, forgottenUpTo } = chain;
  let hash = mixText(FNV_OFFSET, currentValue);
  hash = mixText(mixText(hash, lease?.holder ?? null), lease?.id ?? null);
  // Sum the hashes of the ids, so that their order is irrelevant.
  let idSum = 0;
  for (const id of Object.values(latestUpdateIds)) idSum += mixText(FNV_OFFSET, id);
  hash = mixNumber(hash, idSum);
  for (const { client, number, instanceNumber } of requests) {
    hash = mixNumber(mixNumber(mixText(hash, client), number), instanceNumber);
  }
  hash = mixNumber(hash, forgottenUpTo);
  // Other files may add fields to the state.
  for (const [name, mix] of CHAIN_EXTENSIONS) {
    if (name in chain) hash = mix(hash, chain[name as keyof ChainState] as never);
  }
  return hash.toString(16).padStart(8, '0');
}

// The hash function is FNV-1a (Fowler, Noll and Vo).

export const FNV_OFFSET = 0x811c9dc5;
export const FNV_PRIME = 0x01000193;

/** Mixes a string and its length into a hash. Null hashes differently from the empty string. */
export function mixText(hash: number, text: string | null): number {
  if (text === null) return mixNumber(hash, -1);
  let mixed = hash | 0; // a 32-bit integer, which keeps the loop fast
  for (let index = 0; index < text.length; index += 1) {
    mixed = Math.imul(mixed ^ text.charCodeAt(index), FNV_PRIME);
  }
  return mixNumber(mixed, text.length);
}

export function mixNumber(hash: number, number: number): number {
  const low = Math.imul(hash ^ number, FNV_PRIME);
  return Math.imul(low ^ Math.floor(number / 2 ** 32), FNV_PRIME) >>> 0;
}
