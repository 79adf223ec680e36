/**
 * Multi-Paxos in one file, which imports nothing of the project. It speaks the protocol of
 * src/docs/wire-protocol.adoc, so it can run in one cluster with `server.ts`. It trusts its peers
 * to send valid messages.
 *
 * Arguments: NAME --cluster FILE --state-dir DIR
 */
import { randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import * as fs from 'node:fs';
import { parseArgs } from 'node:util';

type Id = { number: number; uid: string };
/** `update` is the new value. `request` is the id of the client's request, if it has one. */
type Link = { id: string; update?: string; request?: string };
type Vote = { lastAcceptedId: Id | null; lastAcceptedValue: Link | null };
type Chain = typeof EMPTY_CHAIN;
type Body =
  | { type: 'prepare'; proposalId: Id }
  | { type: 'promise'; proposalId: Id; lastAcceptedId: Id | null; lastAcceptedValue: Link | null }
  | { type: 'nack'; proposalId: Id; promisedProposalId: Id }
  | { type: 'accept' | 'accepted'; proposalId: Id; proposalValue: Link }
  | { type: 'sync_request'; digest: string }
  | ({ type: 'catchup' } & Chain);
type Message = Body & { instanceNumber: number };

const RETRY_MS = 200;
const MAX_RETRY_MS = 2_000;
const POLL_MS = 10_000;
const MAX_REMEMBERED_CLIENTS = 100;
const MAX_VALUE_BYTES = 32_768;
/** Only a master may use this proposal number, so our rounds start above it. */
const RESERVED_NUMBER = 1;
const EMPTY_CHAIN_DIGEST = '5645545f';
const EMPTY_CHAIN = {
  currentValue: null as string | null,
  /** The master's lease. This server never asks for one, and only passes the field on. */
  lease: null,
  /** The id of the latest chosen link of each server. */
  latestUpdateIds: {} as Record<string, string>,
  /** The latest request of each recent client, oldest first. */
  requests: [] as { client: string; number: number; instanceNumber: number }[],
  /** The instance of the last request that was evicted from `requests`. */
  forgottenUpTo: 0,
};
const NO_VOTE: Vote = { lastAcceptedId: null, lastAcceptedValue: null };

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { cluster: { type: 'string' }, 'state-dir': { type: 'string', default: 'state' } },
});
const [me = ''] = positionals;
const addresses: Record<string, string> =
  values.cluster === undefined ? {} : JSON.parse(fs.readFileSync(values.cluster, 'utf8'));
const servers = Object.keys(addresses).sort();
if (!servers.includes(me)) {
  console.error('expected the arguments NAME --cluster FILE [--state-dir DIR], with NAME in FILE');
  process.exit(2);
}
const peers = servers.filter((uid) => uid !== me);
const quorum = Math.floor(servers.length / 2) + 1;

// Durability. `state` survives a crash; the other variables do not need to.

const stateFile = `${values['state-dir']}/${me}.one-file.json`;
let state = { instanceNumber: 1, chain: EMPTY_CHAIN, promisedId: null as Id | null, vote: NO_VOTE };
fs.mkdirSync(values['state-dir'], { recursive: true });
if (fs.existsSync(stateFile)) state = JSON.parse(fs.readFileSync(stateFile, 'utf8'));

/** Changes the state, and returns once it is on disk. A failed save throws and ends the server. */
function save(changes: Partial<typeof state>): void {
  state = { ...state, ...changes };
  fs.writeFileSync(`${stateFile}.new`, JSON.stringify(state), { flush: true, mode: 0o600 });
  fs.renameSync(`${stateFile}.new`, stateFile); // atomic: a crash leaves the old or the new state
  if (process.platform === 'win32') return; // Windows cannot fsync a directory
  const directory = fs.openSync(values['state-dir'], 'r');
  fs.fsyncSync(directory);
  fs.closeSync(directory);
}

// The acceptor.

/** Orders ids by number, then by name. Null is below every id. */
function compare(a: Id | null, b: Id | null): number {
  if (a === null || b === null) return Number(a !== null) - Number(b !== null);
  return a.number - b.number || servers.indexOf(a.uid) - servers.indexOf(b.uid);
}

