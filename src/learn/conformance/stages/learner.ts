/**
 * The stages that test the learner and the chain. A server shows what it has learned only in a
 * catchup, so these stages keep sending it sync requests from the first instance.
 */
import type { Link } from '../../../chain.ts';
import type { Peers } from '../peers.ts';
import { clientId, FIG_LINK, PEAR_LINK, PLUM_LINK } from './links.ts';

export async function countVotes(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('A');
  const { number } = peers.nextId('A');
  // Three votes for one link, but no quorum: one is a duplicate, and one has another id.
  const first = { id: { number, uid: 'A' }, link: PLUM_LINK };
  await peers.sendAndWaitUntilRead(() => {
    peers.sendAccepted('A', first);
    peers.sendAccepted('A', first);
    peers.sendAccepted('B', { id: { number, uid: 'B' }, link: PLUM_LINK });
    peers.sendSyncRequest('B', 'behind');
  });
  // Only the server itself accepts this proposal: an accept is not its sender's vote.
  await peers.proposeUntilAccepted('A', PLUM_LINK);
  await peers.sendAndWaitUntilRead(() => peers.sendSyncRequest('B', 'behind'));
  // Another link is chosen without the server's vote.
  await peers.makeChosen({ id: peers.nextId('B'), link: PEAR_LINK });
}

export async function openNextInstance(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('A');
  const first = await peers.proposeUntilAccepted('A', PLUM_LINK);
  await peers.makeChosen(first);
  await peers.sendAndWaitUntilRead(() => {
    peers.sendPrepare(peers.nextId('B'), 1);
    peers.sendAccepted('A', first, 1);
    peers.sendAccepted('B', first, 1);
    // An id may appear again in the next instance. The votes of the last one must not count.
    peers.sendAccepted('A', { id: first.id, link: FIG_LINK });
    peers.sendSyncRequest('B', 'behind');
  });
  const second = await peers.proposeUntilAccepted('B', FIG_LINK);
  await peers.session.restart();
  await peers.prepareUntilPromised('A');
  await peers.makeChosen(second);
  // A's vote overtakes its accept, so the server's own vote may close the instance. That vote must
  // not end up in the next one.
  const third = { id: await peers.prepareUntilPromised('A'), link: PEAR_LINK };
  peers.sendAccepted('A', third);
  peers.sendAccept(third);
  await peers.makeChosen(third);
  await peers.prepareUntilPromised('B');
}

export async function applyLinks(peers: Peers): Promise<void> {
  const request = (client: number, number: number) => `${clientId(client)}-1-${number}`;
  const links: readonly Link[] = [
    { read: null, id: 'B-0000000b-1' },
    { update: 'plum', id: 'A-0000000a-1', request: request(1, 9) },
    { update: 'pear', id: 'B-0000000b-2', request: request(2, 1) },
    // The same request through another server, and an older one: neither takes effect.
    { update: 'plum', id: 'B-0000000b-3', request: request(1, 9) },
    { update: 'date', id: 'A-0000000a-2', request: request(1, 8) },
    { update: 'fig', id: 'A-0000000a-3', request: request(1, 10) },
    { read: null, id: 'A-0000000a-4' },
    { update: '', id: 'B-0000000b-4' },
  ];
  await peers.prepareUntilPromised('A');
  for (const link of links) await peers.makeChosen({ id: peers.nextId('A'), link });
}
