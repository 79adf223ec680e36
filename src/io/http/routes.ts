/**
 * The route table of the HTTP API, and most of its handlers. There is no routing framework, because
 * it would not help with the hard parts: request order, limits and streams.
 *
 * A handler translates its request into a text command (like `set KEY VALUE`) or a read-only text
 * query of the key-value store, and the store's text answer into a response. The `query` field of
 * a route or a request context is something else: the parameters of the URL.
 */

import { readFileSync } from 'node:fs';
import { quorumOf } from '../../composable-paxos.ts';
import { MAX_VALUE_BYTES } from '../../fields.ts';
import { isKey, MAX_KEY_LENGTH } from '../../store/machine/commands.ts';
import { DONE, NO_KEY, versionAfter } from '../../store/machine/key-value.ts';
import { TRUNCATION_MARKER } from '../../store/machine/keys.ts';
import { MAX_LISTED_ENTRIES } from '../../store/machine/queries.ts';
import { parseResult } from '../../store/machine/results.ts';
import { quoteWord, splitWords } from '../../store/machine/state-machine.ts';
import type { StatusReply } from '../../store/messages/messages.ts';
import { encodedBytes } from '../../validation/encoded-bytes.ts';
import { ClientLog } from './client-log.ts';
import type { HttpResponse, RequestContext } from './context.ts';
import { HttpError } from './http-error.ts';
import { deleteLock, getLock, isLockConflict, parseFence, postLock } from './lock-routes.ts';
import { formatMetrics } from './metrics.ts';
import {
  jsonResponse,
  queryOpenInstance,
  queryStore,
  submitCommand,
  unavailableError,
  wasKeyCreated,
} from './store-requests.ts';
import {
  checkIfMatch,
  isNotModified,
  MUST_NOT_EXIST,
  parseDecimal,
  parsePrecondition,
} from './target.ts';
import { postTransaction } from './transaction-route.ts';
import { streamChanges } from './watch-stream.ts';

export interface Route {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly path: string;
  /** The names of the allowed URL parameters. */
  readonly query: readonly string[];
  readonly takesBody?: boolean;
  /** The handler of the route. */
  readonly answer: (context: RequestContext) => HttpResponse | Promise<HttpResponse>;
}

export const ROUTES: readonly Route[] = [
  { method: 'GET', path: '/kv/{key}', query: ['local'], answer: getKey },
  { method: 'PUT', path: '/kv/{key}', query: ['lock', 'token'], takesBody: true, answer: putKey },
  { method: 'DELETE', path: '/kv/{key}', query: ['lock', 'token'], answer: deleteKey },
  { method: 'GET', path: '/kv', query: ['prefix', 'limit', 'after', 'local'], answer: listKeys },
  {
    method: 'POST',
    path: '/kv',
    query: ['lock', 'token'],
    takesBody: true,
    answer: postTransaction,
  },
  { method: 'GET', path: '/locks/{name}', query: ['local'], answer: getLock },
  { method: 'POST', path: '/locks/{name}', query: ['owner', 'ms'], answer: postLock },
  { method: 'DELETE', path: '/locks/{name}', query: [], answer: deleteLock },
  { method: 'GET', path: '/watch', query: ['prefix', 'locks', 'from'], answer: watchKeys },
  { method: 'GET', path: '/log', query: ['from', 'limit'], answer: readLog },
  { method: 'GET', path: '/status', query: [], answer: getStatus },
  { method: 'GET', path: '/metrics', query: [], answer: getMetrics },
  { method: 'GET', path: '/health', query: [], answer: getHealth },
  { method: 'GET', path: '/openapi.json', query: [], answer: getOpenApi },
];

const DEFAULT_LIMIT = 100;
/** The maximum number of links in one response of `/log`. */
const MAX_LINKS = 1_000;
/** The maximum size of the links in one response of `/log`, in characters of JSON. */
const MAX_LOG_CHARACTERS = 1_000_000;
/** How long `/health` and `/metrics` wait for peers. Their callers expect a quick response. */
const HEALTH_TIMEOUT_MS = 1_000;

