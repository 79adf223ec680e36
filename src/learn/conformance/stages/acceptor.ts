/** The stages for the acceptor and its disk. */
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

/** Tests that the server refuses ids below one that it has accepted but never promised. */
export async function treatVoteAsPromise(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('A');
  const { id } = await peers.proposeUntilAccepted('B', PLUM_LINK, { skipsPrepare: true });
  await sendLowerIds(peers, id);
}

/** Tests that each promise reports the server's latest vote. */
export async function reportVote(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('A');
  await peers.proposeUntilAccepted('A', PLUM_LINK);
  // Prepare twice: a buggy server may erase its vote, or change the vote's id, when it first
  // promises.
  await peers.prepareUntilPromised('B');
  await peers.prepareUntilPromised('A');
  await peers.proposeUntilAccepted('B', PEAR_LINK);
  await peers.prepareUntilPromised('A');
}

/** Tests that promises and votes survive a restart of the server's process. */
export async function surviveKill(peers: Peers): Promise<void> {
  const promisedId = await peers.prepareUntilPromised('B');
  await peers.session.restart();
  await sendLowerIds(peers, promisedId);

  const vote = await peers.proposeUntilAccepted('B', PLUM_LINK, { skipsPrepare: true });
  await peers.session.restart();
  await sendLowerIds(peers, vote.id);
}

/**
 * Breaks the server's disk. The server may then exit or stay silent. But if it promises or accepts,
 * it must still refuse lower ids after a restart.
 */
export async function saveBeforeAnswering(peers: Peers): Promise<void> {
  const { session } = peers;
  for (const replyType of ['promise', 'accepted'] as const) {
    const previousId = await peers.prepareUntilPromised('B');
    const id = peers.nextId('B');
    session.breakDisk();
    await session.waitBriefly({
      description: `no reply, or a "${replyType}" reply that is sent only after a successful save`,
      rule: 'save',
      sendRequest: () =>
        replyType === 'promise' ? peers.sendPrepare(id) : peers.sendAccept({ id, link: PLUM_LINK }),
      find: (recent) => sentByServer(recent, replyType).at(0),
    });
    await session.restart();
    // A server that answers first may have died while it saved its previous promise, and never have
    // read the request. Then it has lost that promise.
    await sendLowerIds(peers, previousId, id);
  }
}

/**
 * Sends prepares and accepts that the server must refuse, because their ids are just below
 * these ids of B. For 5.B, it sends 4.A and then 5.A.
 */
function sendLowerIds(peers: Peers, ...ids: readonly ProposalId[]): Promise<void> {
  return peers.sendAndWaitUntilRead(() => {
    for (const number of ids.flatMap((id) => [id.number - 1, id.number])) {
      peers.sendPrepare({ number, uid: 'A' });
      peers.sendAccept({ id: { number, uid: 'A' }, link: FIG_LINK });
    }
  });
}
