/** The stages that test catching up, and what else a real cluster sends. */
import {
  applyLink,
  type ChainState,
  EMPTY_CHAIN,
  type Link,
  MAX_REMEMBERED_CLIENTS,
} from '../../../chain.ts';
import { MAX_VALUE_BYTES } from '../../../wire/fields.ts';
import type { Peers } from '../peers.ts';
import { CONTROL_BYTES } from '../session.ts';
import { CLIENT, sent } from '../transcript.ts';
import { clientId, FIG, PEAR, PLUM } from './links.ts';

export async function helpLaggard(peers: Peers): Promise<void> {
  await peers.getPromise('A');
  await peers.choose({ id: peers.nextId('A'), link: PLUM });
  const questions = {
    prepare: () => peers.prepare(peers.nextId('A'), 1),
    accept: () => peers.accept({ id: peers.nextId('A'), link: PLUM }, 1),
  };
  for (const [type, ask] of Object.entries(questions)) {
    await peers.session.expect({
      description: `a catchup to A, in answer to its ${type} for a closed instance`,
      rule: 'catch-up',
      ask,
      find: (recent) => sent(recent, 'catchup').find(({ peer }) => peer === 'A'),
    });
    await peers.getPromise('B');
  }
}

export async function jumpForward(peers: Peers): Promise<void> {
  const older = applyLink(EMPTY_CHAIN, PLUM, 2);
  await peers.getPromise('A');
  await peers.getVote('A', PLUM);
  // Votes of a later instance say nothing about the open one.
  await peers.provoke(() => {
    const proposal = { id: peers.nextId('B'), link: PEAR };
    peers.accepted('A', proposal, 6);
    peers.accepted('B', proposal, 6);
    peers.sync('B', 'behind');
  });
  peers.advance(7, applyLink(older, PEAR, 6));
  let attempts = 0;
  await expectSyncRequest(peers, 'prepare', () => {
    attempts += 1;
    peers.prepare(peers.nextId('A'));
    // Real peers also poll. A server that waits for their poll is slow, but correct.
    if (attempts > 2) peers.sync('A', 'current');
  });
  await peers.expectInstance(7);
  const proposal = await peers.getVote('A', FIG);
  // Late catch-ups must not erase that vote.
  await peers.provoke(() => {
    peers.catchUp('B', 3, older);
    peers.catchUp('B');
  });
  await peers.choose(proposal);
}

/** A catch-up tells the server that its value is chosen. The client table is almost full. */
export async function continueChain(peers: Peers): Promise<void> {
  await peers.getPromise('A');
  peers.onQuestion = (peer, question) => {
    if (question.type === 'prepare' && question.instanceNumber === 1) peers.answer(peer, question);
  };
  peers.propose('kiwi');
  const { link } = await peers.expectAccept();
  peers.advance(300, withManyClients(applyLink(EMPTY_CHAIN, link, 1)));
  await expectSyncRequest(peers, 'sync_request', () => peers.sync('A', 'current'));
  await peers.expectInstance(300);

  const links: readonly Link[] = [
    // This client may be one that the chain has forgotten, so its request takes no effect.
    { update: 'plum', id: 'A-0000000a-101', request: `${clientId(501)}-100-1` },
    // These are younger than all that is forgotten. The second one evicts the oldest client.
    { update: 'date', id: 'B-0000000b-1', request: `${clientId(502)}-101-1` },
    { update: 'pear 🍐', id: 'B-0000000b-2', request: `${clientId(503)}-101-1` },
  ];
  for (const link of links) await peers.choose({ id: peers.nextId('A'), link });
  peers.answerAs('B');
  peers.propose('lime 🍋');
  await peers.expectChosen('lime 🍋');
  // This makes the server send the digest of its chain, if it computes digests.
  await peers.provoke(() => peers.prepare(peers.nextId('B'), 400));
}

function withManyClients(chain: ChainState): ChainState {
  const requests = Array.from({ length: MAX_REMEMBERED_CLIENTS - 1 }, (_, index) => {
    return { client: clientId(index + 1), number: 1, instanceNumber: 150 + index };
  });
  const latestUpdateIds = { ...chain.latestUpdateIds, A: 'A-0000000a-100' };
  return { ...chain, currentValue: 'fig', latestUpdateIds, requests, forgottenUpTo: 100 };
}

async function expectSyncRequest(peers: Peers, cause: string, ask: () => void): Promise<void> {
  await peers.session.expect({
    description: `a sync_request, since the ${cause} of A shows that A is ahead`,
    rule: 'catch-up',
    ask,
    find: (recent) => sent(recent, 'sync_request').at(0),
  });
}

export async function ignoreStrayDatagrams(peers: Peers): Promise<void> {
  const { session } = peers;
  const requestId = `${clientId(1)}-1-1`;
  await peers.getPromise('A');
  session.sendBytes(
    'B',
    Uint8Array.of(CONTROL_BYTES.storageQuery),
    'the byte 4, which is not JSON',
  );
  await peers.provoke(() => {
    session.sendBytes(
      'A',
      Uint8Array.of(2, 0, 0, 0, 0, 0, 0, 0, 0),
      'the byte 2 and eight zeros, which are not JSON',
    );
    session.send(CLIENT, { type: 'reach', requestId });
    session.send('B', { type: 'rejoin_request', instanceNumber: 1, question: PEAR.id });
    session.send(CLIENT, { type: 'catchup', instanceNumber: 50, ...EMPTY_CHAIN });
    peers.sync('B', 'behind');
  });
  // The longest value: two bytes for each letter, and two for the quotes.
  const longest = 'é'.repeat(MAX_VALUE_BYTES / 2 - 1);
  peers.answerAs('B');
  peers.propose(longest);
  await peers.expectChosen(longest);
}

/** Peers reject a link with an invalid value, so a server that queues one is stuck for good. */
export async function rejectInvalidValues(peers: Peers): Promise<void> {
  const invalidValues = {
    'a number': 42,
    'a lone surrogate': '\ud800',
    'one byte too many': 'x'.repeat(MAX_VALUE_BYTES - 1),
  };
  await peers.getPromise('A');
  peers.answerAs('B');
  for (const [description, value] of Object.entries(invalidValues)) {
    const datagram = new TextEncoder().encode(JSON.stringify({ type: 'propose', value }));
    peers.session.sendBytes(CLIENT, datagram, `a propose with ${description}`);
  }
  peers.propose('kiwi');
  await peers.expectChosen('kiwi');
}