async function getKey(context: RequestContext): Promise<HttpResponse> {
  const { key, headers } = context;
  checkKey(key);
  const { result, lastAppliedInstance } = await queryStore(context, `entry ${quoteWord(key)}`);
  if (result === null) throw new HttpError(404, NO_KEY);
  // The result of the query `entry` is `VERSION VALUE`.
  const [version = '', value = ''] = splitWords(result) ?? [];
  checkIfMatch(headers, version);
  const versionHeaders = { etag: `"${version}"`, 'paxos-instance': `${lastAppliedInstance}` };
  if (isNotModified(headers, version)) return { status: 304, headers: versionHeaders, body: '' };
  const contentType = 'text/plain; charset=utf-8';
  return { status: 200, headers: { 'content-type': contentType, ...versionHeaders }, body: value };
}

async function putKey(context: RequestContext): Promise<HttpResponse> {
  const { key, headers } = context;
  checkKey(key);
  const condition = parsePrecondition(headers);
  const clause = formatConditionClause(context, condition);
  const value = await context.body();
  const command = `set ${quoteWord(key)} ${quoteWord(value)}${clause}`;
  const applied = await submitCommand(context, command);
  const { instance, answer, requestId } = applied;
  const version = versionAfter(answer, applied.instanceNumber);
  if (version === null) throw commandFailedError(answer, 412, requestId);
  const isNew =
    condition === null
      ? await wasKeyCreated(context.replica, applied, key, version)
      : condition === MUST_NOT_EXIST;
  return jsonResponse({ key, instance, version, requestId }, isNew ? 201 : 200, {
    etag: `"${version}"`,
  });
}

async function deleteKey(context: RequestContext): Promise<HttpResponse> {
  const { key, headers } = context;
  checkKey(key);
  const condition = parsePrecondition(headers);
  if (condition === MUST_NOT_EXIST)
    throw new HttpError(400, 'If-None-Match: * is not allowed on DELETE: omit it, or use If-Match');
  const clause = formatConditionClause(context, condition);
  const command = `delete ${quoteWord(key)}${clause}`;
  const { instance, answer, requestId } = await submitCommand(context, command);
  // A precondition applies only if the request would succeed without it (RFC 9110, 13.2.1).
  if (answer !== DONE) throw commandFailedError(answer, answer === NO_KEY ? 404 : 412, requestId);
  return jsonResponse({ key, instance, version: null, requestId });
}

async function listKeys(context: RequestContext): Promise<HttpResponse> {
  const { query } = context;
  const prefix = query.get('prefix') ?? '';
  const limit = parseLimit(query, MAX_LISTED_ENTRIES);
  const { after, firstPageInstance } = parseCursor(query.get('after'));
  const afterArgument = after === null ? '' : ` ${quoteWord(after)}`;
  const storeQuery = `entries ${quoteWord(prefix)} ${limit}${afterArgument}`;
  if (encodedBytes(storeQuery) > MAX_VALUE_BYTES) {
    const why = 'the parameters "prefix" and "after" are too long';
    throw new HttpError(400, `${why}: the store query would exceed ${MAX_VALUE_BYTES} bytes`);
  }
  const { result, lastAppliedInstance } = await queryStore(context, storeQuery);
  // The result is `KEY VERSION VALUE` for each key, and ends with `TRUNCATION_MARKER` if more
  // follow.
  const words = splitWords(result ?? '') ?? [];
  const keys = [];
  for (let index = 0; index + 2 < words.length; index += 3) {
    const [key = '', version, value] = words.slice(index, index + 3);
    keys.push({ key, version, value });
  }
  const isLastPage = words.length % 3 === 0 || words.at(-1) !== TRUNCATION_MARKER;
  const instance = Math.min(firstPageInstance, lastAppliedInstance);
  const next = isLastPage ? null : `${keys.at(-1)?.key ?? ''}${CURSOR_SEPARATOR}${instance}`;
  return jsonResponse({ instance, keys, next });
}

