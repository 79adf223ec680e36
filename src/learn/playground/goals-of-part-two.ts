/** The goals of part II, set in key-value stores and in clusters whose membership changes. */

import { isBatch } from '../../beyond/store/links.ts';
import { isMembers, type Roster } from '../../beyond/store/members-link.ts';
import type { Link } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';
import { all, type Goal, type Played } from './goal.ts';

const STORES = 'cluster A B C of stores\n\nstart A B C\n\ndeliver all\n';
const begun = (cluster: string, uids: string, ...more: readonly string[]) =>
  [`cluster ${cluster}`, `start ${uids}`, 'deliver all', ...more].join('\n\n');
const SPARE = begun('A B C D with members A B C', 'A B C D', 'submit A hello', 'deliver all');
const THREE_SPARES = begun('A B C D E F with members A B C', 'A B C D E F');
const MASTER = begun('A B C with leases with members A B C', 'A B C', 'wait 600', 'deliver all');

function votersIn(members: Roster): readonly Uid[] {
  return Object.keys(members).filter((uid) => members[uid]?.role === 'voting');
}

/** Returns the voters after each chosen membership change, in instance order. */
function changesIn(played: Played): readonly (readonly Uid[])[] {
  const changes = new Map<number, readonly Uid[]>();
  for (const { instanceNumber, value } of all(played, 'chosen')) {
    if (isMembers(value)) changes.set(instanceNumber, votersIn(value.members));
  }
  return [...changes].sort(([a], [b]) => a - b).map(([, voters]) => voters);
}

/**
 * Returns true if `value` is a batch of several commands from `dead`, and `by` is another server.
 */
function isInherited(value: Link, by: Uid, dead: Uid): boolean {
  return (
    isBatch(value) && value.batch.length >= 2 && value.id.startsWith(`${dead}-`) && by !== dead
  );
}

/**
 * Returns true if, in `after`, another server gets a batch of `dead` chosen that was not chosen in
 * `before`.
 */
function isFinished(
  before: readonly TraceEvent[],
  after: readonly TraceEvent[],
  dead: Uid,
): boolean {
  const known = new Set(before.map((event) => (event.event === 'chosen' ? event.value.id : '')));
  return after.some(
    (event) =>
      event.event === 'chosen' &&
      !known.has(event.value.id) &&
      isInherited(event.value, event.proposalId.uid, dead),
  );
}

/**
 * Returns true if two servers gave the same answer to the same request, although a later update was
 * applied between the two answers.
 */
function isRemembered({ events }: Played): boolean {
  const answered = events.flatMap(({ server, ...event }, at) =>
    event.event === 'reply' && event.message.type === 'answered'
      ? [{ server, at, ...event.message }]
      : [],
  );
  return answered.some((first) =>
    answered.some(
      (again) =>
        again.at > first.at &&
        again.server !== first.server &&
        again.requestId === first.requestId &&
        again.answer === first.answer &&
        events
          .slice(first.at, again.at)
          .some((event) => event.event === 'advance' && isUpdateAfter(event, first.instanceNumber)),
    ),
  );
}

/** Returns true if the event applies an update or a batch of an instance above `than`. */
function isUpdateAfter({ link, instanceNumber }: EventOf<'advance'>, than: number): boolean {
  return link !== null && ('update' in link || isBatch(link)) && instanceNumber - 1 > than;
}

