/** A sample of each message, and helpers that change its fields and decode the result. */
import assert from 'node:assert/strict';
import type { Link } from '../../src/chain.ts';
import type { ProposalId, Uid } from '../../src/composable-paxos.ts';
import type { EpaxosLink } from '../../src/epaxos/links.ts';
import type { Message } from '../../src/messages.ts';
import type { BatchLink } from '../../src/store/messages/links.ts';
import { type Decoded, decodeDatagram } from '../../src/trace/all-datagrams.ts';
import { printable } from '../../src/trace/printable.ts';

export const UIDS = ['A', 'B', 'C'];
const DIGEST = '01234567';
export const id = (number: number, uid: Uid): ProposalId => ({ number, uid });
export const update: Link = { update: 'hello', id: 'A-0123abcd-1' };
export const requestId = '0123456789abcdef-1-7';
const read: Link = { read: null, id: 'A-0123abcd-4' };
export const remembered = { client: '0123456789abcdef', number: 7, instanceNumber: 2 };
export const batch: BatchLink = {
  batch: [update, { ...read, id: 'A-0123abcd-5' }],
  id: 'A-0123abcd-6',
};
export const placed: EpaxosLink = { placed: update, after: [1, 2, 5], id: update.id };
export const round = { instanceNumber: 3, proposalId: id(2, 'A') };
const beat = { instanceNumber: 3, leaseId: 'A-0123abcd-1', sentAtMs: 7 };

/** One message of each type, with no field null that can have a value. */
export const SAMPLES = {
  propose: { type: 'propose', value: 'hello' },
  prepare: { type: 'prepare', ...round },
  accepted_id: { type: 'accepted_id', ...round },
  chosen_id: { type: 'chosen_id', ...round },
  promise: {
    type: 'promise',
    ...round,
    lastAcceptedId: id(1, 'C'),
    lastAcceptedValue: update,
  },
  nack: { type: 'nack', ...round, promisedProposalId: id(3, 'B') },
  accept: { type: 'accept', ...round, proposalValue: update },
  accepted: { type: 'accepted', ...round, proposalValue: update },
  sync_request: { type: 'sync_request', instanceNumber: 3, digest: DIGEST },
  rejoin_request: { type: 'rejoin_request', instanceNumber: 1, question: 'C-0123abcd-1' },
  forward: { type: 'forward', instanceNumber: 3, requestId, value: 'hello' },
  forward_refused: { type: 'forward_refused', instanceNumber: 3, requestId, why: 'it is full' },
  successor: { type: 'successor', instanceNumber: 3, uid: 'B' },
  heartbeat: { type: 'heartbeat', ...beat, windowMs: 800 },
  heartbeat_answer: { type: 'heartbeat_answer', ...beat, isGranted: true },
  rejoin_answer: { type: 'rejoin_answer', instanceNumber: 3, question: 'C-0123abcd-1' },
  extent_request: { type: 'extent_request', instanceNumber: 3, question: 'C-0123abcd-1' },
  extent: { type: 'extent', instanceNumber: 3, question: 'C-0123abcd-1' },
  level_request: { type: 'level_request', instanceNumber: 3, question: 'C-0123abcd-1' },
  level: { type: 'level', instanceNumber: 3, question: 'C-0123abcd-1' },
  catchup: {
    type: 'catchup',
    instanceNumber: 3,
    currentValue: 'hello',
    lease: { holder: 'B', id: 'B-0123abcd-2' },
    latestUpdateIds: { A: 'A-0123abcd-1', C: 'C-0123abcd-9' },
    requests: [remembered],
    forgottenUpTo: 2,
  },
  pre_accept: { type: 'pre_accept', instanceNumber: 4, link: placed },
  pre_accepted: { type: 'pre_accepted', instanceNumber: 4, after: [1, 2, 4, 5] },
  commit: { type: 'commit', instanceNumber: 4, link: placed },
  writers_request: {
    type: 'writers_request',
    instanceNumber: 4,
    question: 'C-0123abcd-1',
    place: 'key a',
  },
  writers: { type: 'writers', instanceNumber: 4, question: 'C-0123abcd-1', after: [1, 2] },
  progress: { type: 'progress', instanceNumber: 9, latest: [7, 5, 9], snapshot: 4 },
  links: { type: 'links', instanceNumber: 5, first: 3, links: [update, read] },
  snapshot_request: { type: 'snapshot_request', instanceNumber: 3, of: 9, offset: 8_000 },
  snapshot_chunk: {
    type: 'snapshot_chunk',
    instanceNumber: 9,
    offset: 0,
    total: 2,
    text: '[]',
  },
  request: { type: 'request', requestId, value: 'hello' },
  query: { type: 'query', requestId, query: 'get color', isLocal: false },
  quorum_query: { type: 'quorum_query', requestId, query: 'get color' },
  answered: { type: 'answered', requestId, instanceNumber: 3, answer: 'ok' },
  found: { type: 'found', requestId, instanceNumber: 3, found: 'blue', isCurrent: true },
  read: { type: 'read', requestId, isLocal: false },
  reach: { type: 'reach', requestId },
  status: { type: 'status', requestId },
  transfer: { type: 'transfer', requestId, to: 'B' },
  transferred: { type: 'transferred', requestId, leaseLeftMs: 8_999.5 },
  members: { type: 'members', requestId },
  members_report: {
    type: 'members_report',
    requestId,
    instanceNumber: 3,
    clusterName: 'A B C with members',
    members: { A: { address: '10.0.0.1:1234', role: 'voting', open: 3 } },
  },
  change: {
    type: 'change',
    requestId,
    remove: ['B'],
    vote: { D: '10.0.0.4:1234' },
    join: { E2: '[::1]:1234' },
    follow: { F: null },
    isForced: true,
  },
  changed: { type: 'changed', requestId, instanceNumber: 3 },
  chosen: { type: 'chosen', requestId, instanceNumber: 3 },
  value: { type: 'value', requestId, instanceNumber: 3, value: 'hello', isCurrent: true },
  reached: { type: 'reached', requestId, instanceNumber: 3 },
  refused: { type: 'refused', requestId, master: 'B', why: 'the master is B', isFinal: false },
  status_report: {
    type: 'status_report',
    requestId,
    instanceNumber: 3,
    value: 'hello',
    promisedId: id(2, 'A'),
    acceptedId: id(1, 'C'),
    hasLeases: true,
    master: 'B',
    leaseLeftMs: 1.5,
    reign: { since: 7, forMs: 2.5 },
    waiting: 0,
    uptimeMs: 12_345.678,
    heardMs: { B: 0, C: null },
    log: { firstKept: 9, snapshotAt: 12, digest: '0123abcd', size: '3 keys' },
  },
} satisfies { readonly [Type in Message['type']]?: Extract<Message, { type: Type }> };
export const EVERY_SAMPLE: readonly Message[] = Object.values(SAMPLES);