/** Answers a prepare if `link` is null, and otherwise an accept. Saves before it answers. */
function answer(from: string, proposalId: Id, link: Link | null): void {
  if (state.promisedId !== null && compare(proposalId, state.promisedId) < 0) {
    send([from], { type: 'nack', proposalId, promisedProposalId: state.promisedId });
  } else if (link === null) {
    save({ promisedId: proposalId });
    send([from], { type: 'promise', proposalId, ...state.vote });
  } else {
    save({ promisedId: proposalId, vote: { lastAcceptedId: proposalId, lastAcceptedValue: link } });
    send([...peers, me], { type: 'accepted', proposalId, proposalValue: link });
  }
}

// The learner.

/** The servers that have accepted each proposal of the open instance. */
const voters = new Map<string, Set<string>>();

function countVote(from: string, { number, uid }: Id, link: Link): void {
  const key = `${number}.${uid}`;
  const accepted = (voters.get(key) ?? new Set<string>()).add(from);
  voters.set(key, accepted);
  if (accepted.size >= quorum) openInstance(state.instanceNumber + 1, apply(link));
}

// The proposer.

/** The values of our clients, oldest first. Only the first one is proposed. */
const queue: Link[] = [];
/** The round for which we collect promises; null if there is none. */
let round: { id: Id; ownLink: Link; promises: Map<string, Vote> } | null = null;
/** The proposal number that the latest nack reported. Our next round starts above it. */
let latestNackNumber = 0;
let retryMs = RETRY_MS;
let retryTimer: NodeJS.Timeout | undefined;

/**
 * Starts a round if the queue has a value. Retries after a random time, so that rivals do not keep
 * colliding.
 */
function startRound(): void {
  clearTimeout(retryTimer);
  const [ownLink] = queue;
  if (ownLink === undefined) return;
  retryTimer = setTimeout(startRound, retryMs * (1 + Math.random()));
  retryMs = Math.min(2 * retryMs, MAX_RETRY_MS); // on a slow network, promises need more time
  // Our own promise is saved before the prepare leaves, so no id is used again after a crash.
  const number = Math.max(latestNackNumber, state.promisedId?.number ?? RESERVED_NUMBER) + 1;
  round = { id: { number, uid: me }, ownLink, promises: new Map() };
  send([me, ...peers], { type: 'prepare', proposalId: round.id });
}

function countPromise(from: string, proposalId: Id, vote: Vote): void {
  if (round === null || compare(proposalId, round.id) !== 0) return;
  round.promises.set(from, vote);
  if (round.promises.size < quorum) return;
  // The link with the highest accepted id may be chosen already, so it goes before our own.
  const votes = [...round.promises.values()];
  const [highest] = votes.sort((a, b) => compare(b.lastAcceptedId, a.lastAcceptedId));
  const proposalValue = highest?.lastAcceptedValue ?? round.ownLink;
  round = null; // a late promise must not make us propose a second link under this id
  send([...peers, me], { type: 'accept', proposalId, proposalValue });
}

// The chain.

/** Returns the chain after one more link. A request that is repeated takes effect only once. */
function apply({ id, update, request }: Link): Chain {
  const chain = structuredClone(state.chain);
  chain.latestUpdateIds[id.slice(0, id.indexOf('-'))] = id; // an id is SERVER-RANDOM-COUNTER
  if (request !== undefined) {
    // A request id is CLIENT-SINCE-COUNTER. The request was not chosen before the instance SINCE.
    const [client = '', since, counter] = request.split('-');
    const number = Number(counter);
    const latest = chain.requests.find((entry) => entry.client === client);
    // Skip a duplicate. If the client is unknown, its entry may have been evicted, so also skip a
    // request that could have been chosen before the last eviction.
    if (latest ? number <= latest.number : Number(since) <= chain.forgottenUpTo) return chain;
    chain.requests = chain.requests.filter((entry) => entry !== latest);
    chain.requests.push({ client, number, instanceNumber: state.instanceNumber });
    const evicted =
      chain.requests.length > MAX_REMEMBERED_CLIENTS ? chain.requests.shift() : undefined;
    chain.forgottenUpTo = evicted?.instanceNumber ?? chain.forgottenUpTo;
  }
  return { ...chain, currentValue: update ?? chain.currentValue };
}

