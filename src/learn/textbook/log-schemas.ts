/** Validates the messages and saves of the textbook log, when they come from a socket or a file. */
import { isProposalId, isShortText } from '../../fields.ts';
import {
  type Fields,
  isIntegerBetween,
  isListOf,
  isObjectOf,
  isRecord,
  type KnownServers,
  validateKnownFields,
} from '../../validation/shapes.ts';
import { MAX_SLOTS } from './log-clients.ts';
import type { Message } from './textbook-log.ts';

const isSlot = isIntegerBetween(1, MAX_SLOTS);
const withId = { proposalId: isProposalId };
const entry = { ...withId, slot: isSlot, proposalValue: isShortText };
const entries = isListOf(isObjectOf(entry), MAX_SLOTS);

const SCHEMAS: Readonly<Record<Message['type'], Fields>> = {
  prepare: { ...withId, firstSlot: isIntegerBetween(1, MAX_SLOTS + 1) },
  promise: { ...withId, entries },
  nack: { ...withId, promisedProposalId: isProposalId },
  accept: entry,
  accepted: entry,
  commit: { ...withId, commitIndex: isIntegerBetween(0, MAX_SLOTS) },
  behind: { ...withId, firstSlot: isSlot },
};

/** Tests a line of the log's file, which lists the entries of a save. */
export const isSavedLine = isObjectOf({ promisedId: isProposalId, entries });

export function isLogMessage(fields: unknown, uids: KnownServers): fields is Message {
  if (!isRecord(fields)) return false;
  const [, schema] = Object.entries(SCHEMAS).find(([type]) => type === fields['type']) ?? [];
  return schema !== undefined && validateKnownFields(fields, schema, uids) === null;
}