export const PART_TWO_GOALS: readonly Goal[] = [
  {
    name: 'snapshot',
    level: 2,
    title: 'Too far behind for links',
    task:
      'These stores take a snapshot of eight links, and keep the last four. Let one miss so much ' +
      'that it has to read the snapshot, and install it.',
    hints: [
      'Crash C, or cut it off, and let A and B choose one command after the other.',
      'Eight commands are enough. A snapshot takes a moment: go on to the next timer, and let ' +
        'them choose one more command.',
      'Then let C come back, and deliver all.',
    ],
    lesson:
      'A log must be cut somewhere. A server that needs the part before gets the state itself.',
    story: STORES,
    isReached: (played) => all(played, 'snapshot').some(({ what }) => what === 'installed'),
  },
  {
    name: 'remembered-answer',
    level: 2,
    title: 'The answer that it had',
    task:
      'Let a client give the same command to one store, and then to another. Let another command ' +
      'take effect in between. Both stores must give the client the same answer.',
    hints: [
      'Give “add visits 1” to A as client c1: the answer is 1.',
      'Now set “add visits 5” at B. Then let c1 give its first command to C.',
    ],
    lesson: 'The last answer to each client is part of the state. So every store remembers it.',
    story: STORES,
    isReached: isRemembered,
  },
  {
    name: 'lost-disk',
    level: 2,
    title: 'The disk of B is gone',
    task:
      'Take the disk of B away. Then let D vote in its place, by one change, and deliver ' +
      'messages until D knows it.',
    hints: [
      'D is in no cluster file. Its menu lets it join.',
      'Choose “Change several at once …” in a menu, and write: remove B, vote D.',
      'Press “as a command”, and deliver all.',
    ],
    lesson:
      'A server that has lost its disk has forgotten its promises. A new name has promised ' +
      'nothing, so it may start from the beginning.',
    story: SPARE,
    isReached: (played) => {
      const isLost = all(played, 'crash').some(
        ({ server, lost }) => server === 'B' && lost === 'disk',
      );
      const isReplaced = changesIn(played).some((voters) => voters.join('') === 'ACD');
      const d = played.stage?.cards.find(({ uid }) => uid === 'D');
      return isLost && isReplaced && d?.membership === 'voting';
    },
  },
  {
    name: 'cut-batch',
    level: 3,
    title: 'Half a batch',
    task:
      'Let a store propose several commands in one link, and crash while it sends them to the ' +
      'others. Then let another store get that very link chosen, whole.',
    hints: [
      'Set three commands at A before anything is delivered, then deliver its prepares.',
      'Let A crash at “half a broadcast”, and only then deliver the promise that makes it lead.',
      'B has the batch now. Deliver it, lose the rest, and set another command at B.',
    ],
    lesson: 'A batch is one link: it is accepted, found and finished as a whole, or not at all.',
    story: STORES,
    isReached: ({ events }) =>
      events.some(
        (event, at) =>
          event.event === 'crash' &&
          event.where === 'half a broadcast' &&
          isFinished(events.slice(0, at), events.slice(at), event.server),
      ),
  },
  {
    name: 'all-replaced',
    level: 3,
    title: 'Three others, in one step',
    task:
      'By one change, let D, E and F vote instead of A, B and C. Wait until A, B and C have ' +
      'ended by themselves. Then get a value chosen by the new members.',
    hints: [
      'First let D, E and F join. They must be up to date before they can vote.',
      'The old members send the new ones what they lack: let time pass, and deliver all.',
      'Set a value at D.',
    ],
    lesson:
      'What was chosen before an instance names its members. So it is always clear who votes, ' +
      'and any change can be made in one step.',
    story: THREE_SPARES,
    isReached: (played) => {
      const changes = changesIn(played);
      const at = changes.findIndex((voters) => voters.join('') === 'DEF');
      const before = at === 0 ? 'ABC' : changes[at - 1]?.join('');
      const left = new Set(
        all(played, 'members').flatMap(({ what, server }) => (what === 'left' ? [server] : [])),
      );
      const cards = played.stage?.cards ?? [];
      const gone = cards.filter(({ uid, condition }) => left.has(uid) && condition === 'down');
      return (
        at >= 0 &&
        before === 'ABC' &&
        gone.length === 3 &&
        all(played, 'chosen').some(({ server, value, proposalId }) => {
          const isOfNew = 'DEF'.includes(server) && 'DEF'.includes(proposalId.uid);
          return isOfNew && 'update' in value;
        })
      );
    },
  },
  {
    name: 'master-leaves',
    level: 3,
    title: 'A master removes itself',
    task:
      'Remove the master from the members, without killing or stopping any server. Another ' +
      'server must be master less than five seconds later, long before a lease runs out.',
    hints: [
      'Ask the master to remove itself: it hands its lease over first, and sends its client on.',
      'Deliver all. Then ask the next master for the same change, until it is made.',
    ],
    lesson:
      'When a lease is handed over, the chain ends it for all servers, without waiting. Only ' +
      'then may its holder go.',
    story: MASTER,
    isReached: (played) => {
      const reigns = all(played, 'lease').filter(({ what }) => what === 'ours');
      const [first] = reigns;
      const gone = all(played, 'members').find(({ what }) => what === 'removed' || what === 'left');
      if (first === undefined || gone?.server !== first.server) return false;
      const next = reigns.find(({ server }) => server !== first.server);
      const hasForce =
        all(played, 'crash').length > 0 ||
        all(played, 'stop').some(({ server }) => server !== first.server);
      const handed = all(played, 'lease').find(
        ({ what, server }) => what === 'handing back' && server === first.server,
      );
      if (next === undefined || handed === undefined || hasForce) return false;
      return next.at - handed.at < 5_000;
    },
  },
];
