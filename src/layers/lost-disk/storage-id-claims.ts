/** Validates the field `storageIds` of datagrams and states, and the messages of `vouching.ts`. */

import type { DatagramFields } from '../../datagrams.ts';
import { isCount, isDigest, isSaveCounts, isShortText } from '../../fields.ts';
import { describeMismatch, withExpectedText } from '../../validation/mismatch.ts';
import {
  ANY_UID,
  isBoolean,
  isListOf,
  isObjectOf,
  isObjectWithAtLeast,
  isRecord,
  isRecordByUid,
  isStringMatching,
  isUid,
  type KnownServers,
  orMissing,
  orNull,
  validateKnownFields,
} from '../../validation/shapes.ts';
import type { StateOutline, StorageIds } from './id-record.ts';
import type { Claim } from './storage-ids.ts';
import type { StorageMessage } from './vouching.ts';

/** A claim lists only voters, and a cluster has at most this many. */
const MAX_CLAIMED_PEERS = 9;

export const isStorageId = isStringMatching(
  /^(?:[0-9a-f]{8}|r[1-9][0-9]{0,15})$/,
  'a storage id like "1a2b3c4d"',
);
export const isStorageIds = isRecordByUid(isStorageId);
const isCounts = isRecordByUid(isCount);
export const KNOWN_IDS_SCHEMA = { id: isStorageId, peers: isStorageIds, moves: isCounts };
const isKnownIds = isObjectOf(KNOWN_IDS_SCHEMA);

/**
 * Returns the outline of a state as it was loaded, or null if there is no state. Leaves out an
 * invalid field: it is for the replica to refuse the state.
 */
export function readOutline(stored: unknown): StateOutline | null {
  if (!isRecord(stored)) return null;
  const { instanceNumber, votesFrom, saves, storageIds } = stored;
  return {
    instanceNumber: isCount(instanceNumber) ? instanceNumber : 1,
    votesFrom: votesFrom === null || isCount(votesFrom) ? votesFrom : 1,
    saves: isSaveCounts(saves) ? saves : {},
    storageIds: isKnownIds(storageIds, ANY_UID) ? storageIds : undefined,
  };
}

const isClaim = isObjectWithAtLeast({
  uid: isUid,
  id: orNull(isStorageId),
  peers: withExpectedText(
    `the storage ids of at most ${MAX_CLAIMED_PEERS} servers`,
    (value: unknown, uids: KnownServers): value is StorageIds =>
      isStorageIds(value, uids) && Object.keys(value).length <= MAX_CLAIMED_PEERS,
  ),
  saves: isCounts,
  moves: orMissing(isCounts),
  isNew: orMissing(isBoolean),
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
  isMove: orMissing(isBoolean),
  voters: orMissing(isObjectWithAtLeast({ uids: isListOf(isUid), instanceNumber: isCount })),
  directory: orMissing(isShortText),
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
