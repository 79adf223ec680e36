/** The situations of the key-value store, in addition to those in `situations.ts`. */

import { askerOf } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import { formatResult } from '../../store/machine/results.ts';
import { parseSafeInteger } from '../../store/machine/state-machine.ts';
import { isBatch } from '../../store/messages/links.ts';
import { STORE_REASON } from '../../store/messages/reasons.ts';
import type { StoreOperation } from '../../trace/checker/store-history.ts';
import type { EventOf } from '../../trace/events.ts';
import { encodedBytes } from '../../validation/encoded-bytes.ts';
import { SMALL_BATCH_BYTES } from '../world/replicas.ts';
import { hasInstalledSnapshot, isImmediateReply, type RunRecord } from './run-record.ts';
import { always, type PredicateTable, SituationCounter, situationNames } from './situations.ts';

/** The size from which a batch counts as full, because the next command may not fit. */
const MIN_FULL_BATCH_BYTES = SMALL_BATCH_BYTES - 100;

/**
 * Returns the entries of the event's link if it is a batch that no server had applied before.
 * Otherwise returns an empty list.
 */
function newBatchEntries({ link, instanceNumber }: EventOf<'advance'>, runRecord: RunRecord) {
  return link !== null && isBatch(link) && instanceNumber - 1 > runRecord.chosenUpTo
    ? link.batch
    : [];
}

/** The results for a missing key, and for a failed compare-and-swap. */
const FAILURE_ANSWERS = [formatResult('noKey'), formatResult('otherValue')];

const STORE_PREDICATES = {
  apply: {
    'a command applied': always,
    'a command that failed': ({ answers }) =>
      answers.some((answer) => FAILURE_ANSWERS.includes(answer)),
  },
  reply: {
    'a group answered': ({ message }) =>
      message.type === 'answered' && message.writes !== undefined,
    'a group refused': ({ message }) =>
      message.type === 'refused' && message.why === STORE_REASON.splitGroup,
    'a write chosen before its group': ({ message }) =>
      message.type === 'answered' &&
      (message.writes ?? []).some(
        (write) => write !== null && write.instanceNumber < message.instanceNumber,
      ),
    'a query answered': ({ message }) => message.type === 'found',
    'a duplicate request answered from the client table': (event, serverRecord) =>
      event.message.type === 'answered' && isImmediateReply(event, serverRecord),
  },
  snapshot: {
    'a snapshot taken': ({ what }) => what === 'taken',
    'a link chosen while a snapshot was written': ({ what, instanceNumber }, serverRecord) =>
      what === 'taken' && instanceNumber < serverRecord.instanceNumber,
    'a restart after a snapshot': ({ what, instanceNumber }, { hasTaken }) =>
      what === 'restored' && hasTaken && instanceNumber > 1,
    'a snapshot installed from a peer': ({ what }) => what === 'installed',
    'a snapshot download restarted': ({ what }, { isReading }) => what === 'reading' && isReading,
    'a snapshot installed after a catch-up by links': ({ what }, { hasReadLinks }) =>
      what === 'installed' && hasReadLinks,
  },
  receive: {
    'links received to catch up': ({ message }) => message.type === 'links',
    'links received after installing a snapshot': ({ message }, serverRecord) =>
      message.type === 'links' && hasInstalledSnapshot(serverRecord),
    'a batch among the links of a catch-up': ({ message }) =>
      message.type === 'links' && message.links.some(isBatch),
  },
  ignore: {
    'an unexpected snapshot chunk': ({ why }) => why === STORE_REASON.unexpectedChunk,
  },
  advance: {
    'a batch chosen': (event, _, runRecord) => newBatchEntries(event, runRecord).length > 0,
    'a batch of five or more': (event, _, runRecord) =>
      newBatchEntries(event, runRecord).length >= 5,
    'a batch with a read in it': (event, _, runRecord) =>
      newBatchEntries(event, runRecord).some((entry) => 'read' in entry),
  },
  send: {
    'a full batch that leaves commands queued': ({ message }, { waiting }) => {
      if (message.type !== 'accept' || !isBatch(message.proposalValue)) return false;
      const { batch } = message.proposalValue;
      return batch.length < waiting && encodedBytes(batch) >= MIN_FULL_BATCH_BYTES;
    },
  },
  lead: {
    'a batch adopted by another server': ({ bound, server }) =>
      bound !== null && isBatch(bound) && askerOf(bound) !== server,
  },
} satisfies PredicateTable;

const SUCCESSFUL_SWAP = 'a successful compare-and-swap';
const SUCCESSFUL_ADD = 'a successful add';

export const STORE_SITUATIONS = [
  ...situationNames(STORE_PREDICATES),
  SUCCESSFUL_SWAP,
  SUCCESSFUL_ADD,
] as const;
export type StoreSituation = (typeof STORE_SITUATIONS)[number];

export class StoreSituations extends SituationCounter<StoreSituation> {
  constructor(uids: readonly Uid[] = []) {
    super([STORE_PREDICATES], uids);
  }

  /** Counts the situations that only the clients' history shows. Call it after the run. */
  end(operations: readonly StoreOperation[]): void {
    for (const { line, answer } of operations) {
      if (line.startsWith('swap') && answer === 'ok') this.reached(SUCCESSFUL_SWAP);
      if (line.startsWith('add') && parseSafeInteger(answer ?? '') !== null) {
        this.reached(SUCCESSFUL_ADD);
      }
    }
  }
}
