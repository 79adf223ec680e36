/** The stages for the proposer and its queue of values. */
import type { Link } from '../../../chain.ts';
import { compareProposalIds, type ProposalId, type Uid } from '../../../composable-paxos.ts';
import type { PrepareOrAccept } from '../../../messages.ts';
import type { Peers, Proposal } from '../peers.ts';
import { inInstance, receivedByServer, sentByServer, TESTED_UID } from '../transcript.ts';
import { linkId, PEAR_LINK, PLUM_LINK } from './links.ts';

/**
 * After instance 1, peer A stays silent. A quorum therefore needs the server's own promise and its
 * own vote. The server must also tell B of that vote, or B cannot learn the result.
 */
export async function proposeValue(peers: Peers): Promise<void> {
  const { session } = peers;
  // In a new instance, the server has no rival's round to wait for.
  await peers.makeChosen({ id: await peers.prepareUntilPromised('A'), link: PLUM_LINK });
  peers.autoReplyAs('B');
  peers.sendClientValue('kiwi');
  await session.expect({
    description: "a prepare, to propose the client's value",
    rule: 'retry',
    isImmediate: true,
    bystander: 'A',
    find: (recent) => sentByServer(recent, 'prepare').at(0),
  });
  await peers.expectAccept();
  await session.expect({
    description: `an "accepted" from ${TESTED_UID} to B, since an "accept" is not a vote`,
    rule: 'roles',
    bystander: 'A',
    // A `catchup` for the next instance also tells B the result.
    find: () => {
      return [
        ...sentByServer(inInstance(session.transcript, peers.instanceNumber), 'accepted'),
        ...sentByServer(inInstance(session.transcript, peers.instanceNumber + 1), 'catchup'),
      ].find(({ peer }) => peer === 'B');
    },
  });
  await peers.expectChosen('kiwi');
}

/** The first prepare is lost, the second one is refused, and the first accept is lost. */
export async function retry(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('A');
  peers.sendClientValue('kiwi');
  const lostPrepare = await peers.expectPrepare('B');
  // An id above the server's next one, so that its second prepare is refused.
  const promisedId = { number: lostPrepare.proposalId.number + 2, uid: 'A' };
  let isAcceptLost = false;
  peers.onRequest = (peer, request) => {
    if (peer !== 'B' || refuseBelow(peers, promisedId, peer, request)) return;
    if (request.type === 'accept' && !isAcceptLost) isAcceptLost = true;
    else peers.replyAsAcceptor(peer, request);
  };
  await peers.expectChosen('kiwi');
}

/** In a cluster of five, the server must wait for three promises, and then for three votes. */
export async function countPromises(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('E');
  peers.sendClientValue('kiwi');
  const firstPrepare = await peers.expectPrepare('A');
  peers.sendPromise('A', firstPrepare);
  peers.sendPromise('A', firstPrepare); // a duplicate, which must not count
  const promisedId = await peers.prepareUntilPromised('E');

  // In the next round only B promises. The promises of A and D belong to the first round.
  let hasPromised = false;
  peers.onRequest = (peer, request) => {
    if (refuseBelow(peers, promisedId, peer, request) || peer !== 'B') return;
    peers.sendPromise('D', firstPrepare);
    peers.sendPromise('B', request);
    hasPromised = true;
  };
  await peers.session.expect({
    description: 'a new prepare to B with a higher id, since E has preempted the first round',
    rule: 'retry',
    find: () => hasPromised || undefined,
  });

  // Now B and D promise, but only B accepts.
  const lastId = await peers.prepareUntilPromised('E');
  peers.onRequest = (peer, request) => {
    if (refuseBelow(peers, lastId, peer, request)) return;
    if (peer === 'B' || (peer === 'D' && request.type === 'prepare')) {
      peers.replyAsAcceptor(peer, request);
    }
  };
  await peers.expectAccept();
  // The proposal has only two votes, so the server must not report it as chosen.
  await peers.sendAndWaitUntilRead(() => peers.requestServerChain('B'));
}

/**
 * The server must propose the reported link with the highest id. In each instance, A promises first
 * and B second, and each may report an earlier vote. D and E do not reply.
 */
export async function adoptHighest(peers: Peers): Promise<void> {
  let counter = 0;
  const newLink = (update: string): Link => {
    counter += 1;
    return { update, id: linkId('D', counter) };
  };
  const vote = (number: number, uid: Uid, update: string): Proposal => {
    return { id: { number, uid }, link: newLink(update) };
  };
  await finishInstance(peers, vote(2, 'D', 'plum'), vote(3, 'B', 'pear'));
  await finishInstance(peers, vote(3, 'D', 'fig'), vote(3, 'B', 'date'));
  await finishInstance(peers, vote(2, 'D', 'lime'), null);
  // The server's own vote is the highest.
  await peers.proposeUntilAccepted('E', newLink('quince'));
  await finishInstance(peers, null, vote(2, 'D', 'peach'));
}

