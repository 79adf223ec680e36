/**
 * Helpers with which routes read and write the store, and turn failures into HTTP errors. The
 * `more` option of an error adds fields to its JSON body.
 */

import type { SessionRequest } from '../../client/session.ts';
import { FNV_OFFSET, mixText } from '../../wire/digest.ts';
import { encodedBytes, MAX_VALUE_BYTES } from '../../wire/fields.ts';
import { unbatchLink } from '../store/links.ts';
import type { FoundReply } from '../store/messages.ts';
import type { PoolResult } from './client-pool.ts';
import type { HttpResponse, RequestContext, ServedReplica } from './context.ts';
import { HttpError, requestIdHeader } from './http-error.ts';

/** How long a response may wait for this server to learn an instance that is already chosen. */
const APPLY_TIMEOUT_MS = 1_000;
/** A request id: the client's name in hexadecimal, an instance number and a counter. */
const REQUEST_ID_PATTERN = /^[0-9a-f]{16}-[1-9][0-9]{0,13}-[1-9][0-9]{0,13}$/;

/** A command that was chosen and applied, with its answer. */
export interface AppliedCommand {
  /** The instance that chose the command; in leaderless mode, its version. */
  readonly instanceNumber: number;
  /** The instance number to report to clients; null in leaderless mode. */
  readonly instance: number | null;
  readonly answer: string;
  readonly requestId: string;
}

/**
 * Submits a command and waits for its answer. Throws a `HttpError` if it is refused or times out.
 */
export async function submitCommand(
  context: RequestContext,
  value: string,
): Promise<AppliedCommand> {
  const { clients, patienceMs: timeoutMs, headers } = context;
  const { 'request-id': id } = headers;
  if (id !== undefined && !REQUEST_ID_PATTERN.test(`${id}`)) {
    const example = '9f86d081884c7d65-40-7 (16 hexadecimal digits, an instance, a counter)';
    throw new HttpError(400, `Request-Id must be like ${example}`);
  }
  const bytes = encodedBytes(value);
  if (bytes > MAX_VALUE_BYTES) {
    const message = `the encoded command has ${bytes} bytes, and the limit is ${MAX_VALUE_BYTES}`;
    throw new HttpError(413, message);
  }
  const request: SessionRequest =
    id === undefined ? { type: 'request', value } : { type: 'request', value, requestId: `${id}` };
  const result = await clients.sendRequest(request, timeoutMs);
  if (result.outcome === 'answered' && result.reply.type === 'answered') {
    const { instanceNumber, answer, requestId, isVersion = false } = result.reply;
    const instance = isVersion ? null : instanceNumber;
    const applied = { instanceNumber, instance, answer, requestId };
    if (id !== undefined) await checkSameCommand(context.replica, applied, value);
    return applied;
  }
  throw toHttpError(result, timeoutMs);
}

/**
 * Throws 409 if a `Request-Id` was reused for another command. The store cannot detect that,
 * because it remembers only the answer to a request.
 */
async function checkSameCommand(
  replica: ServedReplica,
  applied: AppliedCommand,
  value: string,
): Promise<void> {
  const { requestId } = applied;
  const command = await findCommandHash(replica, applied);
  if (command === undefined || command === mixText(FNV_OFFSET, value)) return;
  const message = `Request-Id ${requestId} was used for a different request: use a new one`;
  throw new HttpError(409, message, { more: { requestId } });
}

/** Returns the hash of the command that a request executed; undefined if it is not known here. */
export async function findCommandHash(
  replica: ServedReplica,
  applied: Pick<AppliedCommand, 'instanceNumber' | 'requestId'>,
): Promise<number | undefined> {
  const { instanceNumber, requestId } = applied;
  // A leaderless replica has no log. It records the effect of each recent request instead.
  if (replica.effectOf !== undefined) return replica.effectOf(requestId)?.command;
  await waitUntilApplied(replica, instanceNumber);
  const [link] = replica.linksFrom(instanceNumber, 1) ?? [];
  const commands = link === undefined ? [] : unbatchLink(link);
  const match = commands.find((command) => 'request' in command && command.request === requestId);
  return match !== undefined && 'update' in match ? mixText(FNV_OFFSET, match.update) : undefined;
}

