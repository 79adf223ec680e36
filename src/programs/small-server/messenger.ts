/** The network of the small server: one UDP socket, and one JSON object in each datagram. */
import { createSocket, type RemoteInfo } from 'node:dgram';
import type { Uid } from '../../composable-paxos.ts';
import { decodeDatagram, isClientMessage, isPeerMessage } from '../../datagrams.ts';
import type { ClientAddress, Messenger } from '../../environment.ts';
import { printFatalError } from '../../io/cli/failure.ts';
import { type Address, addressOf, type Cluster, splitAddress } from '../../io/cluster.ts';
import type { PeerMessage, Reply } from '../../messages.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';
import { printable, shorten } from '../../trace/printable.ts';

export class SmallMessenger implements Messenger {
  readonly #cluster: Cluster;
  readonly #socket = createSocket({
    type: 'udp4',
    sendBufferSize: 65_536, // the default of macOS is too small for a long value
    // Node's default lookup is asynchronous, so an accept would leave only after our own save.
    lookup: (host, _options, found) => found(null, host, 4),
  });
  #replica!: ReplicatedValue; // assigned in `listen`

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Binds the replica's port, starts the replica, and passes it each message that arrives. */
  listen(replica: ReplicatedValue): void {
    this.#replica = replica;
    const { host, port } = addressOf(this.#cluster, replica.uid);
    this.#socket.on('message', (bytes, source) => this.#receive(bytes, source));
    this.#socket.on('error', (error) => process.exit(printFatalError(error))); // a port in use
    this.#socket.on('listening', () => replica.start());
    this.#socket.bind(port, host);
  }

  /** Handles one datagram. Only its source address says whether a peer or a client has sent it. */
  #receive(bytes: Buffer, source: RemoteInfo): void {
    const replica = this.#replica;
    const peer = replica.peers.find((uid) => {
      const { host, port } = addressOf(this.#cluster, uid);
      return host === source.address && port === source.port;
    });
    const arrow = `←${(peer ?? 'cl').padEnd(2)}`;
    const decoded = decodeDatagram(bytes, replica.uids, replica.cluster); // parses and validates
    if ('rejected' in decoded) return console.log(arrow, 'ignored:', shorten(decoded.rejected, 64));

    console.log(arrow, printable(String(bytes)));
    const { message } = decoded;
    if (peer !== undefined && isPeerMessage(message)) return replica.receive(peer, message);
    if (!isClientMessage(message)) return console.log('·   ignored: it is not from a peer');
    replica.receiveFromClient(`${source.address}:${source.port}`, message);
  }

  send(to: readonly Uid[], message: PeerMessage): void {
    const addresses = to.map((uid) => addressOf(this.#cluster, uid));
    this.#transmit(to.join(''), addresses, { ...message, cluster: this.#replica.cluster });
  }

  reply(to: ClientAddress, message: Reply): void {
    this.#transmit('cl', [splitAddress(to)], message);
  }

  #transmit(names: string, addresses: readonly Address[], message: object): void {
    const text = JSON.stringify(message);
    console.log(`→${names.padEnd(2)} ${printable(text)}`);
    // A send that fails is one more lost datagram, so the callback ignores the error.
    for (const { host, port } of addresses) this.#socket.send(text, port, host, () => {});
  }
}
