/**
 * The stages that test the learner and the chain. A server shows what it has learned only in a
 * catchup, so these stages keep sending it sync requests from the first instance.
 */
import type { Link } from '../../../chain.ts';
import type { Peers } from '../peers.ts';
import { clientId, FIG, PEAR, PLUM } from './links.ts';

export async function countVotes(peers: Peers): Promise<void> {
  await peers.getPromise('A');
  const { number } = peers.nextId('A');
  // Three votes for one link, but no quorum: one is a duplicate, and one has another id.
  const first = { id: { number, uid: 'A' }, link: PLUM };
  await peers.provoke(() => {
    peers.accepted('A', first);
    peers.accepted('A', first);
    peers.accepted('B', { id: { number, uid: 'B' }, link: PLUM });
    peers.sync('B', 'behind');
  });
  // Only the server itself accepts this proposal: an accept is not its sender's vote.
  await peers.getVote('A', PLUM);
  await peers.provoke(() => peers.sync('B', 'behind'));
  // Another link is chosen without the server's vote.
  await peers.choose({ id: peers.nextId('B'), link: PEAR });
}

export async function openNextInstance(peers: Peers): Promise<void> {
  await peers.getPromise('A');
  const first = await peers.getVote('A', PLUM);
  await peers.choose(first);
  await peers.provoke(() => {
    peers.prepare(peers.nextId('B'), 1);
    peers.accepted('A', first, 1);
    peers.accepted('B', first, 1);
    // An id may appear again in the next instance. The votes of the last one must not count.
    peers.accepted('A', { id: first.id, link: FIG });
    peers.sync('B', 'behind');
  });
  const second = await peers.getVote('B', FIG);
  await peers.session.restart();
  await peers.getPromise('A');
  await peers.choose(second);
  // A's vote overtakes its accept, so the server's own vote may close the instance. That vote must
  // not end up in the next one.
  const third = { id: await peers.getPromise('A'), link: PEAR };
  peers.accepted('A', third);
  peers.accept(third);
  await peers.choose(third);
  await peers.getPromise('B');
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
  await peers.getPromise('A');
  for (const link of links) await peers.choose({ id: peers.nextId('A'), link });
}
