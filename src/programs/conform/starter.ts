/**
 * A Paxos server of your own. Argument parsing and the socket are provided. Start by filling in
 * `receive`.
 *
 * Arguments: NAME --cluster FILE --state-dir DIR
 * The stages that it must pass are in src/docs/tutorial/build-it.adoc.
 * The messages are in src/docs/wire-protocol.adoc.
 */
import { createSocket } from 'node:dgram';
import { mkdirSync, readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';

/** A message as it arrives. Its `type` says which other fields it has. */
// biome-ignore lint/suspicious/noExplicitAny: replace this with precise types as your server grows
type Message = { type: string; [field: string]: any };

const EMPTY_CHAIN_DIGEST = '5645545f';

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { cluster: { type: 'string' }, 'state-dir': { type: 'string', default: 'state' } },
});
const [me = ''] = positionals;
const addresses: Record<string, string> =
  values.cluster === undefined ? {} : JSON.parse(readFileSync(values.cluster, 'utf8'));
const servers = Object.keys(addresses).sort();
if (!servers.includes(me)) {
  console.error('expected the arguments NAME --cluster FILE [--state-dir DIR], with NAME in FILE');
  process.exit(2);
}
const peers = servers.filter((uid) => uid !== me);
/** Keep your state file in this directory. */
const stateDirectory = values['state-dir'];
mkdirSync(stateDirectory, { recursive: true });

/** Handles a message from a server, which may be this one. */
function receive(from: string, message: Message): void {
  console.log(`from ${from}: ${JSON.stringify(message)}`);
  // Stage 1: answer a prepare with a promise, and an accept with an accepted.
}

/** Handles a client's request to set the value. You need it from stage 9 on. */
function propose(value: string): void {
  console.log(`from a client: ${JSON.stringify(value)}`);
}

/** Sends a message to these servers. A message to this server itself is handled at once. */
function send(recipients: readonly string[], message: Message): void {
  const datagram = JSON.stringify({ ...message, cluster: servers.join(' ') });
  for (const uid of recipients) {
    if (uid === me) receive(me, message);
    else socket.send(datagram, ...endpointOf(uid));
  }
}

function endpointOf(uid: string): [port: number, host: string] {
  const [host = '', port] = (addresses[uid] ?? '').split(':');
  return [Number(port), host];
}

// macOS needs the larger buffer to send long values.
const socket = createSocket({ type: 'udp4', sendBufferSize: 65_536 });
socket.on('message', (datagram, { address, port }) => {
  let message: Message | null;
  try {
    message = JSON.parse(datagram.toString());
  } catch {
    return; // servers also send a few datagrams that are not JSON
  }
  const from = peers.find((uid) => addresses[uid] === `${address}:${port}`);
  if (message?.type === 'propose') propose(message['value']);
  else if (message !== null && from !== undefined) receive(from, message);
});
socket.bind(...endpointOf(me), () => {
  console.log(`server ${me} listens on ${addresses[me]}`);
  // Ask the peers whether this server has missed anything.
  send(peers, { type: 'sync_request', instanceNumber: 1, digest: EMPTY_CHAIN_DIGEST });
});
