/** Collects the writes of one turn of the event loop, and sends them as groups: see `groups.ts`. */
import { performance } from 'node:perf_hooks';
import { outcomeOfWrite } from '../../store/group-outcome.ts';
import { formatGroup, MAX_GROUP_WRITES, writeIdOf } from '../../store/groups.ts';
import { MAX_PART_BYTES } from '../../store/messages/messages.ts';
import { encodedBytes } from '../../validation/encoded-bytes.ts';
import type { Limits, PoolResult, WriteRequest } from './session-pool.ts';

/** Writes that share one session, and so its timeout and its signal. */
interface Group<Result> {
  readonly limits: Limits;
  readonly writes: {
    readonly request: WriteRequest;
    resolve(result: Result | Promise<Result>): void;
  }[];
  /** The size of the commands as JSON. Infinity if the first write must travel alone. */
  bytes: number;
}

export class WriteGroups<Result extends PoolResult = PoolResult> {
  readonly #send: (request: WriteRequest, limits: Limits) => Promise<Result>;
  /** The newest group, until it leaves. */
  #newest: Group<Result> | null = null;

  /** `send` sends one request. */
  constructor(send: (request: WriteRequest, limits: Limits) => Promise<Result>) {
    this.#send = send;
  }

  /** Sends a write after all earlier ones, and resolves with its own outcome and request id. */
  add(request: WriteRequest, limits: Limits): Promise<Result> {
    const bytes = mustTravelAlone(request) ? Number.POSITIVE_INFINITY : encodedBytes(request.value);
    const newest = this.#newest;
    // A write that fits into no group need not wait, unless it would overtake one.
    if (newest === null && bytes > MAX_PART_BYTES) return this.#send(request, limits);
    const group = newest !== null && mayJoin(newest, bytes, limits) ? newest : this.#open(limits);
    group.bytes += bytes;
    return new Promise((resolve) => group.writes.push({ request, resolve }));
  }

  /**
   * Each group leaves in a callback of its own. So if this server refuses one, its writes are sent
   * alone before the next group can overtake them.
   */
  #open(limits: Limits): Group<Result> {
    const group: Group<Result> = { limits, writes: [], bytes: 0 };
    this.#newest = group;
    setImmediate(() => {
      if (this.#newest === group) this.#newest = null;
      const [only] = group.writes;
      if (group.writes.length > 1) void this.#sendGroup(group);
      else only?.resolve(this.#send(only.request, limits));
    });
    return group;
  }

  async #sendGroup({ writes, limits }: Group<Result>): Promise<void> {
    const deadlineMs = performance.now() + limits.timeoutMs;
    const value = formatGroup(writes.map(({ request }) => request.value));
    const result = await this.#send({ type: 'request', value }, { ...limits, size: writes.length });
    for (const [index, { request, resolve }] of writes.entries()) {
      const requestId = result.requestId && writeIdOf(result.requestId, index);
      const outcome = outcomeOfWrite(result, index);
      if (outcome !== null) {
        resolve({ ...result, ...outcome, requestId });
        continue;
      }
      const timeoutMs = Math.max(1, deadlineMs - performance.now());
      // If the group was sent twice, a refusal of the write must say that a copy may be queued.
      const isFirstAttempt = !(result.outcome === 'refused' && result.wasResent);
      const alone = { ...request, ...(requestId && { requestId }) };
      resolve(this.#send(alone, { ...limits, timeoutMs, isFirstAttempt }));
    }
  }
}

/** Tests for a write that a group cannot hold: a group has one short line for each command. */
function mustTravelAlone({ requestId, isCreateOnly, value }: WriteRequest): boolean {
  const isLong = value.length > MAX_PART_BYTES;
  return requestId !== undefined || isCreateOnly === true || isLong || value.includes('\n');
}

/** A group stays small enough for every system's datagrams. Long values would gain nothing. */
function mayJoin(group: Group<unknown>, bytes: number, { timeoutMs, signal }: Limits): boolean {
  const hasRoom = group.writes.length < MAX_GROUP_WRITES && group.bytes + bytes <= MAX_PART_BYTES;
  return hasRoom && group.limits.timeoutMs === timeoutMs && group.limits.signal === signal;
}