/** Moves on to a later instance, in which nothing is promised or accepted yet. */
function openInstance(instanceNumber: number, chain: Chain): void {
  save({ instanceNumber, chain, promisedId: null, vote: NO_VOTE });
  console.log(
    `#${instanceNumber - 1} is chosen: the value is ${JSON.stringify(chain.currentValue)}`,
  );
  voters.clear();
  round = null;
  latestNackNumber = 0;
  retryMs = RETRY_MS;
  if (chain.latestUpdateIds[me] === queue[0]?.id) queue.shift();
  startRound();
}

// Catching up, and the network.

/**
 * Asks for the chain. A sync request carries a digest (hash) of the sender's chain. We claim to be
 * at instance 1, so that the constant digest of the empty chain will do.
 */
function requestChain(recipients: string[]): void {
  send(recipients, { type: 'sync_request', digest: EMPTY_CHAIN_DIGEST }, 1);
}

function receive(from: string, message: Message): void {
  const { type, instanceNumber } = message;
  if (instanceNumber > state.instanceNumber) {
    if (type !== 'catchup') return requestChain([from]);
    const { currentValue, lease, latestUpdateIds, requests, forgottenUpTo } = message;
    openInstance(instanceNumber, { currentValue, lease, latestUpdateIds, requests, forgottenUpTo });
  } else if (instanceNumber < state.instanceNumber) {
    const needsChain = type === 'prepare' || type === 'accept' || type === 'sync_request';
    if (needsChain) send([from], { type: 'catchup', ...state.chain });
  } else if (type === 'prepare') answer(from, message.proposalId, null);
  else if (type === 'accept') answer(from, message.proposalId, message.proposalValue);
  else if (type === 'accepted') countVote(from, message.proposalId, message.proposalValue);
  else if (type === 'promise') countPromise(from, message.proposalId, message);
  else if (type === 'nack') latestNackNumber = message.promisedProposalId.number;
}

/** Sends a message to these servers, in order. One to this server itself is handled at once. */
function send(recipients: string[], body: Body, instanceNumber = state.instanceNumber): void {
  const message = { ...body, instanceNumber, cluster: servers.join(' ') };
  for (const uid of recipients) {
    if (uid === me) receive(me, message);
    else socket.send(JSON.stringify(message), ...endpointOf(uid));
  }
}

function endpointOf(uid: string): [port: number, host: string] {
  const [host = '', port] = (addresses[uid] ?? '').split(':');
  return [Number(port), host];
}

/** Parses a datagram. Returns null if it is not JSON. */
function parse(datagram: Buffer) {
  try {
    return JSON.parse(datagram.toString());
  } catch {
    return null;
  }
}

/** Whether the other servers would allow this value: a well-formed string that is not too long. */
function isValidValue(value: unknown): boolean {
  const isText = typeof value === 'string' && !/\p{Surrogate}/u.test(value);
  return isText && Buffer.byteLength(JSON.stringify(value)) <= MAX_VALUE_BYTES;
}

// macOS limits a datagram to the size of the send buffer.
const socket = createSocket({ type: 'udp4', sendBufferSize: 65_536 });
socket.on('message', (datagram, { address, port }) => {
  const from = peers.find((uid) => addresses[uid] === `${address}:${port}`);
  const message = parse(datagram);
  if (message?.type === 'propose' && isValidValue(message.value)) {
    queue.push({ update: message.value, id: `${me}-${randomBytes(4).toString('hex')}-1` });
    if (queue.length === 1) startRound();
  } else if (from !== undefined && message?.cluster === servers.join(' ')) {
    receive(from, message);
  }
});
process.stdout.on('error', () => {}); // a log that cannot be written must not stop the server
socket.bind(...endpointOf(me), () => {
  console.log(`server ${me} listens on ${addresses[me]}`);
  requestChain(peers);
  setInterval(() => requestChain(peers), POLL_MS);
});
