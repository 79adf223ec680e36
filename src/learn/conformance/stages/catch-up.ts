/** The stages for catch-up, and for the other datagrams of a real cluster. */
import {
  applyLink,
  type ChainState,
  EMPTY_CHAIN,
  type Link,
  MAX_REMEMBERED_CLIENTS,
} from '../../../chain.ts';
import { MAX_VALUE_BYTES } from '../../../fields.ts';
import type { Peers } from '../peers.ts';
import { CLIENT, sentByServer } from '../transcript.ts';
import { clientId, FIG_LINK, linkId, PEAR_LINK, PLUM_LINK, requestId } from './links.ts';

const FIRST_INSTANCE = 1;
/** How many prepares the server may ignore before a peer also sends it a sync request. */
const MAX_PREPARES_BEFORE_SYNC = 2;

// The next five constants describe the chain that `withManyClients` builds.
/** The requests chosen up to this instance have been evicted from `requests`. */
const FORGOTTEN_UP_TO = 100;
/** The instance of the oldest remembered request. */
const OLDEST_REMEMBERED_INSTANCE = 150;
/** The open instance. */
const INSTANCE_AFTER_MANY_CLIENTS = 300;
/** The counter in the id of the latest link that A submitted. */
const LATEST_COUNTER_OF_A = 100;
/** Clients with higher numbers are not remembered. */
const NEW_CLIENT_BASE = 500;

/** A binary datagram with which real servers test whether a peer supports fragments. */
const FRAGMENT_PROBE = Uint8Array.of(2, 0, 0, 0, 0, 0, 0, 0, 0);

/** The server must reply with its chain to a prepare or an accept for a decided instance. */
export async function helpLaggingPeer(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('A');
  await peers.makeChosen({ id: peers.nextId('A'), link: PLUM_LINK });
  const requests = {
    prepare: () => peers.sendPrepare(peers.nextId('A'), FIRST_INSTANCE),
    accept: () => peers.sendAccept({ id: peers.nextId('A'), link: PLUM_LINK }, FIRST_INSTANCE),
  };
  for (const [type, sendRequest] of Object.entries(requests)) {
    await peers.session.expect({
      description: `a catchup to A, in answer to its ${type} for a decided instance`,
      rule: 'catch-up',
      isImmediate: true,
      sendRequest,
      find: (recent) => sentByServer(recent, 'catchup').find(({ peer }) => peer === 'A'),
    });
    await peers.prepareUntilPromised('B');
  }
}

/** The server must catch up with peers that are ahead, and must ignore an older chain. */
export async function catchUpWhenBehind(peers: Peers): Promise<void> {
  // The server is at instance 1. The peers have chosen links in these two later instances.
  const plumInstance = 2;
  const pearInstance = 6;
  const olderChain = applyLink(EMPTY_CHAIN, PLUM_LINK, plumInstance);
  await peers.prepareUntilPromised('A');
  await peers.proposeUntilAccepted('A', PLUM_LINK);
  // Votes of a later instance say nothing about the server's open instance.
  await peers.sendAndWaitUntilRead(() => {
    const proposal = { id: peers.nextId('B'), link: PEAR_LINK };
    peers.sendAccepted('A', proposal, pearInstance);
    peers.sendAccepted('B', proposal, pearInstance);
    peers.requestServerChain('B');
  });
  peers.moveToInstance(pearInstance + 1, applyLink(olderChain, PEAR_LINK, pearInstance));
  let attempts = 0;
  await expectSyncRequest(peers, 'prepare', () => {
    attempts += 1;
    peers.sendPrepare(peers.nextId('A'));
    // Real peers also send periodic sync requests. A server that notices its lag only then is slow,
    // but correct.
    if (attempts > MAX_PREPARES_BEFORE_SYNC) peers.sendSyncRequest('A');
  });
  await peers.expectInstance(pearInstance + 1);
  const proposal = await peers.proposeUntilAccepted('A', FIG_LINK);
  // Stale catch-up messages must not erase the server's vote for this proposal.
  await peers.sendAndWaitUntilRead(() => {
    peers.sendCatchUp('B', plumInstance + 1, olderChain);
    peers.sendCatchUp('B');
  });
  await peers.makeChosen(proposal);
}

/**
 * The server learns from a catch-up that its value is chosen. It must then apply new links to the
 * chain that it received. The chain's `requests` is almost full.
 */
