/** The benchmark's HTTP clients. Each has its own keep-alive connection. */
import { Agent, request } from 'node:http';
import { LOOPBACK } from '../../../src/programs/common/free-port.ts';
import { Failure } from '../../../src/shell/runtime/failure.ts';
import type { Measurement } from './client.ts';

export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

const TIMEOUT_MS = 60_000;

export class HttpClients {
  readonly #port: number;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: Number.POSITIVE_INFINITY });

  constructor(port: number) {
    this.#port = port;
  }

  /** Sends a request and returns the response body. Throws a `Failure` on timeout or non-2xx. */
  ask({ method, path, headers = {}, body = '' }: HttpRequest): Promise<string> {
    return new Promise((resolve, reject) => {
      const outgoing = request(
        {
          host: LOOPBACK,
          port: this.#port,
          agent: this.#agent,
          method,
          path,
          headers: { ...headers, 'content-length': Buffer.byteLength(body) },
          timeout: TIMEOUT_MS,
        },
        (response) => {
          let text = '';
          response.setEncoding('utf8');
          response.on('data', (chunk: string) => {
            text += chunk;
          });
          response.on('end', () => {
            const { statusCode = 0 } = response;
            if (statusCode >= 200 && statusCode < 300) return resolve(text);
            reject(new Failure(`${method} ${path} was answered with ${statusCode}: ${text}`));
          });
        },
      );
      outgoing.on('timeout', () => outgoing.destroy(new Error('the HTTP request timed out')));
      outgoing.on('error', (error) => reject(new Failure(`${method} ${path}: ${error.message}`)));
      outgoing.end(body);
    });
  }

  /** Makes `count` requests from `clients` concurrent clients. Throws a `Failure` if one fails. */
  async measure(
    clients: number,
    count: number,
    buildRequest: (n: number) => HttpRequest,
  ): Promise<Measurement> {
    const eachMs: number[] = [];
    const startMs = performance.now();
    const requestsPerClient = Math.ceil(count / clients);
    const runClient = async (client: number) => {
      for (let index = 0; index < requestsPerClient; index += 1) {
        const sentAtMs = performance.now();
        await this.ask(buildRequest(client * requestsPerClient + index));
        eachMs.push(performance.now() - sentAtMs);
      }
    };
    await Promise.all(Array.from({ length: clients }, (_, client) => runClient(client)));
    return { eachMs, allMs: performance.now() - startMs };
  }

  close(): void {
    this.#agent.destroy();
  }
}
