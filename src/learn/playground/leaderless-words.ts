/** The content of a server's card in a leaderless cluster: its latest commands, and its votes. */
import { isPlaced } from '../../beyond/leaderless/links.ts';
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import type { Message } from '../../messages.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';
import { wordsOfLink } from './labels.ts';
import type { Instance, Votes } from './scene.ts';
import type { Card } from './stage.ts';

/** The number of commands that fit on the widest card. */
const MAX_SHOWN = 3;

/** Returns the latest commands that a server has seen, sorted by instance number. */
export function chainWithoutLeader(
  { unfinished = [] }: Pick<Card, 'unfinished'>,
  own: readonly TraceEvent[],
): readonly Instance[] {
  const heard = new Map<number, Instance>();
  for (const event of own) {
    if (event.event !== 'seen' && event.event !== 'done') continue;
    const { instanceNumber: number, value } = event;
    const command = value !== null && 'placed' in value ? value.placed : value;
    const words = command === null ? '' : wordsOfLink(command);
    heard.set(number, { number, isChosen: !unfinished.includes(number), value: words, id: '' });
  }
  return [...heard.values()].sort((a, b) => a.number - b.number).slice(-MAX_SHOWN);
}

/**
 * Counts the votes of a server: its own, and one per sender of a message that passes `isAnswer`.
 */
export function countOf(
  uid: Uid,
  servers: number,
  own: readonly TraceEvent[],
  isAnswer: (message: Message) => boolean,
): Omit<Votes, 'label'> {
  const heard = own.flatMap((event) =>
    event.event === 'receive' && event.from !== null && isAnswer(event.message) ? [event.from] : [],
  );
  const by = [...new Set([uid, ...heard])];
  return { by, servers, missing: Math.max(0, quorumOf(servers) - by.length) };
}

/**
 * Returns the votes for the server's latest unfinished command, or null if it has none. Its own
 * vote counts from the start, and the others count as their messages arrive.
 */
export function votesWithoutLeader(
  { uid, condition, unfinished = [] }: Card,
  servers: number,
  own: readonly TraceEvent[],
): Votes | null {
  const asked = own.findLast(
    (event): event is EventOf<'seen'> =>
      event.event === 'seen' && event.from === uid && unfinished.includes(event.instanceNumber),
  );
  if (condition !== 'running' || asked === undefined) return null;
  const { instanceNumber } = asked;
  const proposed = own.find(
    (event): event is EventOf<'accept'> =>
      event.event === 'accept' && event.instanceNumber === instanceNumber,
  );
  const type = proposed === undefined ? 'pre_accepted' : 'accepted';
  const count = countOf(uid, servers, own, (message) => {
    return message.type === type && message.instanceNumber === instanceNumber;
  });
  const after = proposed !== undefined && isPlaced(proposed.value) ? proposed.value.after : [];
  const place = after.length === 0 ? '' : ` after ${after.map((one) => `#${one}`).join(' ')}`;
  const label = `#${instanceNumber} ${proposed === undefined ? 'answered' : `accepted${place}`} by`;
  return { label, ...count };
}
