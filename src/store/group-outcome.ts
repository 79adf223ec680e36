/** The sender's side of a group of writes: see `groups.ts`. */
import type { Outcome } from '../layers/clients/session.ts';
import { writeIdOf } from './groups.ts';
import type {} from './messages/messages.ts'; // declares the reply `answered`

/**
 * Returns what the outcome of a group means for its write at this index. Returns null if the group
 * was refused: the caller must then send the write alone, under the id from `writeIdOf`, because a
 * copy of the group may still be chosen.
 */
export function outcomeOfWrite(group: Outcome, index: number): Outcome | null {
  if (group.outcome === 'refused') return null;
  if (group.outcome !== 'answered') return group;
  const { server, reply } = group;
  const write = reply.type === 'answered' ? reply.writes?.[index] : null;
  if (!write) return { outcome: 'unknown', lastWord: `${server} no longer knows its answer` };
  const requestId = writeIdOf(reply.requestId, index);
  const { instanceNumber, answer } = write;
  return {
    outcome: 'answered',
    server,
    reply: { type: 'answered', requestId, instanceNumber, answer },
  };
}
