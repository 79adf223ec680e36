/** The field `storageIds` of a datagram between servers, which holds the sender's `Claim`. */
import { describeMismatch } from '../checks/mismatch.ts';
import {
  ANY_UID,
  isBoolean,
  isListOf,
  isObjectWithAtLeast,
  isRecordByUid,
  isStringMatching,
  isUid,
  orMissing,
  orNull,
} from '../checks/shapes.ts';
import { type Claim, UNKNOWN_ID } from '../trouble/storage-ids.ts';
import type { DatagramFields } from './datagrams.ts';

/** The types of the two datagrams that `storage-id-exchange.ts` sends. */
export const STORAGE_QUERY = 'storage_query';
export const STORAGE_REPORT = 'storage_report';

const STORAGE_ID = '[0-9a-f]{8}|r[1-9][0-9]{0,15}';
const EXPECTED_ID = 'a storage id like "1a2b3c4d"';

export const isStorageId = isStringMatching(new RegExp(`^(?:${STORAGE_ID})$`), EXPECTED_ID);
/** Matches the ids that a server has recorded for its peers. */
export const isStorageIds = isRecordByUid(
  isStringMatching(new RegExp(`^(?:${STORAGE_ID}|${UNKNOWN_ID})$`), EXPECTED_ID),
);

const isClaim = isObjectWithAtLeast({
  uid: isUid,
  id: orNull(isStorageId),
  hasState: isBoolean,
  predatesId: isBoolean,
  olderPeers: orMissing(isListOf(isUid)),
  peers: isStorageIds,
});

/** A claim lists only voters, and a cluster has at most this many. */
const MAX_CLAIMED_PEERS = 9;

/** Returns the claim in a datagram, null if it has none, or else why the claim is invalid. */
export function readClaim({ storageIds }: DatagramFields): Claim | null | string {
  if (storageIds === undefined) return null;
  if (!isClaim(storageIds, ANY_UID)) {
    return describeMismatch(isClaim, storageIds, ANY_UID, 'storageIds').text;
  }
  const count = Object.keys(storageIds.peers).length;
  if (count <= MAX_CLAIMED_PEERS) return storageIds;
  return `invalid storageIds.peers: expected at most ${MAX_CLAIMED_PEERS} servers, got ${count}`;
}
