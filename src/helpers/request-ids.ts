/**
 * Deduplication of writes. A client that gets no answer retries, perhaps at another server, so one
 * request may be chosen in several links. The chain remembers each client's latest request, and
 * only the first of those links takes effect. `layers/clients/requests.ts` answers such clients.
 */

/**
 * A request's id, such as `9f86d081884c7d65-40-7`: a client id, an instance, and a counter from 1.
 * In this example, the chain had reached instance 40 when the client made the request, so no
 * earlier instance contains the request.
 */
export type RequestId = string;

/** A client's latest request that took effect: its counter, and the instance that chose it. */
export interface RememberedRequest {
  readonly client: string;
  readonly number: number;
  readonly instanceNumber: number;
}

/** The part of the chain's state that remembers requests. */
export interface RequestMemory {
  /** The latest request of each recent client, oldest first. */
  readonly requests: readonly RememberedRequest[];
  /** The latest instance whose request was evicted from `requests`; 0 if none was. */
  readonly forgottenUpTo: number;
}

/**
 * Maximum number of clients whose latest request is remembered. Beyond that, the client that has
 * been quiet for longest is evicted. A client that is not remembered may be new or evicted. So its
 * request takes effect only if the request was created after instance `forgottenUpTo`. That way no
 * request takes effect twice, even if it was stuck in a paused server for an hour. The price: a
 * client that retries after a hundred other clients have written may be told that the outcome is
 * unknown.
 */
export const MAX_REMEMBERED_CLIENTS = 100;

/**
 * What the chain knows about a request. Only a `new` request can take effect.
 * - A number: the instance in which the request was chosen.
 * - `overtaken`: a later request of the same client was chosen.
 * - `forgotten`: the request may have been chosen, and then evicted from `requests`.
 * - `new`: the request has not been chosen.
 */
export type RequestStatus = number | 'overtaken' | 'forgotten' | 'new';

/** Returns the status of a request after all links so far. */
export function requestStatusOf(chain: RequestMemory, request: RequestId): RequestStatus {
  const { client } = parseRequestId(request);
  const latest = chain.requests.find((entry) => entry.client === client);
  return requestStatusFromLatest(latest, chain.forgottenUpTo, request);
}

/** Returns the status of a request, given its client's latest one if the chain remembers it. */
export function requestStatusFromLatest(
  latest: Pick<RememberedRequest, 'number' | 'instanceNumber'> | undefined,
  forgottenUpTo: number,
  request: RequestId,
): RequestStatus {
  const { since, number } = parseRequestId(request);
  if (latest === undefined) return since <= forgottenUpTo ? 'forgotten' : 'new';
  if (latest.number < number) return 'new';
  return latest.number === number ? latest.instanceNumber : 'overtaken';
}

/** Records a request as its client's latest, and evicts the oldest client if there are too many. */
export function rememberRequest(
  { requests, forgottenUpTo }: RequestMemory,
  request: RequestId,
  instanceNumber: number,
): RequestMemory {
  const { client, number } = parseRequestId(request);
  const others = requests.filter((entry) => entry.client !== client);
  const updated = [...others, { client, number, instanceNumber }];
  const evicted = updated.slice(0, -MAX_REMEMBERED_CLIENTS);
  return {
    requests: updated.slice(-MAX_REMEMBERED_CLIENTS),
    forgottenUpTo: evicted.at(-1)?.instanceNumber ?? forgottenUpTo,
  };
}

/** Matches like `split('-')`, in half the time: a server parses each id a dozen times. */
const REQUEST_ID_PARTS = /^([^-]*)(?:-([^-]*))?(?:-([^-]*))?/;

/** Splits a request id. `since` is the chain's instance number when the request was created. */
export function parseRequestId(request: RequestId): {
  client: string;
  since: number;
  number: number;
} {
  const [, client = '', since, number] = REQUEST_ID_PARTS.exec(request) ?? [];
  return { client, since: Number(since), number: Number(number) };
}
