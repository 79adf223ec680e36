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
import { CLIENT, sentByServer } from '../transcript.ts';
import { clientId, FIG_LINK, PEAR_LINK, PLUM_LINK } from './links.ts';

export async function helpLaggingPeer(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('A');
  await peers.makeChosen({ id: peers.nextId('A'), link: PLUM_LINK });
  const questions = {
    prepare: () => peers.sendPrepare(peers.nextId('A'), 1),
    accept: () => peers.sendAccept({ id: peers.nextId('A'), link: PLUM_LINK }, 1),
  };
  for (const [type, ask] of Object.entries(questions)) {
    await peers.session.expect({
      description: `a catchup to A, in answer to its ${type} for a closed instance`,
      rule: 'catch-up',
      sendRequest: ask,
      find: (recent) => sentByServer(recent, 'catchup').find(({ peer }) => peer === 'A'),
    });
    await peers.prepareUntilPromised('B');
  }
}

export async function catchUpWhenBehind(peers: Peers): Promise<void> {
  const older = applyLink(EMPTY_CHAIN, PLUM_LINK, 2);
  await peers.prepareUntilPromised('A');
  await peers.proposeUntilAccepted('A', PLUM_LINK);
  // Votes of a later instance say nothing about the open one.
  await peers.sendAndWaitUntilRead(() => {
    const proposal = { id: peers.nextId('B'), link: PEAR_LINK };
    peers.sendAccepted('A', proposal, 6);
    peers.sendAccepted('B', proposal, 6);
    peers.sendSyncRequest('B', 'behind');
  });
  peers.moveToInstance(7, applyLink(older, PEAR_LINK, 6));
  let attempts = 0;
  await expectSyncRequest(peers, 'prepare', () => {
    attempts += 1;
    peers.sendPrepare(peers.nextId('A'));
    // Real peers also poll. A server that waits for their poll is slow, but correct.
    if (attempts > 2) peers.sendSyncRequest('A', 'current');
  });
  await peers.expectInstance(7);
  const proposal = await peers.proposeUntilAccepted('A', FIG_LINK);
  // Late catch-ups must not erase that vote.
  await peers.sendAndWaitUntilRead(() => {
    peers.sendCatchUp('B', 3, older);
    peers.sendCatchUp('B');
  });
  await peers.makeChosen(proposal);
}

/** A catch-up tells the server that its value is chosen. The client table is almost full. */
export async function continueAfterCatchUp(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('A');
  peers.onRequest = (peer, question) => {
    if (question.type === 'prepare' && question.instanceNumber === 1)
      peers.replyAsAcceptor(peer, question);
  };
  peers.sendClientValue('kiwi');
  const { link } = await peers.expectAccept();
  peers.moveToInstance(300, withManyClients(applyLink(EMPTY_CHAIN, link, 1)));
  await expectSyncRequest(peers, 'sync_request', () => peers.sendSyncRequest('A', 'current'));
  await peers.expectInstance(300);

  const links: readonly Link[] = [
    // This client may be one that the chain has forgotten, so its request takes no effect.
    { update: 'plum', id: 'A-0000000a-101', request: `${clientId(501)}-100-1` },
    // These are younger than all that is forgotten. The second one evicts the oldest client.
    { update: 'date', id: 'B-0000000b-1', request: `${clientId(502)}-101-1` },
    { update: 'pear 🍐', id: 'B-0000000b-2', request: `${clientId(503)}-101-1` },
  ];
  for (const link of links) await peers.makeChosen({ id: peers.nextId('A'), link });
  peers.autoReplyAs('B');
  peers.sendClientValue('lime 🍋');
  await peers.expectChosen('lime 🍋');
  // This makes the server send the digest of its chain, if it computes digests.
  await peers.sendAndWaitUntilRead(() => peers.sendPrepare(peers.nextId('B'), 400));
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
    sendRequest: ask,
    find: (recent) => sentByServer(recent, 'sync_request').at(0),
  });
}

export async function ignoreStrayDatagrams(peers: Peers): Promise<void> {
  const { session } = peers;
  const requestId = `${clientId(1)}-1-1`;
  await peers.prepareUntilPromised('A');
  session.sendBytes(
    'B',
    Uint8Array.of(CONTROL_BYTES.storageQuery),
    'the byte 4, which is not JSON',
  );
  await peers.sendAndWaitUntilRead(() => {
    session.sendBytes(
      'A',
      Uint8Array.of(2, 0, 0, 0, 0, 0, 0, 0, 0),
      'the byte 2 and eight zeros, which are not JSON',
    );
    session.send(CLIENT, { type: 'reach', requestId });
    session.send('B', { type: 'rejoin_request', instanceNumber: 1, question: PEAR_LINK.id });
    session.send(CLIENT, { type: 'catchup', instanceNumber: 50, ...EMPTY_CHAIN });
    peers.sendSyncRequest('B', 'behind');
  });
  // The longest value: two bytes for each letter, and two for the quotes.
  const longest = 'é'.repeat(MAX_VALUE_BYTES / 2 - 1);
  peers.autoReplyAs('B');
  peers.sendClientValue(longest);
  await peers.expectChosen(longest);
}

/** Peers reject a link with an invalid value, so a server that queues one is stuck for good. */
export async function rejectInvalidValues(peers: Peers): Promise<void> {
  const invalidValues = {
    'a number': 42,
    'a lone surrogate': '\ud800',
    'one byte too many': 'x'.repeat(MAX_VALUE_BYTES - 1),
  };
  await peers.prepareUntilPromised('A');
  peers.autoReplyAs('B');
  for (const [description, value] of Object.entries(invalidValues)) {
    const datagram = new TextEncoder().encode(JSON.stringify({ type: 'propose', value }));
    peers.session.sendBytes(CLIENT, datagram, `a propose with ${description}`);
  }
  peers.sendClientValue('kiwi');
  await peers.expectChosen('kiwi');
}
