/**
 * The baseline ("floor") of the benchmark: what an update costs without any protocol logic.
 *
 * Three processes exchange the same JSON datagrams as servers with a master, and save the same
 * files at the same points, just as durably. But there is no validation and no consensus logic: the
 * process that receives a `request` acts as leader, and the others accept. So the difference from a
 * real server is the cost of the protocol and its code.
 *
 * Usage: `floor.ts <uid> <cluster file> <state directory>`, or `floor.ts <port>` for a UDP echo.
 */

import { createSocket, type Socket } from 'node:dgram';
import type { RememberedRequest, UpdateWithRequestId } from '../../../src/chain.ts';
import { runProgram } from '../../../src/io/cli/program.ts';
import { type Address, addressOf, type Cluster } from '../../../src/io/cluster.ts';
import { readClusterFile } from '../../../src/io/cluster-file.ts';
import { JsonStateFile } from '../../../src/io/disk/json-state-file.ts';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';
import type { RequestMessage } from '../../../src/layers/clients/messages.ts';
import type { Accept, Accepted, Message } from '../../../src/messages.ts';
import { encodeDatagram } from '../../../src/trace/all-datagrams.ts';

class FloorServer {
  readonly #uid: string;
  readonly #members: readonly string[];
  readonly #peers: readonly Address[];
  readonly #file: JsonStateFile;
  readonly #socket: Socket;
  /** The client that waits for the answer to each request. */
  readonly #clients = new Map<string, Address>();
  /** A real server remembers its clients in its state file, so this one does, too. */
  readonly #requests = new Map<string, RememberedRequest>();
  #seq = 0;

  constructor(uid: string, cluster: Cluster, stateDirectory: string, socket: Socket) {
    this.#uid = uid;
    this.#members = [...cluster.keys()];
    this.#peers = [...cluster].flatMap(([peer, address]) => (peer === uid ? [] : [address]));
    this.#file = new JsonStateFile(stateDirectory, uid);
    this.#socket = socket;
    socket.on('message', (bytes, { address, port }) => {
      const message = JSON.parse(bytes.toString()) as Message;
      if (message.type === 'request') return this.#onRequest({ host: address, port }, message);
      if (message.type === 'accept') return this.#onAccept(message);
      if (message.type === 'accepted') return this.#onAccepted(message);
      socket.send(bytes, port, address); // echo, to show that this process is running
    });
  }

  #onRequest(client: Address, { requestId, value }: RequestMessage): void {
    this.#clients.set(requestId, client);
    this.#seq += 1;
    const instanceNumber = this.#seq;
    const proposalValue = {
      update: value,
      id: `${this.#uid}-01234567-${instanceNumber}`,
      request: requestId,
    };
    const proposalId = { number: 1, uid: this.#uid };
    const accept: Accept = { type: 'accept', instanceNumber, proposalId, proposalValue };
    this.#sendToPeers(accept);
    this.#onAccept(accept);
  }

  #onAccept(accept: Accept): void {
    this.#save(accept);
    this.#sendToPeers({ ...accept, type: 'accepted' });
  }

  /** Replies to the client. The leader and one acknowledgement are two of three. */
  #onAccepted({ instanceNumber, proposalValue }: Accepted): void {
    const { request } = proposalValue as UpdateWithRequestId;
    const client = this.#clients.get(request);
    if (client === undefined) return;
    this.#clients.delete(request);
    this.#send([client], { type: 'chosen', requestId: request, instanceNumber });
  }

  #save({ instanceNumber, proposalId, proposalValue }: Accept): void {
    const link = proposalValue as UpdateWithRequestId;
    const [client = '', , number] = link.request.split('-');
    this.#file.save({
      uid: this.#uid,
      members: this.#members,
      instanceNumber,
      votesFrom: 1,
      currentValue: link.update,
      lease: { holder: proposalId.uid, id: link.id },
      latestUpdateIds: { [proposalId.uid]: link.id },
      requests: [...this.#requests.values()],
      forgottenUpTo: 0,
      promisedId: proposalId,
      acceptedId: proposalId,
      acceptedValue: link,
    });
    this.#requests.set(client, { client, number: Number(number), instanceNumber });
  }

  #sendToPeers(message: Message): void {
    this.#send(this.#peers, message);
  }

  #send(to: readonly Address[], message: Message): void {
    const bytes = encodeDatagram(this.#seq, message);
    for (const { host, port } of to) this.#socket.send(bytes, port, host);
  }
}

/**
 * Opens a socket that, like a server's, skips DNS, so that it sends before the next save starts.
 */
function openSocket({ host, port }: Address): Socket {
  const socket = createSocket({
    type: 'udp4',
    lookup: (name, _options, callback) => callback(null, name, 4),
  });
  socket.bind(port, host);
  return socket;
}

await runProgram(async ([uidOrPort = '', clusterFile, stateDirectory = '']) => {
  if (clusterFile === undefined) {
    const echo = openSocket({ host: LOOPBACK, port: Number(uidOrPort) });
    echo.on('message', (bytes, { address, port }) => echo.send(bytes, port, address));
    return;
  }
  const cluster = readClusterFile(clusterFile);
  new FloorServer(uidOrPort, cluster, stateDirectory, openSocket(addressOf(cluster, uidOrPort)));
});
