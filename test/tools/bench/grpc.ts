/**
 * Just enough of gRPC to call etcd. It writes HTTP/2 frames (RFC 9113) to a plain socket, because
 * `node:http2` takes more of the shared processor for a call than etcd's leader does.
 *
 * It ignores the server's flow control, so all requests in flight must fit into 32 KB.
 */
import { connect, type Socket } from 'node:net';
import { Failure } from '../../../src/io/cli/failure.ts';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';

const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
const FRAME = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, windowUpdate: 8 } as const;
const FLAG = { none: 0, endStream: 1, ack: 1, endHeaders: 4 } as const;
const FRAME_HEADER_BYTES = 9;
const MAX_FRAME_BYTES = 16_384;
/** Sets the size of the header table to 0, so that the server spells out each header. */
const NO_HEADER_TABLE = Buffer.from([0, 1, 0, 0, 0, 0]);
/** The client allows the server this many more bytes at a time. */
const WINDOW_BYTES = 2 ** 20;
/** The name `grpc-status` in the Huffman code of HTTP/2 (RFC 7541), after its length. */
const GRPC_STATUS = Buffer.from('889acac8b21234da8f', 'hex');
/** gRPC puts a compression flag and a 32-bit length before each message. */
const PREFIX_BYTES = 5;

interface Call {
  readonly method: string;
  readonly chunks: Buffer[];
  resolve(response: Buffer): void;
  reject(failure: Failure): void;
}

/** A client of one server. Concurrent calls share one connection, as in etcd's own client. */
export class GrpcClient {
  readonly #port: number;
  #connection: Connection | null = null;

  constructor(port: number) {
    this.#port = port;
  }

  /** Calls a method and returns its response. Throws a `Failure` unless `grpc-status` is 0. */
  call(method: string, message: Buffer): Promise<Buffer> {
    if (!this.#connection?.socket.writable) this.#connection = new Connection(this.#port);
    return this.#connection.call(method, message);
  }

  close(): void {
    this.#connection?.socket.destroy();
  }
}

class Connection {
  readonly socket: Socket;
  /** The calls in flight, by stream id. A client's stream ids are odd. */
  readonly #calls = new Map<number, Call>();
  #nextStreamId = 1;
  #unsent: Buffer[] = [Buffer.from(PREFACE)];
  #unread = Buffer.alloc(0);
  #windowBytes = 0;

  constructor(port: number) {
    this.socket = connect({ host: LOOPBACK, port, noDelay: true });
    this.socket.on('data', (chunk) => this.#receive(chunk));
    this.socket.on('error', ({ message }) => this.#failAll(message));
    this.socket.on('close', () => this.#failAll('the connection was closed'));
    this.#send(FRAME.settings, FLAG.none, 0, NO_HEADER_TABLE);
  }

  call(method: string, message: Buffer): Promise<Buffer> {
    const streamId = this.#nextStreamId;
    this.#nextStreamId += 2;
    const request = Buffer.concat([Buffer.of(0), encodeUint32(message.length), message]);
    this.#send(FRAME.headers, FLAG.endHeaders, streamId, encodeHeaders(method));
    for (let from = 0; from < request.length; from += MAX_FRAME_BYTES) {
      const to = from + MAX_FRAME_BYTES;
      const flags = to < request.length ? FLAG.none : FLAG.endStream;
      this.#send(FRAME.data, flags, streamId, request.subarray(from, to));
    }
    return new Promise((resolve, reject) => {
      this.#calls.set(streamId, { method, chunks: [], resolve, reject });
    });
  }

  /** Queues a frame. All frames of one turn go out in one write. */
  #send(type: number, flags: number, streamId: number, payload: Buffer): void {
    const header = Buffer.allocUnsafe(FRAME_HEADER_BYTES);
    header.writeUIntBE(payload.length, 0, 3);
    header.writeUInt8(type, 3);
    header.writeUInt8(flags, 4);
    header.writeUInt32BE(streamId, 5);
    this.#unsent.push(header, payload);
    process.nextTick(() => {
      if (this.#unsent.length > 0) this.socket.write(Buffer.concat(this.#unsent.splice(0)));
    });
  }

  #receive(chunk: Buffer): void {
    let bytes = Buffer.concat([this.#unread, chunk]);
    while (bytes.length >= FRAME_HEADER_BYTES) {
      const end = FRAME_HEADER_BYTES + bytes.readUIntBE(0, 3);
      if (bytes.length < end) break;
      const payload = bytes.subarray(FRAME_HEADER_BYTES, end);
      this.#receiveFrame(bytes.readUInt8(3), bytes.readUInt8(4), bytes.readUInt32BE(5), payload);
      bytes = bytes.subarray(end);
    }
    this.#unread = bytes;
    if (this.#windowBytes > 0) return;
    this.#windowBytes += WINDOW_BYTES;
    this.#send(FRAME.windowUpdate, FLAG.none, 0, encodeUint32(WINDOW_BYTES));
  }

  #receiveFrame(type: number, flags: number, streamId: number, payload: Buffer): void {
    if (type === FRAME.data) {
      this.#windowBytes -= payload.length;
      this.#calls.get(streamId)?.chunks.push(payload);
      if (flags & FLAG.endStream) this.#finish(streamId, 'grpc-status is missing');
    } else if (type === FRAME.headers && flags & FLAG.endStream) {
      const status = readGrpcStatus(payload);
      this.#finish(streamId, status === '0' ? null : `grpc-status is ${status}`);
    } else if (type === FRAME.reset) {
      this.#finish(streamId, 'the server reset the stream');
    } else if ((type === FRAME.settings || type === FRAME.ping) && !(flags & FLAG.ack)) {
      this.#send(type, FLAG.ack, 0, type === FRAME.ping ? payload : Buffer.alloc(0));
    }
  }

  #finish(streamId: number, error: string | null): void {
    const call = this.#calls.get(streamId);
    this.#calls.delete(streamId);
    if (error === null) call?.resolve(Buffer.concat(call.chunks).subarray(PREFIX_BYTES));
    else call?.reject(new Failure(`${call.method} failed: ${error}`));
  }

  #failAll(error: string): void {
    for (const streamId of this.#calls.keys()) this.#finish(streamId, error);
  }
}

/** Encodes the headers of a call as literals: a zero, then name and value after their lengths. */
function encodeHeaders(method: string): Buffer {
  const withLength = (text: string) => String.fromCharCode(text.length) + text;
  const literal = (name: string, value: string) => `\0${withLength(name)}${withLength(value)}`;
  return Buffer.from(
    literal(':method', 'POST') +
      literal(':scheme', 'http') +
      literal(':authority', LOOPBACK) +
      literal(':path', method) +
      literal('content-type', 'application/grpc') +
      literal('te', 'trailers'),
    'latin1',
  );
}

/** Finds the status in a response's last headers. It is too short for the server to compress. */
function readGrpcStatus(headers: Buffer): string {
  const index = headers.indexOf(GRPC_STATUS);
  if (index === -1) return 'missing';
  const start = index + GRPC_STATUS.length + 1;
  return headers.toString('latin1', start, start + headers.readUInt8(start - 1));
}

function encodeUint32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