/** Returns whether a command created the key; false if this server no longer knows. */
export async function wasKeyCreated(
  replica: ServedReplica,
  { instanceNumber, requestId }: AppliedCommand,
  key: string,
  version: string,
): Promise<boolean> {
  if (replica.effectOf !== undefined) return replica.effectOf(requestId)?.isNew === true;
  await waitUntilApplied(replica, instanceNumber);
  const { changes = [] } = replica.changesFrom(instanceNumber) ?? {};
  return changes.some(
    (entry) => entry.isNew === true && entry.key === key && entry.version === version,
  );
}

/** Waits until this server has applied the instance, for at most `APPLY_TIMEOUT_MS`. */
async function waitUntilApplied(replica: ServedReplica, instanceNumber: number): Promise<void> {
  if (replica.instanceNumber > instanceNumber) return;
  await new Promise<void>((resolve) => {
    const finish = () => {
      clearTimeout(timeout);
      stopWatching();
      resolve();
    };
    const timeout = setTimeout(finish, APPLY_TIMEOUT_MS);
    const stopWatching = replica.watch(() => {
      setImmediate(() => replica.instanceNumber > instanceNumber && finish());
    });
  });
}

function toHttpError(result: PoolResult, timeoutMs: number): HttpError {
  const { requestId } = result;
  const reason = failureReasonOf(result);
  if (result.outcome === 'refused') {
    return new HttpError(result.isFull === true ? 507 : 409, reason, { more: { requestId } });
  }
  if (result.outcome === 'not asked') {
    return unavailableError(`${reason}: the request was not submitted`, { outcome: 'no effect' });
  }
  const advice = 'retry with the same Request-Id to find out';
  const message = `after ${timeoutMs} ms the outcome is unknown (${reason}): ${advice}`;
  return unavailableError(message, { outcome: 'unknown', requestId });
}

/** Returns why a request failed. A session reports that in `lastWord`. */
function failureReasonOf(result: PoolResult): string {
  return 'lastWord' in result ? result.lastWord : 'a server sent an unexpected type of reply';
}

/**
 * Runs a query, which is linearizable unless the request has `?local`. It uses the master's lease
 * or a quorum read, so it adds no link to the chain. Throws a `HttpError` if it gets no answer.
 */
export async function runQuery(context: RequestContext, queryText: string): Promise<FoundReply> {
  const { clients, patienceMs: timeoutMs, query, replica } = context;
  const local = query.get('local') ?? 'false';
  if (!['', 'true', 'false'].includes(local))
    throw new HttpError(400, 'local must be true or false');
  const isLocal = local !== 'false';
  const request: SessionRequest =
    isLocal || replica.hasLeases
      ? { type: 'query', query: queryText, isLocal }
      : { type: 'quorum_query', query: queryText };
  const result = await clients.sendRequest(request, timeoutMs, !isLocal);
  if (result.outcome === 'answered' && result.reply.type === 'found') return result.reply;
  throw unavailableError(
    `no server could answer the read within ${timeoutMs} ms (${failureReasonOf(result)})`,
  );
}

/** Reads the cluster's open instance from an up-to-date server; null if none answers. */
export async function queryOpenInstance(context: RequestContext): Promise<number | null> {
  try {
    return (await runQuery(context, 'size')).instanceNumber;
  } catch (error) {
    if (error instanceof HttpError) return null;
    throw error;
  }
}

/** Creates a 503 error, which tells the client to retry. */
export function unavailableError(
  message: string,
  more: Readonly<Record<string, unknown>> = {},
): HttpError {
  return new HttpError(503, message, { more, headers: { 'retry-after': '1' } });
}

export function jsonResponse(
  body: Readonly<Record<string, unknown>>,
  status = 200,
  headers: Readonly<Record<string, string>> = {},
): HttpResponse {
  const allHeaders = { 'content-type': 'application/json', ...requestIdHeader(body), ...headers };
  return { status, headers: allHeaders, body: `${JSON.stringify(body)}\n` };
}