/** Throws 501 in leaderless mode, which has no totally ordered log to read or watch. */
function checkHasLog({ hasOneOrder = true }: RequestContext['replica']): void {
  if (hasOneOrder) return;
  throw new HttpError(
    501,
    '/log and /watch are not supported with --leaderless, which has no single ordered log',
  );
}

/**
 * The separator in a pagination cursor, `KEY!since=INSTANCE`. The next page starts after KEY.
 * INSTANCE is the instance at which the first page was read. A client that lists keys and then
 * watches them must watch from there, or it would miss the changes made while it was paging.
 *
 * The separator needs no escaping in a URL.
 */
const CURSOR_SEPARATOR = '!since=';

interface Cursor {
  /** The key after which the page starts; null for the first page. */
  readonly after: string | null;
  /** Infinity if the cursor names no instance. */
  readonly firstPageInstance: number;
}

function parseCursor(text = ''): Cursor {
  const separatorIndex = text.lastIndexOf(CURSOR_SEPARATOR);
  const instanceText =
    separatorIndex < 0 ? '' : text.slice(separatorIndex + CURSOR_SEPARATOR.length);
  const hasInstance = /^[0-9]{1,15}$/.test(instanceText);
  const key = hasInstance ? text.slice(0, separatorIndex) : text;
  return {
    after: key === '' ? null : key,
    firstPageInstance: hasInstance ? Number(instanceText) : Number.POSITIVE_INFINITY,
  };
}

function watchKeys(context: RequestContext): Promise<HttpResponse> {
  const { replica, query, headers, heartbeatMs } = context;
  checkHasLog(replica);
  const log = new ClientLog(replica);
  const start = headers['last-event-id'] ?? query.get('from');
  const from = start ?? log.instanceNumber - 1;
  const locks = query.get('locks') ?? null;
  return streamChanges(log, {
    name: 'last-event-id' in headers ? 'Last-Event-ID' : 'from',
    from: `${from}`,
    keys: query.get('prefix') ?? (locks === null ? '' : null),
    locks,
    heartbeatMs,
    reached: () => queryOpenInstance(context),
    isEventSource: `${headers.accept}`.includes('text/event-stream'),
    startsNow: start === undefined,
  });
}

function readLog({ replica, query }: RequestContext): HttpResponse {
  checkHasLog(replica);
  const log = new ClientLog(replica);
  const { firstKept, instanceNumber } = log;
  const text = query.get('from') ?? `${firstKept}`;
  const from = parseDecimal(text, 1);
  if (from === null) throw new HttpError(400, '"from" must be an instance number, 1 or higher');
  const links = log.linksFrom(from, parseLimit(query, MAX_LINKS));
  if (links === null) {
    const why = `this server no longer keeps links before instance ${firstKept}`;
    throw new HttpError(410, why, { extraFields: { firstKept } });
  }
  const entries: { readonly instance: number; readonly link: unknown }[] = [];
  let characters = 0;
  for (const [index, link] of links.entries()) {
    characters += JSON.stringify(link).length;
    if (characters > MAX_LOG_CHARACTERS) break;
    entries.push({ instance: from + index, link });
  }
  return jsonResponse({ server: replica.uid, firstKept, open: instanceNumber, links: entries });
}

async function getStatus(context: RequestContext): Promise<HttpResponse> {
  const { replica } = context;
  // Omit the message's envelope. Also omit `value`, which a key-value store does not use.
  const { type: _type, requestId: _id, value: _value, ...report } = await fetchStatus(context);
  const { uid, cluster } = replica;
  const { watchableFrom } = new ClientLog(replica);
  return jsonResponse({ server: uid, cluster, ...report, watchableFrom });
}

