/**
 * The HTTP routes under `/locks`, which acquire, renew, read and release the locks of the key-value
 * store. The ETag of a lock is its fencing token, which the holder sends in `If-Match` to renew or
 * release the lock.
 *
 * GET returns a weak ETag, because a renewal changes the body but not the token. POST returns a
 * strong one. Renewal and release accept both forms, since they compare the token and not the
 * representation.
 */
import { DONE } from '../../store/machine/key-value.ts';
import {
  NOT_HELD,
  parseHeldLock,
  parseLockHolder,
  parseLockToken,
  validateFence,
  validateLockArguments,
} from '../../store/machine/locks.ts';
import type { HttpResponse, RequestContext } from './context.ts';
import { createLock } from './create-lock.ts';
import { HttpError } from './http-error.ts';
import { jsonResponse, queryStore, submitCommand, wasLockAcquired } from './store-requests.ts';
import { checkIfMatch, isNotModified, MUST_NOT_EXIST, parsePrecondition } from './target.ts';

/** Responds with the holder of a lock and its token. */
export async function getLock(context: RequestContext): Promise<HttpResponse> {
  const { key, headers } = context;
  // Validates only the name. The `unlock` command, with its dummy token, is never submitted.
  validateLockCommand('unlock', key, '1');
  const { result, lastAppliedInstance } = await queryStore(context, `lock ${key}`);
  const lock = parseHeldLock(result ?? '');
  if (lock === null) throw new HttpError(404, NOT_HELD);
  const { owner, token, forMs } = lock;
  // The message has the same form as the store's answer when a lock has another holder.
  checkIfMatch(headers, `${token}`, `held by ${owner}, token ${token}`);
  const versionHeaders = { etag: `W/"${token}"`, 'paxos-instance': `${lastAppliedInstance}` };
  if (isNotModified(headers, `${token}`)) return { status: 304, headers: versionHeaders, body: '' };
  const body = {
    name: key,
    owner,
    token,
    ms: forMs,
    since: lock.since + context.replica.clientOffset,
  };
  return jsonResponse(body, 200, versionHeaders);
}

/**
 * Acquires a lock. This also succeeds if the owner already holds it, unless the request has
 * `If-None-Match: *`. With a token in `If-Match`, it only renews the lock.
 */
export async function postLock(context: RequestContext): Promise<HttpResponse> {
  const { key } = context;
  const owner = context.query.get('owner') ?? '';
  const ms = context.query.get('ms') ?? '';
  const clientToken = parseToken(context);
  if (clientToken === null) validateLockCommand('lock', key, owner, ms);
  else validateLockCommand('renew', key, clientToken, ms);
  const mustBeFree = clientToken === null && parsePrecondition(context.headers) === MUST_NOT_EXIST;
  const command =
    clientToken === null ? `lock ${key} ${owner} ${ms}` : `renew ${key} ${clientToken} ${ms}`;
  const { instanceNumber, instance, answer, requestId } = mustBeFree
    ? await createLock(context, owner, ms)
    : await submitCommand(context, command);
  const token =
    clientToken !== null && answer === DONE ? Number(clientToken) : parseLockToken(answer);
  if (token === null) throw lockFailedError(answer, clientToken === null ? 409 : 412, requestId);
  // A renewal names no owner, and JSON omits the undefined field.
  const knownOwner = clientToken === null ? owner : undefined;
  const body = {
    name: key,
    owner: knownOwner,
    token,
    ms: Number(ms),
    since: instance ?? instanceNumber, // the instance in which the lock was acquired or last renewed
    requestId,
  };
  const isNewAcquisition = await wasLockAcquired(context.replica, instanceNumber, key, token);
  return jsonResponse(body, isNewAcquisition ? 201 : 200, { etag: `"${token}"` });
}

/** Releases a lock. */
export async function deleteLock(context: RequestContext): Promise<HttpResponse> {
  const { key } = context;
  const token = parseToken(context);
  if (token === null) throw new HttpError(400, 'to release a lock, send its token in If-Match');
  validateLockCommand('unlock', key, token);
  const { instance, answer, requestId } = await submitCommand(context, `unlock ${key} ${token}`);
  if (answer !== DONE) throw lockFailedError(answer, answer === NOT_HELD ? 404 : 412, requestId);
  return jsonResponse({ name: key, instance, requestId });
}

/** A fencing condition: a write takes effect only while this lock is held with this token. */
export interface Fence {
  readonly lock: string;
  readonly token: string;
}

/** Parses `?lock=…&token=…`. Returns null if both are absent, and throws 400 if one is invalid. */
export function parseFenceParameters(query: ReadonlyMap<string, string>): Fence | null {
  const lock = query.get('lock');
  const token = query.get('token');
  if (lock === undefined && token === undefined) return null;
  if (lock === undefined || token === undefined) {
    throw new HttpError(400, 'lock and token must be given together, like ?lock=job&token=17');
  }
  const why = validateFence(lock, token);
  if (why !== null) throw new HttpError(400, why);
  return { lock, token };
}

/** Turns `?lock=…&token=…` into the `if-token` suffix of a command; null if both are absent. */
export function parseFence(query: ReadonlyMap<string, string>): string | null {
  const fence = parseFenceParameters(query);
  return fence === null ? null : ` if-token ${fence.lock} ${fence.token}`;
}

/** Returns whether an answer says that the lock has another holder, or none. */
export function isLockConflict(answer: string): boolean {
  return answer === NOT_HELD || parseLockHolder(answer) !== null;
}

function lockFailedError(answer: string, status: number, requestId: string): HttpError {
  const extraFields = { requestId, ...parseLockHolder(answer) };
  if (isLockConflict(answer)) return new HttpError(status, answer, { extraFields });
  return new HttpError(409, `the lock operation failed: ${answer}`, { extraFields });
}

/** Parses the token in `If-Match`; null if there is no such header. */
function parseToken({ headers }: RequestContext): string | null {
  const { 'if-match': match } = headers;
  if (match === undefined) return null;
  if ('if-none-match' in headers) parsePrecondition(headers); // throws: both headers are present
  // Matches `"17"` and the weak form `W/"17"`.
  const [, token] = /^\s*(?:W\/)?"([0-9]+)"\s*$/.exec(match) ?? [];
  if (token === undefined) throw new HttpError(400, 'If-Match must be one lock token, like "17"');
  return token;
}

/** Throws 400 unless the words form a valid lock command. */
function validateLockCommand(...words: readonly string[]): void {
  const why = validateLockArguments(words);
  if (why !== null) throw new HttpError(400, why);
}
