/** Helpers with which routes read and write the store, and turn failures into HTTP errors. */

import type { Inquiry } from '../../client/session.ts';
import { FNV_OFFSET, mixText } from '../../wire/digest.ts';
import { encodedBytes, MAX_VALUE_BYTES } from '../../wire/fields.ts';
import { singlesOf } from '../store/links.ts';
import type { FoundReply } from '../store/messages.ts';
import type { Answer, Asking, Served } from './context.ts';
import type { Ended } from './inner-clients.ts';
import { idIn, Problem } from './problem.ts';

/** How long a response may wait for this server to learn an instance that is already chosen. */
const LEARN_WITHIN_MS = 1_000;
const REQUEST_ID = /^[0-9a-f]{16}-[1-9][0-9]{0,13}-[1-9][0-9]{0,13}$/;

/** A command that was chosen and applied, with its answer. */
export interface Done {
  /** The instance that chose the command; in leaderless mode, its version. */
  readonly instanceNumber: number;
  /** The instance number to report to clients; null in leaderless mode. */
  readonly instance: number | null;
  readonly answer: string;
  readonly requestId: string;
}

/** Submits a command and waits for its answer. Throws a `Problem` if it is refused or times out. */
export async function change(asking: Asking, value: string): Promise<Done> {
  const { clients, patienceMs, headers } = asking;
  const { 'request-id': id } = headers;
  if (id !== undefined && !REQUEST_ID.test(`${id}`)) {
    const like = '9f86d081884c7d65-40-7 (16 hexadecimal digits, an instance, a counter)';
    throw new Problem(400, `Request-Id must be like ${like}`);
  }
  const bytes = encodedBytes(value);
  if (bytes > MAX_VALUE_BYTES) {
    const why = `the encoded command has ${bytes} bytes, and the limit is ${MAX_VALUE_BYTES}`;
    throw new Problem(413, why);
  }
  const request: Inquiry =
    id === undefined ? { type: 'request', value } : { type: 'request', value, requestId: `${id}` };
  const ended = await clients.ask(request, patienceMs);
  if (ended.outcome === 'answered' && ended.reply.type === 'answered') {
    const { instanceNumber, answer, requestId, isVersion = false } = ended.reply;
    const instance = isVersion ? null : instanceNumber;
    const done = { instanceNumber, instance, answer, requestId };
    if (id !== undefined) await checkSameCommand(asking.replica, done, value);
    return done;
  }
  throw problemFor(ended, patienceMs);
}

/**
 * Throws 409 if a `Request-Id` was reused for another command. The store cannot detect that,
 * because it remembers only the answer to a request.
 */
async function checkSameCommand(replica: Served, done: Done, value: string): Promise<void> {
  const { requestId } = done;
  const command = await commandOf(replica, done);
  if (command === undefined || command === mixText(FNV_OFFSET, value)) return;
  const why = `Request-Id ${requestId} was used for a different request: use a new one`;
  throw new Problem(409, why, { more: { requestId } });
}

/** Returns the hash of the command that a request executed; undefined if it is not known here. */
export async function commandOf(
  replica: Served,
  done: Pick<Done, 'instanceNumber' | 'requestId'>,
): Promise<number | undefined> {
  const { instanceNumber, requestId } = done;
  if (replica.effectOf !== undefined) return replica.effectOf(requestId)?.command;
  await learn(replica, instanceNumber);
  const [link] = replica.linksFrom(instanceNumber, 1) ?? [];
  const singles = link === undefined ? [] : singlesOf(link);
  const asked = singles.find((one) => 'request' in one && one.request === requestId);
  return asked !== undefined && 'update' in asked ? mixText(FNV_OFFSET, asked.update) : undefined;
}

/** Returns whether a command created the key; false if this server no longer knows. */
export async function isCreated(
  replica: Served,
  { instanceNumber, requestId }: Done,
  key: string,
  version: string,
): Promise<boolean> {
  if (replica.effectOf !== undefined) return replica.effectOf(requestId)?.isNew === true;
  await learn(replica, instanceNumber);
  const { changes = [] } = replica.changesFrom(instanceNumber) ?? {};
  return changes.some((it) => it.isNew === true && it.key === key && it.version === version);
}

/** Waits until this server has applied the instance, for at most `LEARN_WITHIN_MS`. */
async function learn(replica: Served, instanceNumber: number): Promise<void> {
  if (replica.instanceNumber > instanceNumber) return;
  await new Promise<void>((learned) => {
    const end = () => {
      clearTimeout(timeout);
      stopWatching();
      learned();
    };
    const timeout = setTimeout(end, LEARN_WITHIN_MS);
    const stopWatching = replica.watch(() => {
      setImmediate(() => replica.instanceNumber > instanceNumber && end());
    });
  });
}

function problemFor(ended: Ended, patienceMs: number): Problem {
  const { requestId } = ended;
  const lastWord = lastWordOf(ended);
  if (ended.outcome === 'refused') {
    return new Problem(ended.isFull === true ? 507 : 409, lastWord, { more: { requestId } });
  }
  if (ended.outcome === 'not asked') {
    return unavailable(`${lastWord}: the request was not submitted`, { outcome: 'no effect' });
  }
  const how = 'retry with the same Request-Id to find out';
  const why = `after ${patienceMs} ms the outcome is unknown (${lastWord}): ${how}`;
  return unavailable(why, { outcome: 'unknown', requestId });
}

function lastWordOf(ended: Ended): string {
  return 'lastWord' in ended ? ended.lastWord : 'a server sent an unexpected type of reply';
}

/**
 * Runs a query, which is linearizable unless the request has `?local`. It uses the master's lease
 * or a quorum read, so it adds no link to the chain. Throws a `Problem` if it gets no answer.
 */
export async function find(asking: Asking, line: string): Promise<FoundReply> {
  const { clients, patienceMs, query, replica } = asking;
  const local = query.get('local') ?? 'false';
  if (!['', 'true', 'false'].includes(local)) throw new Problem(400, 'local must be true or false');
  const isLocal = local !== 'false';
  const inquiry: Inquiry =
    isLocal || replica.hasLeases
      ? { type: 'query', query: line, isLocal }
      : { type: 'quorum_query', query: line };
  const ended = await clients.ask(inquiry, patienceMs, !isLocal);
  if (ended.outcome === 'answered' && ended.reply.type === 'found') return ended.reply;
  throw unavailable(
    `no server could answer the read within ${patienceMs} ms (${lastWordOf(ended)})`,
  );
}

/** Reads the cluster's open instance from an up-to-date server; null if none answers. */
export async function openInstance(asking: Asking): Promise<number | null> {
  try {
    return (await find(asking, 'size')).instanceNumber;
  } catch (error) {
    if (error instanceof Problem) return null;
    throw error;
  }
}

/** Creates a 503 error, which tells the client to retry. */
export function unavailable(why: string, more: Readonly<Record<string, unknown>> = {}): Problem {
  return new Problem(503, why, { more, headers: { 'retry-after': '1' } });
}

export function json(
  body: Readonly<Record<string, unknown>>,
  status = 200,
  headers: Readonly<Record<string, string>> = {},
): Answer {
  const all = { 'content-type': 'application/json', ...idIn(body), ...headers };
  return { status, headers: all, body: `${JSON.stringify(body)}\n` };
}
