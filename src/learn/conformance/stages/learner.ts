/**
 * The stages for the learner and the chain. A server shows what it has learned only in a `catchup`
 * message, so these stages repeatedly request its chain.
 */
import type { Link } from '../../../chain.ts';
import type { Peers } from '../peers.ts';
import { FIG_LINK, linkId, PEAR_LINK, PLUM_LINK, requestId } from './links.ts';

const FIRST_INSTANCE = 1;

/** The server must learn a value only once a quorum has accepted it under one proposal id. */
export async function countVotes(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('A');
  const { number } = peers.nextId('A');
  // Three votes for one link, but no quorum: one is a duplicate, and one has another proposal id.
  const proposal = { id: { number, uid: 'A' }, link: PLUM_LINK };
  await peers.sendAndWaitUntilRead(() => {
    peers.sendAccepted('A', proposal);
    peers.sendAccepted('A', proposal);
    peers.sendAccepted('B', { id: { number, uid: 'B' }, link: PLUM_LINK });
    peers.requestServerChain('B');
  });
  // Only the server itself accepts this proposal. An `accept` message does not count as a vote by
  // its sender.
  await peers.proposeUntilAccepted('A', PLUM_LINK);
  await peers.sendAndWaitUntilRead(() => peers.requestServerChain('B'));
  // Another link is chosen without the server's vote.
  await peers.makeChosen({ id: peers.nextId('B'), link: PEAR_LINK });
}

/** After a value is chosen, the server must start the next instance with no promises or votes. */
export async function openNextInstance(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('A');
  const first = await peers.proposeUntilAccepted('A', PLUM_LINK);
  await peers.makeChosen(first);
  await peers.sendAndWaitUntilRead(() => {
    // These three messages arrive late: their instance is already decided.
    peers.sendPrepare(peers.nextId('B'), FIRST_INSTANCE);
    peers.sendAccepted('A', first, FIRST_INSTANCE);
    peers.sendAccepted('B', first, FIRST_INSTANCE);
    // A proposal id may recur in the next instance, where its earlier votes must not count.
    peers.sendAccepted('A', { id: first.id, link: FIG_LINK });
    peers.requestServerChain('B');
  });
  const second = await peers.proposeUntilAccepted('B', FIG_LINK);
  await peers.session.restart();
  await peers.prepareUntilPromised('A');
  await peers.makeChosen(second);
  // A's vote arrives before its accept, so the server's own vote may complete the quorum. That vote
  // must not end up in the next instance.
  const third = { id: await peers.prepareUntilPromised('A'), link: PEAR_LINK };
  peers.sendAccepted('A', third);
  peers.sendAccept(third);
  await peers.makeChosen(third);
  await peers.prepareUntilPromised('B');
}

/** The server must apply reads and client requests to its chain, and skip repeated requests. */
export async function applyLinks(peers: Peers): Promise<void> {
  const request = (client: number, counter: number) =>
    requestId({ client, since: FIRST_INSTANCE, counter });
  const links: readonly Link[] = [
    { read: null, id: linkId('B', 1) }, // a read, which leaves the value unchanged
    { update: 'plum', id: linkId('A', 1), request: request(1, 9) },
    { update: 'pear', id: linkId('B', 2), request: request(2, 1) },
    // The same request through another server, and an older one: neither takes effect.
    { update: 'plum', id: linkId('B', 3), request: request(1, 9) },
    { update: 'date', id: linkId('A', 2), request: request(1, 8) },
    { update: 'fig', id: linkId('A', 3), request: request(1, 10) },
    { read: null, id: linkId('A', 4) },
    { update: '', id: linkId('B', 4) },
  ];
  await peers.prepareUntilPromised('A');
  for (const link of links) await peers.makeChosen({ id: peers.nextId('A'), link });
}