export async function continueAfterCatchUp(peers: Peers): Promise<void> {
  await peers.prepareUntilPromised('A');
  peers.onRequest = (peer, request) => {
    if (request.type === 'prepare' && request.instanceNumber === FIRST_INSTANCE) {
      peers.replyAsAcceptor(peer, request);
    }
  };
  peers.sendClientValue('kiwi');
  const { link } = await peers.expectAccept();
  const chain = withManyClients(applyLink(EMPTY_CHAIN, link, FIRST_INSTANCE));
  peers.moveToInstance(INSTANCE_AFTER_MANY_CLIENTS, chain);
  await expectSyncRequest(peers, 'sync_request', () => peers.sendSyncRequest('A'));
  await peers.expectInstance(INSTANCE_AFTER_MANY_CLIENTS);

  const newClientRequest = (offset: number, since: number) =>
    requestId({ client: NEW_CLIENT_BASE + offset, since, counter: 1 });
  const links: readonly Link[] = [
    // This request is old enough to be a duplicate of an evicted one, so it takes no effect.
    {
      update: 'plum',
      id: linkId('A', LATEST_COUNTER_OF_A + 1),
      request: newClientRequest(1, FORGOTTEN_UP_TO),
    },
    // These requests were created after instance `FORGOTTEN_UP_TO`, so they take effect. The second
    // one evicts the oldest client.
    { update: 'date', id: linkId('B', 1), request: newClientRequest(2, FORGOTTEN_UP_TO + 1) },
    { update: 'pear 🍐', id: linkId('B', 2), request: newClientRequest(3, FORGOTTEN_UP_TO + 1) },
  ];
  for (const link of links) await peers.makeChosen({ id: peers.nextId('A'), link });
  peers.autoReplyAs('B');
  peers.sendClientValue('lime 🍋');
  await peers.expectChosen('lime 🍋');
  // A prepare from a later instance makes the server send the digest of its chain, if it computes
  // digests.
  const laterInstance = INSTANCE_AFTER_MANY_CLIENTS + 100;
  await peers.sendAndWaitUntilRead(() => peers.sendPrepare(peers.nextId('B'), laterInstance));
}

/** Returns the chain with `requests` that have room for one more client. */
function withManyClients(chain: ChainState): ChainState {
  const requests = Array.from({ length: MAX_REMEMBERED_CLIENTS - 1 }, (_, index) => {
    return {
      client: clientId(index + 1),
      number: 1,
      instanceNumber: OLDEST_REMEMBERED_INSTANCE + index,
    };
  });
  const latestUpdateIds = { ...chain.latestUpdateIds, A: linkId('A', LATEST_COUNTER_OF_A) };
  return {
    ...chain,
    currentValue: 'fig',
    latestUpdateIds,
    requests,
    forgottenUpTo: FORGOTTEN_UP_TO,
  };
}

/** Sends a message of type `cause` with `sendRequest`, until the server asks to catch up. */
async function expectSyncRequest(
  peers: Peers,
  cause: string,
  sendRequest: () => void,
): Promise<void> {
  await peers.session.expect({
    description: `a sync_request, since the ${cause} of A shows that A is ahead`,
    rule: 'catch-up',
    isImmediate: true,
    sendRequest,
    find: (recent) => sentByServer(recent, 'sync_request').at(0),
  });
}

/** The server must keep working after datagrams that it need not understand. */
export async function ignoreStrayDatagrams(peers: Peers): Promise<void> {
  const { session } = peers;
  await peers.prepareUntilPromised('A');
  await peers.sendAndWaitUntilRead(() => {
    session.sendBytes('A', FRAGMENT_PROBE, 'the byte 2 and eight zeros, which are not JSON');
    // Two message types that the server need not implement.
    session.send(CLIENT, {
      type: 'reach',
      requestId: requestId({ client: 1, since: 1, counter: 1 }),
    });
    session.send('B', {
      type: 'rejoin_request',
      instanceNumber: FIRST_INSTANCE,
      question: PEAR_LINK.id,
    });
    // A catch-up from a port outside the cluster, which the server must not trust.
    session.send(CLIENT, { type: 'catchup', instanceNumber: 50, ...EMPTY_CHAIN });
    peers.requestServerChain('B');
  });
  // The longest valid value: as JSON, each letter takes two bytes, and the quotes take two more.
  const longest = 'é'.repeat(MAX_VALUE_BYTES / 2 - 1);
  peers.autoReplyAs('B');
  peers.sendClientValue(longest);
  await peers.expectChosen(longest);
  // The longest state: that value in the chain, and in a vote.
  peers.autoReplyAs();
  await peers.proposeUntilAccepted('A', { ...PLUM_LINK, update: longest });
  await session.restart();
  await peers.prepareUntilPromised('B');
}

/**
 * The server must reject a client's invalid value. Its peers would never accept that value, so the
 * value would block the server's queue forever.
 */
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
