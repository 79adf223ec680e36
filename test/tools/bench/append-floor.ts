/**
 * The baseline ("floor") of the store benchmark: the minimum cost of an update under any protocol
 * in which two of three servers must append it to a file and fsync.
 *
 * The process that receives a `request` acts as leader. It uses group commit: requests that arrive
 * while the disk is busy are sent to each peer in one datagram, and are appended with one fsync.
 * The peers append at the same time and acknowledge; the first acknowledgement is enough. There is
 * no validation and no consensus logic.
 *
 * Usage: `append-floor.ts <uid> <cluster file> <directory>`
 */
import { createSocket, type Socket } from 'node:dgram';
import { fdatasyncSync, mkdirSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { runProgram } from '../../../src/io/cli/program.ts';
import { type Address, addressOf } from '../../../src/io/cluster.ts';
import { readClusterFile } from '../../../src/io/cluster-file.ts';

/** The size limit of a datagram. */
const MAX_BATCH_BYTES = 60_000;

interface Datagram {
  readonly type: string;
  readonly requestId?: string;
  readonly value?: string;
  readonly batch?: number;
  readonly requests?: readonly (readonly [requestId: string, value: string])[];
}

class AppendFloor {
  readonly #peers: readonly Address[];
  readonly #socket: Socket;
  readonly #fileDescriptor: number;
  /** The client of each pending request. `#queue` has the requests for the next batch. */
  readonly #clients = new Map<string, Address>();
  #queue: [string, string][] = [];
  /** The requests of each batch that no peer has acknowledged yet. */
  readonly #unacknowledged = new Map<number, readonly (readonly [string, string])[]>();
  #batchCount = 0;

  constructor(peers: readonly Address[], socket: Socket, path: string) {
    this.#peers = peers;
    this.#socket = socket;
    this.#fileDescriptor = openSync(path, 'a', 0o600);
    socket.on('message', (bytes, { address, port }) => {
      const message = JSON.parse(bytes.toString()) as Datagram;
      if (message.type === 'request') return this.#onRequest(message, { host: address, port });
      if (message.type === 'accept') return this.#onAccept(bytes, message, { host: address, port });
      if (message.type === 'accepted') return this.#onAccepted(message);
      socket.send(bytes, port, address); // echo, to show that this process is running
    });
  }

  #onRequest({ requestId = '', value = '' }: Datagram, client: Address): void {
    this.#clients.set(requestId, client);
    this.#queue.push([requestId, value]);
    if (this.#queue.length === 1) setImmediate(() => this.#sendBatch());
  }

  #sendBatch(): void {
    const requests: [string, string][] = [];
    let bytes = 0;
    while (this.#queue.length > 0 && bytes < MAX_BATCH_BYTES) {
      const [request] = this.#queue.splice(0, 1);
      if (request === undefined) break;
      bytes += 2 * (request[0].length + request[1].length);
      requests.push(request);
    }
    this.#batchCount += 1;
    this.#unacknowledged.set(this.#batchCount, requests);
    const accept = Buffer.from(
      JSON.stringify({ type: 'accept', batch: this.#batchCount, requests }),
    );
    for (const { host, port } of this.#peers) this.#socket.send(accept, port, host);
    this.#append(accept);
    if (this.#queue.length > 0) setImmediate(() => this.#sendBatch());
  }

  #onAccept(bytes: Buffer, { batch }: Datagram, { host, port }: Address): void {
    this.#append(bytes);
    this.#socket.send(JSON.stringify({ type: 'accepted', batch }), port, host);
  }

  #append(bytes: Uint8Array): void {
    writeSync(this.#fileDescriptor, bytes);
    fdatasyncSync(this.#fileDescriptor);
  }

  /** Replies to a batch's clients. The leader and one acknowledgement are two of three. */
  #onAccepted({ batch = 0 }: Datagram): void {
    const requests = this.#unacknowledged.get(batch) ?? [];
    this.#unacknowledged.delete(batch);
    for (const [requestId] of requests) {
      const client = this.#clients.get(requestId);
      if (client === undefined) continue; // a retransmitted request that was already answered
      this.#clients.delete(requestId);
      const reply = { type: 'answered', requestId, instanceNumber: batch, answer: 'ok' };
      this.#socket.send(JSON.stringify(reply), client.port, client.host);
    }
  }
}

await runProgram(async ([uid = '', clusterFile = '', directory = '']) => {
  const cluster = readClusterFile(clusterFile);
  const { host, port } = addressOf(cluster, uid);
  mkdirSync(directory, { recursive: true });
  const socket = createSocket({
    type: 'udp4',
    lookup: (name, _options, callback) => callback(null, name, 4),
  });
  socket.bind(port, host);
  const peers = [...cluster].flatMap(([peer, address]) => (peer === uid ? [] : [address]));
  new AppendFloor(peers, socket, join(directory, `${uid}.appended`));
});