async function getMetrics(context: RequestContext): Promise<HttpResponse> {
  const { replica, counts, clients } = context;
  // Idle servers exchange no messages, so silence proves nothing: ask the peers.
  const reached = await clients.ping(replica.uids.length, HEALTH_TIMEOUT_MS);
  const status = await fetchStatus(context);
  const body = formatMetrics(replica, status, counts, clients.requestsInFlight, reached);
  return { status: 200, headers: { 'content-type': 'text/plain; version=0.0.4' }, body };
}

async function getHealth({ replica, clients }: RequestContext): Promise<HttpResponse> {
  const { uid, uids } = replica;
  const waitsFor = clients.ownServer?.waitsFor() ?? [];
  if (waitsFor.length > 0) {
    const why = `this server has no vote yet: it has asked ${waitsFor.join(', ')} to vouch for it`;
    throw unavailableError(why, { server: uid, reached: [], waitsFor });
  }
  const responders = [...(await clients.pingQuorum(HEALTH_TIMEOUT_MS))].sort();
  const body = { server: uid, reached: responders };
  if (responders.length >= quorumOf(uids.length)) return jsonResponse(body);
  const summary = `${responders.length} of ${uids.length} servers can vote with this one`;
  throw unavailableError(`${summary}, which is not a quorum`, body);
}

/** Serves the OpenAPI description of all routes. */
function getOpenApi(): HttpResponse {
  const body = readFileSync(new URL('./openapi.json', import.meta.url), 'utf8');
  return { status: 200, headers: { 'content-type': 'application/json' }, body };
}

/** Builds a command's `if` or `if-token` suffix from the request; empty if it has no condition. */
function formatConditionClause(context: RequestContext, condition: string | null): string {
  const fence = parseFence(context.query);
  if (fence !== null && condition !== null) {
    throw new HttpError(400, 'use either a version condition or a lock token, not both');
  }
  return fence ?? (condition === null ? '' : ` if ${condition}`);
}

/**
 * Creates the error for a command that did not succeed. If `answer` reports a failed precondition,
 * the error has this `status`. Any other answer must belong to a different command with the same
 * request id, and the status is then 409.
 */
function commandFailedError(answer: string, status: number, requestId: string): HttpError {
  const extraFields = { requestId };
  // The result codes mean that the key is missing, or that its version has changed.
  const isPreconditionFailure =
    isLockConflict(answer) || ['noKey', 'changed'].includes(parseResult(answer)?.code ?? '');
  if (isPreconditionFailure) return new HttpError(status, answer, { extraFields });
  const why = `a different request already used this Request-Id (result: ${answer}): use a new id`;
  return new HttpError(409, why, { extraFields });
}

async function fetchStatus({ clients, patienceMs }: RequestContext): Promise<StatusReply> {
  const result = await clients.sendRequest(
    { type: 'status' },
    { timeoutMs: patienceMs, mayMove: false },
  );
  if (result.outcome === 'answered' && result.reply.type === 'status_report') return result.reply;
  throw unavailableError(`this server's replica did not report its status within ${patienceMs} ms`);
}

function parseLimit(query: ReadonlyMap<string, string>, max: number): number {
  const limit = parseDecimal(query.get('limit') ?? `${DEFAULT_LIMIT}`, 1);
  if (limit !== null && limit <= max) return limit;
  throw new HttpError(400, `limit must be a whole number from 1 to ${max}`);
}

function checkKey(key: string): void {
  if (isKey(key)) return;
  // Browsers normalize the path `/kv/.` to `/kv/`, so that key arrives here as an empty one.
  const hint = key === '' ? '; for a key named . or .., use GET or POST /kv' : '';
  throw new HttpError(400, `a key must have 1 to ${MAX_KEY_LENGTH} characters${hint}`);
}
