/** `POST /locks/NAME` with `If-None-Match: *`: the sender's side of `store/create-only.ts`. */
import { performance } from 'node:perf_hooks';
import { formatLosingCommand } from '../../store/create-only.ts';
import { NOT_HELD, parseLockHolder } from '../../store/machine/locks.ts';
import type { PoolResult } from '../client/session-pool.ts';
import type { RequestContext } from './context.ts';
import { HttpError } from './http-error.ts';
import {
  type AppliedCommand,
  parseRequestIdHeader,
  queryStore,
  sendCommand,
  toAppliedCommand,
} from './store-requests.ts';

/**
 * Submits a `lock` command, but throws 412 instead if this owner holds the lock already. Throws 501
 * in leaderless mode, where a proposer cannot know which commands will precede its own.
 */
export async function createLock(
  context: RequestContext,
  owner: string,
  ms: string,
): Promise<AppliedCommand> {
  if (context.replica.hasOneOrder === false) {
    throw new HttpError(
      501,
      'If-None-Match on a lock is not supported with --leaderless: ' +
        'omit it, and give each client an owner name of its own',
    );
  }
  const winning = `lock ${context.key} ${owner} ${ms}`;
  const losing = formatLosingCommand(context.key, ms);
  const result = await sendWinningOrLosing(context, owner, winning, losing);
  const applied = toAppliedCommand(context, result, [winning, losing]);
  const { answer, requestId } = applied;
  // The lock was released between the read and the losing command.
  if (answer === NOT_HELD) throw alreadyHeldError(owner, undefined, requestId);
  const holder = parseLockHolder(answer);
  if (holder?.owner === owner) throw alreadyHeldError(owner, holder.token, requestId);
  return applied;
}

/**
 * Reads who holds the lock, and sends the command that fits. Starts again if the proposer refuses.
 * All attempts have one request id, so the chain executes one at most, and remembers its answer.
 */
async function sendWinningOrLosing(
  context: RequestContext,
  owner: string,
  winning: string,
  losing: string,
): Promise<PoolResult> {
  const deadlineMs = performance.now() + context.patienceMs;
  const inTimeLeft = () => ({
    ...context,
    patienceMs: Math.max(1, Math.ceil(deadlineMs - performance.now())),
  });
  let requestId = parseRequestIdHeader(context);
  const giveUp = (lastWord: string): PoolResult => {
    return { outcome: requestId === null ? 'not asked' : 'unknown', lastWord, requestId };
  };
  for (;;) {
    const read = await queryStore(inTimeLeft(), `lock ${context.key}`).catch((error) => {
      if (error instanceof HttpError) return error;
      throw error;
    });
    if (read instanceof HttpError)
      return giveUp(`the lock's holder is unknown, because ${read.message}`);
    const holder = parseLockHolder(read.result ?? '');
    const hasLost = holder?.owner === owner;
    // Without an id, no copy was sent and no retry can come. So the chain need not record the loss.
    if (hasLost && requestId === null) throw alreadyHeldError(owner, holder.token);
    const result = hasLost
      ? await sendCommand(inTimeLeft(), losing, { requestId })
      : await sendCommand(inTimeLeft(), winning, { requestId, isCreateOnly: true });
    if (result.outcome !== 'refused' || !result.isProvisional || result.isFull) return result;
    requestId = result.requestId;
    if (performance.now() >= deadlineMs) return giveUp(result.lastWord);
  }
}

function alreadyHeldError(owner: string, token: number | undefined, requestId?: string): HttpError {
  const details = token === undefined ? ' when the request arrived' : `, token ${token}`;
  // JSON omits the undefined fields.
  return new HttpError(412, `held by ${owner}${details}`, {
    extraFields: { requestId, owner, token },
  });
}
