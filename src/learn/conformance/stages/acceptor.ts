/** The stages that test the acceptor and its disk. */
import type { ProposalId } from '../../../composable-paxos.ts';
import type { Peers } from '../peers.ts';
import { sent } from '../transcript.ts';
import { FIG, PEAR, PLUM } from './links.ts';

export async function promiseAndAccept(peers: Peers): Promise<void> {
  await peers.getPromise('A');
  await peers.getVote('A', PLUM);
}

export async function refuseLowerIds(peers: Peers): Promise<void> {
  await sendLowerIds(peers, await peers.getPromise('B'));
}

export async function treatVoteAsPromise(peers: Peers): Promise<void> {
  await peers.getPromise('A');
  const { id } = await peers.getVote('B', PLUM, { skipsPrepare: true });
  await sendLowerIds(peers, id);
}

export async function reportVote(peers: Peers): Promise<void> {
  await peers.getPromise('A');
  await peers.getVote('A', PLUM);
  // Twice, because the first promise may erase the vote or change its id.
  await peers.getPromise('B');
  await peers.getPromise('A');
  await peers.getVote('B', PEAR);
  await peers.getPromise('A');
}

export async function surviveKill(peers: Peers): Promise<void> {
  const promisedId = await peers.getPromise('B');
  await peers.session.restart();
  await sendLowerIds(peers, promisedId);

  const vote = await peers.getVote('B', PLUM, { skipsPrepare: true });
  await peers.session.restart();
  await sendLowerIds(peers, vote.id);
}

/** A server whose save fails may exit or stay silent. But if it answers, it must remember. */
export async function saveBeforeAnswering(peers: Peers): Promise<void> {
  const { session } = peers;
  await peers.getPromise('A');
  for (const answer of ['promise', 'accepted'] as const) {
    const id = peers.nextId('B');
    session.breakDisk();
    await session.allow({
      description: `no ${answer} that is not saved`,
      rule: 'save',
      ask: () => (answer === 'promise' ? peers.prepare(id) : peers.accept({ id, link: PLUM })),
      find: (recent) => sent(recent, answer).at(0),
    });
    await session.restart();
    await sendLowerIds(peers, id);
  }
}

/** Sends questions just below an id of B: with a lower number, and with only a lower name. */
function sendLowerIds(peers: Peers, { number }: ProposalId): Promise<void> {
  return peers.provoke(() => {
    peers.prepare({ number: number - 1, uid: 'A' });
    peers.accept({ id: { number: number - 1, uid: 'A' }, link: FIG });
    peers.prepare({ number, uid: 'A' });
    peers.accept({ id: { number, uid: 'A' }, link: FIG });
  });
}
