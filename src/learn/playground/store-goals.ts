/**
 * The goals of part II, set in key-value stores and in clusters whose membership changes.
 *
 * A goal is an exercise that the playground checks: see `goal.ts` for its fields. A link is an
 * entry of the replicated chain, and its id starts with the name of the server that created it.
 */

import { isBatch } from '../../beyond/store/links.ts';
import { isMembersLink, type Roster } from '../../beyond/store/members-link.ts';
import type { EventOf, TraceEvent } from '../../beyond/trace/events.ts';
import type { Link } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import { eventsOfKind, type Goal, type RunState } from './goal.ts';

const STORE_CLUSTER = 'cluster A B C of stores\n\nstart A B C\n\ndeliver all\n';
const setupStory = (cluster: string, uids: string, ...commands: readonly string[]) =>
  [`cluster ${cluster}`, `start ${uids}`, 'deliver all', ...commands].join('\n\n');
const CLUSTER_WITH_SPARE = setupStory(
  'A B C D with members A B C',
  'A B C D',
  'submit A hello',
  'deliver all',
);
const CLUSTER_WITH_THREE_SPARES = setupStory('A B C D E F with members A B C', 'A B C D E F');
const CLUSTER_WITH_MASTER = setupStory(
  'A B C with leases with members A B C',
  'A B C',
  'wait 600',
  'deliver all',
);

function votersIn(members: Roster): readonly Uid[] {
  return Object.keys(members).filter((uid) => members[uid]?.role === 'voting');
}

/** Returns the voters after each chosen membership change, in instance order. */
function voterSets(run: RunState): readonly (readonly Uid[])[] {
  const changes = new Map<number, readonly Uid[]>();
  for (const { instanceNumber, value } of eventsOfKind(run, 'chosen')) {
    if (isMembersLink(value)) changes.set(instanceNumber, votersIn(value.members));
  }
  return [...changes].sort(([a], [b]) => a - b).map(([, voters]) => voters);
}

/**
 * Returns true if `value` is a batch of several commands from `crashed`, and `proposer` is another
 * server.
 */
function isBatchOfCrashedServer(value: Link, proposer: Uid, crashed: Uid): boolean {
  return (
    isBatch(value) &&
    value.batch.length >= 2 &&
    value.id.startsWith(`${crashed}-`) &&
    proposer !== crashed
  );
}

/**
 * Returns true if, in `after`, another server gets a batch of `crashed` chosen that was not chosen
 * in `before`.
 */
function isBatchRecovered(
  before: readonly TraceEvent[],
  after: readonly TraceEvent[],
  crashed: Uid,
): boolean {
  const chosenIds = new Set(
    before.map((event) => (event.event === 'chosen' ? event.value.id : '')),
  );
  return after.some(
    (event) =>
      event.event === 'chosen' &&
      !chosenIds.has(event.value.id) &&
      isBatchOfCrashedServer(event.value, event.proposalId.uid, crashed),
  );
}

/**
 * Returns true if two servers gave the same answer to the same request, although a later update was
 * applied between the two answers.
 */
function hasDeduplicatedAnswer({ events }: RunState): boolean {
  const answers = events.flatMap(({ server, ...event }, at) =>
    event.event === 'reply' && event.message.type === 'answered'
      ? [{ server, at, ...event.message }]
      : [],
  );
  return answers.some((first) =>
    answers.some(
      (repeat) =>
        repeat.at > first.at &&
        repeat.server !== first.server &&
        repeat.requestId === first.requestId &&
        repeat.answer === first.answer &&
        events
          .slice(first.at, repeat.at)
          .some((event) => event.event === 'advance' && isUpdateAfter(event, first.instanceNumber)),
    ),
  );
}

/**
 * Returns true if the event applies an update or a batch of an instance above `earlierInstance`.
 */
function isUpdateAfter(
  { link, instanceNumber }: EventOf<'advance'>,
  earlierInstance: number,
): boolean {
  // An `advance` event names the instance that it opens. Its link belongs to the one before.
  return (
    link !== null && ('update' in link || isBatch(link)) && instanceNumber - 1 > earlierInstance
  );
}

