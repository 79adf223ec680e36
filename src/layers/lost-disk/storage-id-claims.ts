/** The wire form of storage ids: the field `storageIds`, and the two messages of `vouching.ts`. */

import type { DatagramFields } from '../../datagrams.ts';
import { isCount, isDigest } from '../../fields.ts';
import { describeMismatch, withExpectedText } from '../../validation/mismatch.ts';
import {
  ANY_UID,
  isBoolean,
  isListOf,
  isObjectWithAtLeast,
  isRecordByUid,
  isStringMatching,
  isUid,
  type KnownServers,
  orMissing,
  orNull,
  validateKnownFields,
} from '../../validation/shapes.ts';
import { type StorageIds, UNKNOWN_ID } from './id-record.ts';
import type { Claim } from './storage-ids.ts';
import type { StorageMessage } from './vouching.ts';

const STORAGE_ID = '[0-9a-f]{8}|r[1-9][0-9]{0,15}';
const EXPECTED_ID = 'a storage id like "1a2b3c4d"';
/** A claim lists only voters, and a cluster has at most this many. */
const MAX_CLAIMED_PEERS = 9;

export const isStorageId = isStringMatching(new RegExp(`^(?:${STORAGE_ID})$`), EXPECTED_ID);
/** Matches the ids that a server has recorded for its peers. */
export const isStorageIds = isRecordByUid(
  isStringMatching(new RegExp(`^(?:${STORAGE_ID}|${UNKNOWN_ID})$`), EXPECTED_ID),
);

const isClaim = isObjectWithAtLeast({
  uid: isUid,
  id: orNull(isStorageId),
  peers: withExpectedText(
    `the storage ids of at most ${MAX_CLAIMED_PEERS} servers`,
    (value: unknown, uids: KnownServers): value is StorageIds =>
      isStorageIds(value, uids) && Object.keys(value).length <= MAX_CLAIMED_PEERS,
  ),
  saves: isRecordByUid(isCount),
  isNew: orMissing(isBoolean),
  predatesId: orMissing(isBoolean),
  olderPeers: orMissing(isListOf(isUid)),
});

/** Returns the claim in a datagram, null if it has none, or else why the claim is invalid. */
export function readClaim({ storageIds }: DatagramFields): Claim | null | string {
  if (storageIds === undefined) return null;
  if (isClaim(storageIds, ANY_UID)) return storageIds;
  return describeMismatch(isClaim, storageIds, ANY_UID, 'storageIds').text;
}

const STORAGE_MESSAGE_SCHEMA = {
  question: orMissing(isDigest),
  storageIds: isClaim,
  voters: orMissing(isObjectWithAtLeast({ uids: isListOf(isUid), instanceNumber: isCount })),
};

export function isStorageMessage({ type }: DatagramFields): boolean {
  return type === 'storage_query' || type === 'storage_report';
}

/** Returns the query or report in a datagram that `isStorageMessage`, or why it is invalid. */
export function readStorageMessage(fields: DatagramFields): StorageMessage | string {
  const problem = validateKnownFields(fields, STORAGE_MESSAGE_SCHEMA, ANY_UID);
  return problem ?? (fields as unknown as StorageMessage);
}

/** Encodes a query or a report, with the fields that a reader's server expects in every message. */
export function encodeStorageMessage(message: StorageMessage, cluster: string): Uint8Array {
  const head = { type: message.type, cluster, instanceNumber: 1 };
  return new TextEncoder().encode(JSON.stringify(Object.assign(head, message)));
}
