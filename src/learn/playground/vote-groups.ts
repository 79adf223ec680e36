/**
 * Groups the servers that have promised or accepted the same proposal, so that the stage can show
 * quorums. Only the last two groups of the latest instance are kept: a server in their overlap
 * knows about both proposals.
 *
 * The stage is the picture of the cluster. A turn is a server's handling of one message or timer.
 */

import type { TraceEvent } from '../../beyond/trace/events.ts';
import { askerOf } from '../../chain.ts';
import { compareProposalIds, type ProposalId, quorumOf, type Uid } from '../../composable-paxos.ts';
import { formatId } from '../../trace/event-text.ts';
import { formatShortValue, withCurlyQuotes } from './labels.ts';
import type { VoteGroup } from './scene.ts';

/** More groups would be hard to tell apart on the stage. */
const MAX_GROUPS = 2;

/** One server's promise or acceptance. */
interface Answer extends Pick<VoteGroup, 'kind' | 'owner' | 'label'> {
  readonly instanceNumber: number;
  readonly uid: Uid;
  /** Null in a leaderless cluster, where several instances run at the same time. */
  readonly id: ProposalId | null;
}

/** A group that is still being collected, with the id of its latest answer. */
type PendingGroup = Omit<VoteGroup, 'isQuorum'> & Pick<Answer, 'id'>;

/** Returns the groups to draw. `uids` are all servers of the cluster. */
export function findVoteGroups(
  events: readonly TraceEvent[],
  uids: readonly Uid[],
): readonly VoteGroup[] {
  const groups = new Map<string, PendingGroup>();
  const answers = latestAnswers(events);
  let latest: ProposalId | null = null; // the highest id under which a value was accepted
  for (const { kind, owner, label, uid, id } of answers) {
    // Ignore a late promise: its round has already moved on to the second phase.
    if (kind === 'promised' && compareProposalIds(id, latest) <= 0) continue;
    if (kind === 'accepted' && id !== null) {
      if (compareProposalIds(id, latest) > 0) latest = id;
      for (const [name, group] of groups) {
        const isSuperseded = compareProposalIds(group.id, id) <= 0;
        if (group.kind === 'promised' && isSuperseded) groups.delete(name);
      }
    }
    const others = groups.get(label)?.uids.filter((other) => other !== uid) ?? [];
    const members = [...others, uid];
    groups.delete(label); // re-insert, so that the most recent group comes last
    groups.set(label, { kind, owner, label, uids: members, id });
  }
  const ordered = [...groups.values()];
  const isAccepted = ({ kind }: PendingGroup) => kind === 'accepted';
  const promiseGroups = ordered.filter((group) => !isAccepted(group));
  // If any server has accepted, show only the latest group of promises next to the acceptances.
  // Otherwise compare the last two groups of promises.
  const shownPromiseGroups = ordered.some(isAccepted) ? promiseGroups.slice(-1) : promiseGroups;
  const shown = [...ordered.filter(isAccepted), ...shownPromiseGroups].slice(-MAX_GROUPS);
  return shown.map((group) => ({
    ...group,
    isQuorum: largestAgreement(answers, group.label) >= quorumOf(uids.length),
  }));
}

/**
 * Returns the largest number of servers that gave this answer under one proposal id. Acceptances of
 * the same value under different ids do not add up to a quorum.
 */
function largestAgreement(answers: readonly Answer[], label: string): number {
  const serversById = new Map<string, Set<Uid>>();
  for (const { id, uid } of answers.filter((answer) => answer.label === label)) {
    const key = id === null ? '' : formatId(id);
    serversById.set(key, (serversById.get(key) ?? new Set<Uid>()).add(uid));
  }
  return Math.max(...[...serversById.values()].map(({ size }) => size));
}

/**
 * Returns the promises and acceptances of the latest active instance. Answers given in the turn of
 * the last `chosen` event do not make an instance the latest, so a chosen instance stays visible
 * until something else happens. In a leaderless cluster, returns all answers to pre-accepts (`seen`
 * events) instead.
 */
function latestAnswers(events: readonly TraceEvent[]): readonly Answer[] {
  const chosen = events.findLast(({ event }) => event === 'chosen');
  const isInChosenTurn = ({ server, turn }: TraceEvent) =>
    server === chosen?.server && turn === chosen.turn;
  const latest = events.findLast((event) => toAnswer(event) !== null && !isInChosenTurn(event));
  const number = latest === undefined ? null : toAnswer(latest)?.instanceNumber;
  const answers = events.flatMap((event) => toAnswer(event) ?? []);
  const leaderless = answers.filter(({ id }) => id === null);
  return leaderless.length > 0
    ? leaderless
    : answers.filter(({ instanceNumber }) => instanceNumber === number);
}

function toAnswer(event: TraceEvent): Answer | null {
  const { server: uid } = event;
  if (event.event === 'promise') {
    const { instanceNumber, to: owner, proposalId } = event;
    const label = `promised ${formatId(proposalId)}`;
    return { instanceNumber, kind: 'promised', uid, owner, id: proposalId, label };
  }
  if (event.event === 'accept') {
    const { instanceNumber, proposalId, value } = event;
    // A value has the colour of the server that it was submitted to, whichever server proposes it.
    const owner = askerOf(value);
    const label = withCurlyQuotes(`accepted ${formatShortValue(value)}`);
    return { instanceNumber, kind: 'accepted', uid, owner, id: proposalId, label };
  }
  if (event.event === 'seen') {
    const { instanceNumber, from: owner } = event;
    const label = `seen #${instanceNumber}`;
    return { instanceNumber, kind: 'accepted', uid, owner, id: null, label };
  }
  return null;
}
