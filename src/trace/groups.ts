/** Reads the groups of writes in a trace: see `store/groups.ts`. */

import type { RequestMessage } from '../layers/clients/messages.ts';
import { outcomeOfWrite } from '../store/group-outcome.ts';
import { parseGroup, writeIdOf } from '../store/groups.ts';
import type { AnsweredReply } from '../store/messages/messages.ts';

const ANY_GROUP_ID = '0000000000000000-1-1';

/** Like `parseGroup`, for the events that have a value without its request id. */
export function parseGroupText(value: string): readonly string[] | null {
  return parseGroup(ANY_GROUP_ID, value);
}

/** Returns a request for each write of a group. Any other request stands for itself. */
export function splitRequest(message: RequestMessage): readonly RequestMessage[] {
  const { type, requestId } = message;
  const commands = parseGroup(requestId, message.value);
  return (
    commands?.map((value, i) => ({ type, requestId: writeIdOf(requestId, i), value })) ?? [message]
  );
}

/** Returns a reply for each write that a group's reply answers. Any other stands for itself. */
export function splitAnswer(reply: AnsweredReply): readonly AnsweredReply[] {
  if (reply.writes === undefined) return [reply];
  return reply.writes.flatMap((_, index) => {
    const write = outcomeOfWrite({ outcome: 'answered', server: '', reply }, index);
    return write?.outcome === 'answered' && write.reply.type === 'answered' ? write.reply : [];
  });
}