export const encode = (text: string) => new TextEncoder().encode(text);
export const decodeText = (text: string) => decodeDatagram(encode(text), UIDS);

/** Asserts that a datagram is refused, with a sentence that is safe to print on a terminal. */
export function assertRejected(decoded: Decoded, hint: string): void {
  assert.ok('rejected' in decoded, `expected a rejection: ${hint}`);
  assert.match(decoded.rejected, /: (?:expected|did you mean) /, hint);
  assert.doesNotMatch(decoded.rejected, /a valid value/, 'a check has no description');
  assert.ok(decoded.rejected.length <= 150, decoded.rejected);
  assert.equal(decoded.rejected, printable(decoded.rejected), hint);
}

export const PLACEHOLDER = '###';

/** The JSON text of a message in which the field at `path` has this raw text. */
export function withField(message: Message, path: readonly string[], raw: string): string {
  const marker = '@@@';
  const changed = structuredClone({ seq: 1, ...message }) as Record<string, unknown>;
  let record = changed;
  for (const name of path.slice(0, -1)) record = record[name] as Record<string, unknown>;
  record[path.at(-1) ?? ''] = marker;
  return JSON.stringify(changed).replace(`"${marker}"`, raw);
}

/** The paths of all fields of a message, and of all fields within them. */
export function pathsOf(record: object, prefix: readonly string[] = []): string[][] {
  return Object.entries(record).flatMap(([name, value]) => {
    const path = [...prefix, name];
    if (typeof value !== 'object' || value === null) return [path];
    return [path, ...pathsOf(value, path)];
  });
}