export const STORE_GOALS: readonly Goal[] = [
  {
    name: 'snapshot',
    level: 2,
    title: 'Too far behind for links',
    task:
      'These stores take a snapshot of eight links, and keep the last four. Let one miss so much ' +
      'that it has to read the snapshot, and install it.',
    hints: [
      'Crash C, or cut it off, and let A and B choose one command after the other.',
      'Eight commands are enough. Writing a snapshot takes a moment: let time pass, and let ' +
        'them choose one more command.',
      'Then let C come back, and deliver all.',
    ],
    lesson:
      'A log must be compacted. A server that needs the discarded part gets a snapshot instead.',
    story: STORE_CLUSTER,
    isReached: (run) => eventsOfKind(run, 'snapshot').some(({ what }) => what === 'installed'),
  },
  {
    name: 'remembered-answer',
    level: 2,
    title: 'A retry gets the same answer',
    task:
      'Let a client give the same command to one store, and then to another. Let another command ' +
      'take effect in between. Both stores must give the client the same answer.',
    hints: [
      'Give “add visits 1” to A as client c1: the answer is 1.',
      'Now give “add visits 5” to B. Then let c1 give its first command to C.',
    ],
    lesson: 'The last answer to each client is part of the state. So every store remembers it.',
    story: STORE_CLUSTER,
    isReached: hasDeduplicatedAnswer,
  },
  {
    name: 'lost-disk',
    level: 2,
    title: 'The disk of B is gone',
    task:
      'Erase the disk of B. Then let D vote in its place, by one change, and deliver ' +
      'messages until D knows it.',
    hints: [
      'D is in no cluster file. Its menu lets it join.',
      'Choose “Change several at once …” in a menu, and write: remove B, vote D.',
      'Press “as a command”, and deliver all.',
    ],
    lesson:
      'A server that has lost its disk has forgotten its promises. A new name has promised ' +
      'nothing, so it may start from the beginning.',
    story: CLUSTER_WITH_SPARE,
    isReached: (run) => {
      const isLost = eventsOfKind(run, 'crash').some(
        ({ server, lost }) => server === 'B' && lost === 'disk',
      );
      const isReplaced = voterSets(run).some((voters) => voters.join('') === 'ACD');
      const cardOfD = run.stage?.cards.find(({ uid }) => uid === 'D');
      return isLost && isReplaced && cardOfD?.membership === 'voting';
    },
  },
  {
    name: 'cut-batch',
    level: 3,
    title: 'Half a batch',
    task:
      'Let a store propose several commands in one link, and crash while it sends them to the ' +
      'others. Then let another store get the same link chosen, whole.',
    hints: [
      'Give three commands to A before anything is delivered, then deliver its prepares.',
      'Let A crash at “half a broadcast”, and only then deliver the promise that makes it lead.',
      'B has the batch now. Deliver it, drop the rest, and give another command to B.',
    ],
    lesson: 'A batch is one link: it is accepted, found and finished as a whole, or not at all.',
    story: STORE_CLUSTER,
    isReached: ({ events }) =>
      events.some(
        (event, at) =>
          event.event === 'crash' &&
          event.where === 'half a broadcast' &&
          isBatchRecovered(events.slice(0, at), events.slice(at), event.server),
      ),
  },
  {
    name: 'all-replaced',
    level: 3,
    title: 'Three others, in one step',
    task:
      'By one change, let D, E and F vote instead of A, B and C. Wait until A, B and C have ' +
      'shut themselves down. Then get a value chosen by the new members.',
    hints: [
      'First let D, E and F join. They must be up to date before they can vote.',
      'The old members send the new ones what they lack: let time pass, and deliver all.',
      'Give a value to D.',
    ],
    lesson:
      'What was chosen before an instance names its members. So it is always clear who votes, ' +
      'and any change can be made in one step.',
    story: CLUSTER_WITH_THREE_SPARES,
    isReached: (run) => {
      const changes = voterSets(run);
      const changeIndex = changes.findIndex((voters) => voters.join('') === 'DEF');
      const before = changeIndex === 0 ? 'ABC' : changes[changeIndex - 1]?.join('');
      const left = new Set(
        eventsOfKind(run, 'members').flatMap(({ what, server }) =>
          what === 'left' ? [server] : [],
        ),
      );
      const cards = run.stage?.cards ?? [];
      const stopped = cards.filter(({ uid, condition }) => left.has(uid) && condition === 'down');
      return (
        changeIndex >= 0 &&
        before === 'ABC' &&
        stopped.length === 3 &&
        eventsOfKind(run, 'chosen').some(({ server, value, proposalId }) => {
          const isByNewMember = 'DEF'.includes(server) && 'DEF'.includes(proposalId.uid);
          return isByNewMember && 'update' in value;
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
      'Ask the master to remove itself: it hands its lease over first, and redirects its client.',
      'Deliver all. Then ask the next master for the same change, until it is made.',
    ],
    lesson:
      'When a lease is handed over, the chain ends it for all servers, without waiting. Only ' +
      'then may its holder go.',
    story: CLUSTER_WITH_MASTER,
    isReached: (run) => {
      // `ours`: the server has won the lease.
      const leaseGrants = eventsOfKind(run, 'lease').filter(({ what }) => what === 'ours');
      const [first] = leaseGrants;
      const removal = eventsOfKind(run, 'members').find(
        ({ what }) => what === 'removed' || what === 'left',
      );
      if (first === undefined || removal?.server !== first.server) return false;
      const next = leaseGrants.find(({ server }) => server !== first.server);
      const hasInjectedFault =
        eventsOfKind(run, 'crash').length > 0 ||
        eventsOfKind(run, 'stop').some(({ server }) => server !== first.server);
      const handover = eventsOfKind(run, 'lease').find(
        ({ what, server }) => what === 'handing back' && server === first.server,
      );
      if (next === undefined || handover === undefined || hasInjectedFault) return false;
      return next.at - handover.at < 5_000;
    },
  },
];
