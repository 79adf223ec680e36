/** Replaces the clock, UDP and DNS of this process until a test ends. Files stay real. */
import dgram from 'node:dgram';
import dns from 'node:dns/promises';
import { EventEmitter } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import { isIP } from 'node:net';
import type { TestContext } from 'node:test';
import timers from 'node:timers/promises';
import { SEND_BUFFER_BYTES } from '../../src/io/udp/open-socket.ts';
import { type TimerEntry, TimerQueue } from '../../src/simulator/world/timer-queue.ts';

const LATENCY_MS = 1;

export class FakeNetwork {
  /** The address of each host name. The lookup of any other name fails, or hangs. */
  readonly records = new Map<string, string>();
  hangsOnUnknownName = false;
  /** The host name of each lookup so far. */
  readonly lookups: string[] = [];
  /** The address from which a socket's datagrams seem to come, by its own host, as behind NAT. */
  readonly publicHosts = new Map<string, string>();
  readonly #timers = new TimerQueue();
  readonly #sockets = new Map<string, EventEmitter>();
  #nowMs = Math.ceil(performance.now());
  #lastPort = 50_000;

  constructor(t: TestContext) {
    const replace = <Target extends object>(target: Target, name: keyof Target, fake: unknown) => {
      const real = target[name];
      const set = (value: unknown) => {
        Object.assign(target, { [name]: value });
        syncBuiltinESMExports();
      };
      set(fake);
      t.after(() => set(real));
    };
    replace(performance, 'now', () => this.#nowMs);
    replace(globalThis, 'setTimeout', (act: () => void, delayMs: number) => {
      const entry = this.#timers.add(this.#nowMs + delayMs, act);
      return Object.assign(entry, { unref: () => entry });
    });
    replace(globalThis, 'clearTimeout', (entry?: TimerEntry) => {
      if (entry !== undefined) entry.act = null;
    });
    replace(timers, 'setTimeout', (delayMs: number) => {
      return new Promise((resolve) => setTimeout(resolve, delayMs));
    });
    replace(dgram, 'createSocket', () => this.#createSocket());
    replace(dns, 'lookup', async (host: string) => {
      if (isIP(host) !== 0) return [{ address: host }];
      this.lookups.push(host);
      if (this.records.has(host)) return [{ address: this.records.get(host) }];
      if (this.hangsOnUnknownName) return new Promise(() => {});
      throw new Error('unknown host');
    });
  }

  /** Advances the clock until `work` has settled, and returns its result. */
  async run<Result>(work: Promise<Result>): Promise<Result> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    for (;;) {
      await new Promise(setImmediate);
      if (isSettled) return work;
      if (this.#timers.nextAtMs === Number.POSITIVE_INFINITY) continue;
      this.#nowMs = this.#timers.nextAtMs;
      this.#timers.pop()?.act?.();
    }
  }

  #createSocket() {
    const socket = new EventEmitter();
    let own = { address: '', port: 0 };
    return Object.assign(socket, {
      bind: ({ address, port }: typeof own) => {
        own = { address, port: port || ++this.#lastPort };
        this.#sockets.set(`${own.address}:${own.port}`, socket);
        socket.emit('listening');
      },
      send: (bytes: Uint8Array, port: number, host: string) => {
        const copy = Buffer.from(bytes);
        const source = { ...own, address: this.publicHosts.get(own.address) ?? own.address };
        const deliver = () => this.#sockets.get(`${host}:${port}`)?.emit('message', copy, source);
        this.#timers.add(this.#nowMs + LATENCY_MS, deliver);
      },
      close: () => this.#sockets.delete(`${own.address}:${own.port}`),
      getSendBufferSize: () => SEND_BUFFER_BYTES,
    });
  }
}
