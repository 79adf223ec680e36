/**
 * The content of a server's card in a leaderless cluster: its latest commands, and its votes.
 *
 * A card is the box that shows one server's state. `unfinished` lists the instances that the server
 * does not know to be chosen. It traces `seen` when it answers a pre-accept, and `done` when it
 * executes a command.
 */
import { isEpaxosLink } from '../../beyond/leaderless/links.ts';
import type { EventOf, TraceEvent } from '../../beyond/trace/events.ts';
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import type { Message } from '../../messages.ts';
import type { ServerSnapshot } from './cluster-snapshot.ts';
import { formatUnquotedValue } from './labels.ts';
import type { Instance, Votes } from './scene.ts';

/** The number of commands that fit on the widest card. */
const MAX_SHOWN_COMMANDS = 3;

/** Returns the latest commands that a server has seen, sorted by instance number. */
export function leaderlessChain(
  { unfinished = [] }: Pick<ServerSnapshot, 'unfinished'>,
  serverEvents: readonly TraceEvent[],
): readonly Instance[] {
  const instances = new Map<number, Instance>();
  for (const event of serverEvents) {
    if (event.event !== 'seen' && event.event !== 'done') continue;
    const { instanceNumber: number, value } = event;
    // `placed` is the command of a leaderless link, or null for a no-op.
    const command = value !== null && 'placed' in value ? value.placed : value;
    const text = command === null ? '' : formatUnquotedValue(command);
    instances.set(number, { number, isChosen: !unfinished.includes(number), value: text, id: '' });
  }
  return [...instances.values()].sort((a, b) => a.number - b.number).slice(-MAX_SHOWN_COMMANDS);
}

/**
 * Counts the votes of a server: its own, and one per sender of a message that passes `isAnswer`.
 */
export function countVotes(
  uid: Uid,
  servers: number,
  serverEvents: readonly TraceEvent[],
  isAnswer: (message: Message) => boolean,
): Omit<Votes, 'label'> {
  const senders = serverEvents.flatMap((event) =>
    event.event === 'receive' && event.from !== null && isAnswer(event.message) ? [event.from] : [],
  );
  const by = [...new Set([uid, ...senders])];
  return { by, servers, missing: Math.max(0, quorumOf(servers) - by.length) };
}

/** Returns the server's latest unfinished command of its own, and its accept if it has sent one. */
function findOwnInstance(
  { uid, unfinished = [] }: ServerSnapshot,
  serverEvents: readonly TraceEvent[],
) {
  const preAccept = serverEvents.findLast(
    (event): event is EventOf<'seen'> =>
      event.event === 'seen' && event.from === uid && unfinished.includes(event.instanceNumber),
  );
  if (preAccept === undefined) return null;
  const { instanceNumber } = preAccept;
  const proposed = serverEvents.find(
    (event): event is EventOf<'accept'> =>
      event.event === 'accept' && event.instanceNumber === instanceNumber,
  );
  return { instanceNumber, proposed };
}

/** Returns what a running server is doing, in a few words. */
export function leaderlessHeadline(
  card: ServerSnapshot,
  serverEvents: readonly TraceEvent[],
): string {
  const instance = findOwnInstance(card, serverEvents);
  if (instance === null) return 'ready';
  return instance.proposed === undefined ? 'wants answers' : 'asks to accept';
}

/**
 * Returns the votes for the server's latest unfinished command, or null if it has none. Its own
 * vote counts from the start, and the others count as their messages arrive.
 */
export function leaderlessVotes(
  card: ServerSnapshot,
  servers: number,
  serverEvents: readonly TraceEvent[],
): Votes | null {
  const { uid, condition } = card;
  const instance = findOwnInstance(card, serverEvents);
  if (condition !== 'running' || instance === null) return null;
  const { instanceNumber, proposed } = instance;
  const type = proposed === undefined ? 'pre_accepted' : 'accepted';
  const count = countVotes(uid, servers, serverEvents, (message) => {
    return message.type === type && message.instanceNumber === instanceNumber;
  });
  const dependencies =
    proposed !== undefined && isEpaxosLink(proposed.value) ? proposed.value.after : [];
  const dependencyText =
    dependencies.length === 0
      ? ''
      : ` after ${dependencies.map((number) => `#${number}`).join(' ')}`;
  const verb = proposed === undefined ? 'answered' : `accepted${dependencyText}`;
  const label = `#${instanceNumber} ${verb} by`;
  return { label, ...count };
}