/**
 * Makes the server propose in the open instance, with promises from A and B that report these
 * votes, and then gets its proposal chosen.
 */
async function finishInstance(
  peers: Peers,
  voteOfA: Proposal | null,
  voteOfB: Proposal | null,
): Promise<void> {
  promiseInOrder(peers, await peers.prepareUntilPromised('E'), voteOfA, voteOfB);
  peers.sendClientValue(`kiwi ${peers.instanceNumber}`);
  await peers.makeChosen(await peers.expectAccept());
}

/**
 * Makes A and then B answer a prepare with these votes, in whichever order the prepare reaches
 * them. They refuse a prepare below `promisedId`.
 */
function promiseInOrder(
  peers: Peers,
  promisedId: ProposalId,
  voteOfA: Proposal | null,
  voteOfB: Proposal | null,
): void {
  const { instanceNumber, session } = peers;
  peers.onRequest = (peer, request) => {
    if (request.type !== 'prepare' || request.instanceNumber !== instanceNumber) return;
    if (refuseBelow(peers, promisedId, peer, request)) return;
    const recipients = sentByServer(inInstance(session.transcript, instanceNumber), 'prepare')
      .filter(({ message }) => compareProposalIds(message.proposalId, request.proposalId) === 0)
      .map((entry) => entry.peer);
    const haveBothBeenAsked = recipients.includes('A') && recipients.includes('B');
    if (!['A', 'B'].includes(peer) || !haveBothBeenAsked) return;
    peers.sendPromise('A', request, voteOfA);
    peers.sendPromise('B', request, voteOfB);
  };
}

/** The server must never propose two links under one id, not even after a restart. */
export async function useIdOnce(peers: Peers): Promise<void> {
  // A late promise reports a vote, after the server may have proposed its own link.
  const promisedId = await peers.prepareUntilPromised('B');
  promiseInOrder(peers, promisedId, null, { id: promisedId, link: PEAR_LINK });
  peers.sendClientValue('kiwi');
  const proposal = await peers.expectAccept();
  peers.onRequest = () => {};
  await peers.prepareUntilPromised('A');
  await peers.makeChosen(proposal);

  // The server crashes after its accept, which is lost. No peer uses an id in this instance, so
  // only the server's disk can tell it which ids it has already used.
  peers.onRequest = (peer, request) => {
    if (request.type === 'prepare') peers.replyAsAcceptor(peer, request);
  };
  peers.sendClientValue('lime');
  await peers.expectAccept();
  await peers.session.restart();
  await peers.expectInstance(2);
  peers.autoReplyAs('B');
  peers.sendClientValue('date');
  await peers.expectChosen('date');
}

/** The server must get each value of its queue chosen exactly once, even if it is preempted. */
export async function chooseEachValueOnce(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('A');
  peers.sendClientValue('kiwi');
  peers.sendClientValue('lime');
  // Peer A preempts the server's round, gets the server's vote, and dies. Only then does B's
  // promise arrive.
  const preemptedPrepare = await peers.expectPrepare('B');
  await peers.proposeUntilAccepted('A', PLUM_LINK);
  peers.replyAsAcceptor('B', preemptedPrepare);
  peers.autoReplyAs('B');
  await peers.expectChosen('kiwi');
  await peers.expectChosen('lime');
  // B answers the next prepare with a duplicate of its last promise. The server must not count it:
  // it belongs to a decided instance, although its proposal id may match the new prepare's.
  const duplicate = receivedByServer(peers.session.transcript, 'promise').at(-1);
  peers.onRequest = (peer) => {
    if (peer !== 'B') return;
    if (duplicate !== undefined) peers.session.send('B', duplicate.message);
    peers.autoReplyAs('B');
  };
  // A server that still has one of the values in its queue would propose it before this one.
  peers.sendClientValue('date');
  await peers.expectChosen('date');
}

/** Sends a nack if the request's id is below `promisedId`. Returns whether it has done so. */
function refuseBelow(
  peers: Peers,
  promisedId: ProposalId,
  peer: Uid,
  request: PrepareOrAccept,
): boolean {
  const isBelow = compareProposalIds(request.proposalId, promisedId) < 0;
  if (isBelow) peers.sendNack(peer, request, promisedId);
  return isBelow;
}
