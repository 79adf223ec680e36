/** The stages that test the acceptor and its disk. */
import type { ProposalId } from '../../../composable-paxos.ts';
import type { Peers } from '../peers.ts';
import { sentByServer } from '../transcript.ts';
import { FIG_LINK, PEAR_LINK, PLUM_LINK } from './links.ts';

export async function promiseAndAccept(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('A');
  await peers.proposeUntilAccepted('A', PLUM_LINK);
}

export async function refuseLowerIds(peers: Peers): Promise<void> {
  await sendLowerIds(peers, await peers.prepareUntilPromised('B'));
}

export async function treatVoteAsPromise(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('A');
  const { id } = await peers.proposeUntilAccepted('B', PLUM_LINK, { skipsPrepare: true });
  await sendLowerIds(peers, id);
}

export async function reportVote(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('A');
  await peers.proposeUntilAccepted('A', PLUM_LINK);
  // Twice, because the first promise may erase the vote or change its id.
  await peers.prepareUntilPromised('B');
  await peers.prepareUntilPromised('A');
  await peers.proposeUntilAccepted('B', PEAR_LINK);
  await peers.prepareUntilPromised('A');
}

export async function surviveKill(peers: Peers): Promise<void> {
  const promisedId = await peers.prepareUntilPromised('B');
  await peers.session.restart();
  await sendLowerIds(peers, promisedId);

  const vote = await peers.proposeUntilAccepted('B', PLUM_LINK, { skipsPrepare: true });
  await peers.session.restart();
  await sendLowerIds(peers, vote.id);
}

/** A server whose save fails may exit or stay silent. But if it answers, it must remember. */
export async function saveBeforeAnswering(peers: Peers): Promise<void> {
  const { session } = peers;
  await peers.prepareUntilPromised('A');
  for (const answer of ['promise', 'accepted'] as const) {
    const id = peers.nextId('B');
    session.breakDisk();
    await session.waitBriefly({
      description: `no ${answer} that is not saved`,
      rule: 'save',
      sendRequest: () =>
        answer === 'promise' ? peers.sendPrepare(id) : peers.sendAccept({ id, link: PLUM_LINK }),
      find: (recent) => sentByServer(recent, answer).at(0),
    });
    await session.restart();
    await sendLowerIds(peers, id);
  }
}

/** Sends questions just below an id of B: with a lower number, and with only a lower name. */
function sendLowerIds(peers: Peers, { number }: ProposalId): Promise<void> {
  return peers.sendAndWaitUntilRead(() => {
    peers.sendPrepare({ number: number - 1, uid: 'A' });
    peers.sendAccept({ id: { number: number - 1, uid: 'A' }, link: FIG_LINK });
    peers.sendPrepare({ number, uid: 'A' });
    peers.sendAccept({ id: { number, uid: 'A' }, link: FIG_LINK });
  });
}
