/** Helpers for HTTP routes: they access the key-value store, and turn failures into HTTP errors. */

import { performance } from 'node:perf_hooks';
import { parseRequestId } from '../../chain.ts';
import { fitsValueLimit, MAX_VALUE_BYTES } from '../../fields.ts';
import type { SessionRequest } from '../../layers/clients/session.ts';
import { hashCommand } from '../../store/client-table.ts';
import type { FoundReply } from '../../store/messages/messages.ts';
import { encodedBytes } from '../../validation/encoded-bytes.ts';
import { COPY_WARNING } from '../client/refusal-text.ts';
import type { PoolResult, WriteRequest } from '../client/session-pool.ts';
import type { HttpResponse, RequestContext, ServedReplica } from './context.ts';
import { HttpError, requestIdHeader } from './http-error.ts';

/** How long a response may wait for this server to learn an instance that is already chosen. */
const APPLY_TIMEOUT_MS = 1_000;
const RETRY_ADVICE = 'retry with the same Request-Id to find out';
const FORGOTTEN_MESSAGE =
  'the store no longer remembers whether this request took effect, and a retry cannot find out: ' +
  'read the key or lock, and use a new Request-Id if you write again';
const REQUEST_ID_PATTERN = /^[0-9a-f]{16}-[1-9][0-9]{0,14}-[1-9][0-9]{0,13}$/;

/** A command that was chosen and applied, with its answer. */
export interface AppliedCommand {
  /**
   * The command's log position. In leaderless mode, which has no log, this field holds the version
   * that the command gave to the keys that it wrote.
   */
  readonly instanceNumber: number;
  /** The `instance` field of the HTTP response (see `client-log.ts`); null in leaderless mode. */
  readonly instance: number | null;
  readonly answer: string;
  readonly requestId: string;
}

/**
 * Submits a command and waits for its answer. Throws a `HttpError` if it is refused or times out.
 */
export async function submitCommand(
  context: RequestContext,
  command: string,
): Promise<AppliedCommand> {
  const result = await sendCommand(context, command, { requestId: parseRequestIdHeader(context) });
  return toAppliedCommand(context, result, [command]);
}

/** Returns the header `Request-Id`; null if there is none. Throws 400 if it is invalid. */
export function parseRequestIdHeader({ headers }: RequestContext): string | null {
  const { 'request-id': id } = headers;
  if (id === undefined) return null;
  if (REQUEST_ID_PATTERN.test(`${id}`)) return `${id}`;
  const example = '9f86d081884c7d65-40-1 (16 lowercase hexadecimal digits, an instance, a counter)';
  throw new HttpError(400, `invalid header: Request-Id must be like ${example}`);
}

/**
 * Sends a command under this id, or else under a new one. Throws 413 if it is too long, and 400 if
 * the id names a future instance.
 */
export async function sendCommand(
  context: RequestContext,
  command: string,
  { requestId, ...fields }: { readonly requestId: string | null; readonly isCreateOnly?: true },
): Promise<PoolResult> {
  if (!fitsValueLimit(command)) {
    const bytes = encodedBytes(command);
    const message = `the encoded command has ${bytes} bytes, and the limit is ${MAX_VALUE_BYTES}`;
    throw new HttpError(413, message);
  }
  const { patienceMs, replica } = context;
  const request = { type: 'request', value: command, ...fields } as const;
  if (requestId === null) return sendWrite(context, request, patienceMs);
  // No server would answer.
  if (replica.isAnswerForgotten?.(requestId))
    return { outcome: 'unknown', lastWord: FORGOTTEN_MESSAGE, requestId };
  const deadlineMs = performance.now() + patienceMs;
  const { since } = parseRequestId(requestId);
  if (since > replica.reached) {
    const lastWord = await checkReached(context, since); // this server may lag behind
    if (lastWord !== null) return { outcome: 'unknown', lastWord, requestId };
  }
  const leftMs = Math.max(1, Math.ceil(deadlineMs - performance.now()));
  return sendWrite(context, { ...request, requestId }, leftMs);
}

/** A leaderless server orders each command by its keys, so it takes no groups. */
function sendWrite(
  context: RequestContext,
  write: WriteRequest,
  timeoutMs: number,
): Promise<PoolResult> {
  const { replica, clients } = context;
  if (replica.hasOneOrder === false) return clients.sendRequest(write, { timeoutMs });
  return clients.groups.add(write, { timeoutMs });
}

/**
 * Throws 400 unless the cluster has reached the instance in a request id. Otherwise, once the store
 * had forgotten the request, a retry would look new, and take effect again. Returns null if the
 * instance is reached, and otherwise why that is not known yet.
 */
async function checkReached(context: RequestContext, since: number): Promise<string | null> {
  const open = await queryOpenInstance(context);
  if (open === null) return 'no server has said which instance is open';
  if (since <= open) return null;
  const why = `Request-Id names instance ${since}, but the cluster has only reached ${open}`;
  // A follower may learn of a chosen link before the master, which has answered the query.
  if (context.replica.hasLeases && since === open + 1) return why;
  throw new HttpError(400, `invalid header: ${why}: take the instance from GET /kv`);
}

/**
 * Returns the answer in a result, or throws its `HttpError`. `commands` are all that the HTTP
 * request can send under its id: the answer to any other command is a 409.
 */
export function toAppliedCommand(
  { replica, patienceMs, headers }: RequestContext,
  result: PoolResult,
  commands: readonly string[],
): AppliedCommand {
  if (result.outcome === 'answered' && result.reply.type === 'answered') {
    const { instanceNumber, answer, requestId, isVersion = false, commandHash } = result.reply;
    const mayBeReused = 'request-id' in headers && commandHash !== undefined;
    if (mayBeReused && !commands.map(hashCommand).includes(commandHash)) {
      const cause = `the digits of Request-Id ${requestId} were used for a different request`;
      const message = `${cause}: choose new ones`;
      throw new HttpError(409, message, { extraFields: { requestId } });
    }
    const instance = isVersion ? null : instanceNumber + replica.clientOffset;
    return { instanceNumber, instance, answer, requestId };
  }
  const { outcome, requestId } = result;
  if (outcome === 'unknown' && requestId !== null && replica.isAnswerForgotten?.(requestId)) {
    // No retry can succeed, so this 503 has no `Retry-After`.
    throw new HttpError(503, FORGOTTEN_MESSAGE, { extraFields: { outcome, requestId } });
  }
  throw toHttpError(result, patienceMs);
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

/** Returns whether a `lock` command, which has got this token, acquired the lock or renewed it. */
export async function wasLockAcquired(
  replica: ServedReplica,
  instanceNumber: number,
  name: string,
  token: number,
): Promise<boolean> {
  if (token <= instanceNumber) return token === instanceNumber;
  // After an import, tokens are above the instance numbers: see `numbering.ts`.
  await waitUntilApplied(replica, instanceNumber);
  const { locks = [] } = replica.changesFrom(instanceNumber) ?? {};
  return locks.some((change) => change.isHeld && change.lock === name && change.token === token);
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

function toHttpError(result: PoolResult, patienceMs: number): HttpError {
  const { requestId } = result;
  const reason = failureReasonOf(result);
  if (result.outcome === 'refused') {
    const { isFull, isProvisional, wasResent } = result;
    const message = wasResent ? `${reason}; ${COPY_WARNING}: ${RETRY_ADVICE}` : reason;
    // JSON omits the undefined fields.
    const extraFields = { isProvisional, outcome: wasResent ? 'unknown' : undefined, requestId };
    return new HttpError(isFull ? 507 : 409, message, { extraFields });
  }
  if (result.outcome === 'not asked') {
    return unavailableError(`${reason}: the request was not submitted`, { outcome: 'no effect' });
  }
  const message = `after ${patienceMs} ms the outcome is unknown (${reason}): ${RETRY_ADVICE}`;
  return unavailableError(message, { outcome: 'unknown', requestId });
}

/** Returns why a request failed. */
function failureReasonOf(result: PoolResult): string {
  if (result.outcome === 'answered') return 'a server sent an unexpected type of reply';
  return result.lastWord;
}

/**
 * Runs a query of the store. The result is linearizable unless the URL has `?local`. A linearizable
 * query is a quorum read or a lease read, so it adds no entry to the log. Throws a
 * `HttpError` if `local` has an invalid value, or if no server returns a result.
 */
export async function runQuery(context: RequestContext, queryText: string): Promise<FoundReply> {
  const { clients, patienceMs, query, replica } = context;
  const local = query.get('local') ?? 'false';
  if (!['', 'true', 'false'].includes(local))
    throw new HttpError(400, 'the query parameter "local" must be true or false');
  const isLocal = local !== 'false';
  const request: SessionRequest =
    isLocal || replica.hasLeases
      ? { type: 'query', query: queryText, isLocal }
      : { type: 'quorum_query', query: queryText };
  const result = await clients.sendRequest(request, { timeoutMs: patienceMs, mayMove: !isLocal });
  if (result.outcome === 'answered' && result.reply.type === 'found') return result.reply;
  throw unavailableError(
    `no quorum has confirmed the read within ${patienceMs} ms (${failureReasonOf(result)})`,
  );
}

/**
 * Runs a query like `runQuery`. Returns its result, which is null if the key or lock does not
 * exist, and the last instance that the answering server had applied.
 */
export async function queryStore(
  context: RequestContext,
  queryText: string,
): Promise<{ readonly result: string | null; readonly lastAppliedInstance: number }> {
  const { found, instanceNumber } = await runQuery(context, queryText);
  return { result: found, lastAppliedInstance: instanceNumber - 1 };
}

/** Reads the open instance from an up-to-date server; null if none answers. */
export async function queryOpenInstance(context: RequestContext): Promise<number | null> {
  try {
    // Every reply names that instance, so a cheap query, for the store's size, will do.
    return (await runQuery(context, 'size')).instanceNumber;
  } catch (error) {
    if (error instanceof HttpError) return null;
    throw error;
  }
}

/** Creates a 503 error, which tells the client to retry. */
export function unavailableError(
  message: string,
  extraFields: Readonly<Record<string, unknown>> = {},
): HttpError {
  return new HttpError(503, message, { extraFields, headers: { 'retry-after': '1' } });
}

export function jsonResponse(
  body: Readonly<Record<string, unknown>>,
  status = 200,
  headers: Readonly<Record<string, string>> = {},
): HttpResponse {
  const allHeaders = { 'content-type': 'application/json', ...requestIdHeader(body), ...headers };
  return { status, headers: allHeaders, body: `${JSON.stringify(body)}\n` };
}
