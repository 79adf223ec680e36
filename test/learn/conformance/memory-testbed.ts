/**
 * Runs a variant of the one-file server inside the test's process, with a simulated socket, disk
 * and clock. A stage then takes milliseconds, and gives the same result every time.
 */
import { type ParseArgsConfig, parseArgs } from 'node:util';
import { transformSync } from 'esbuild';
import type { Uid } from '../../../src/composable-paxos.ts';
import { Mistake } from '../../../src/learn/conformance/mistake.ts';
import { Peers, type Scenario } from '../../../src/learn/conformance/peers.ts';
import { Session, type Testbed, type Wait } from '../../../src/learn/conformance/session.ts';
import { DEFAULT_SEED, type Stage } from '../../../src/learn/conformance/stages.ts';
import { CLIENT, excerptOf, TESTED_UID } from '../../../src/learn/conformance/transcript.ts';
import type { StageResult } from '../../../src/programs/conform/run-stage.ts';
import { Random } from '../../../src/simulator/world/random.ts';

const TIMEOUT_MS = 15_000;
const OPTIONAL_WAIT_MS = 1_000;
const RESEND_MS = 400;
const HOST = '127.0.0.1';
const CLUSTER_FILE = 'cluster.json';
const STATE_DIRECTORY = 'state';
const PORTS = [CLIENT, 'A', 'B', 'C', 'D', 'E'];

/** The globals that a server gets in place of Node's. */
const GLOBALS = [
  'require',
  'process',
  'console',
  'Math',
  'setTimeout',
  'clearTimeout',
  'setInterval',
  'structuredClone',
] as const;
type Globals = Record<(typeof GLOBALS)[number], unknown>;
type Server = (globals: Globals) => void;

/** Runs stages against the source of a server. Returns the first failure, or null. */
export async function firstFailure(
  source: string,
  stages: readonly Stage[],
  seed = DEFAULT_SEED,
): Promise<StageResult | null> {
  const { code } = transformSync(source, { loader: 'ts', format: 'cjs', logLevel: 'silent' });
  const server = new Function(`{${GLOBALS.join()}}`, `{ 'use strict'; ${code} }`) as Server;
  for (const stage of stages) {
    for (const scenario of stage.generate?.(seed, () => true) ?? [stage]) {
      const { mistake, transcript } = await runScenario(scenario, server);
      if (mistake === null) continue;
      const excerpt = excerptOf(transcript, mistake.evidence);
      return { stage, uids: scenario.uids, mistake, excerpt, stdout: '', stderr: '' };
    }
  }
  return null;
}

async function runScenario({ uids, run }: Scenario, server: Server): Promise<Session> {
  const testbed = new MemoryTestbed(uids, server);
  const session = new Session(uids, testbed, () => {});
  testbed.onDatagram = (to, datagram) => session.receive(to, datagram);
  try {
    await testbed.start();
    await run(new Peers(session));
  } catch (error) {
    if (!(error instanceof Mistake)) throw error;
    session.fail(error);
  }
  return session;
}

interface Timer {
  readonly dueMs: number;
  readonly action: () => void;
}

class MemoryTestbed implements Testbed {
  onDatagram: (to: Uid, datagram: Uint8Array) => void = () => {};
  readonly #server: Server;
  readonly #random = new Random('memory testbed');
  readonly #files = new Map<string, string>();
  readonly #timers = new Set<Timer>();
  /** What the server does next: handle a datagram, or a callback. */
  #tasks: (() => void)[] = [];
  #onMessage: (datagram: Buffer, source: object) => void = () => {};
  #outbox: { readonly to: Uid; readonly datagram: Uint8Array }[] = [];
  #nowMs = 0;
  #isDiskBroken = false;
  /** Why the server has ended; null while it runs. */
  #exit: string | null = null;

  constructor(uids: readonly Uid[], server: Server) {
    this.#server = server;
    const addresses = uids.map((uid) => [uid, `${HOST}:${PORTS.indexOf(uid)}`]);
    this.#files.set(CLUSTER_FILE, JSON.stringify(Object.fromEntries(addresses)));
  }

  send(from: Uid, datagram: Uint8Array): void {
    const bytes = Buffer.from(datagram.buffer, datagram.byteOffset, datagram.length);
    this.#tasks.push(() => this.#onMessage(bytes, { address: HOST, port: PORTS.indexOf(from) }));
  }

  async start(): Promise<void> {
    this.#exit = null;
    this.#isDiskBroken = false;
    this.#onMessage = () => {};
    this.#tasks = [() => this.#server(this.#globals())];
  }

  async kill(): Promise<void> {
    this.#timers.clear();
  }

  breakDisk(): void {
    this.#isDiskBroken = true;
  }

  async wait({ isSatisfied, sendRequest, isOptional }: Wait): ReturnType<Testbed['wait']> {
    const endMs = this.#nowMs + (isOptional ? OPTIONAL_WAIT_MS : TIMEOUT_MS);
    let resendAtMs = this.#nowMs;
    while (!isSatisfied()) {
      if (this.#exit !== null)
        return { why: `${TESTED_UID} exited: ${this.#exit}`, isRunning: false };
      if (this.#nowMs >= endMs) return { why: `${TESTED_UID} is silent.`, isRunning: true };
      if (this.#nowMs >= resendAtMs) {
        resendAtMs = this.#nowMs + RESEND_MS;
        sendRequest();
      }
      const task = this.#tasks.shift();
      this.#run(task ?? this.#advanceTime(Math.min(resendAtMs, endMs)));
    }
    return null;
  }

  /** Moves the clock to the next timer, but at most to `limitMs`. Returns the timer's action. */
  #advanceTime(limitMs: number): () => void {
    const [timer] = [...this.#timers].sort((a, b) => a.dueMs - b.dueMs);
    this.#nowMs = Math.min(limitMs, timer?.dueMs ?? limitMs);
    if (timer === undefined || timer.dueMs > limitMs) return () => {};
    this.#timers.delete(timer);
    return timer.action;
  }

  #run(task: () => void): void {
    try {
      task();
    } catch (error) {
      this.#exit = String(error);
    }
    for (const { to, datagram } of this.#outbox.splice(0)) this.onDatagram(to, datagram);
  }

  #globals(): Globals {
    const setTimeout = (action: (...args: unknown[]) => void, ms: number, ...args: unknown[]) => {
      const timer = { dueMs: this.#nowMs + Math.max(1, ms || 0), action: () => action(...args) };
      this.#timers.add(timer);
      return timer;
    };
    const setInterval = (action: () => void, ms: number) => {
      setTimeout(() => [setInterval(action, ms), action()], ms);
    };
    const { floor, ceil, min, max } = Math;
    const modules: Record<string, object> = this.#modules();
    return {
      require: (name: string) => modules[name],
      process: {
        platform: 'linux',
        stdout: { on: () => {} },
        nextTick: (task: () => void) => this.#tasks.unshift(task),
      },
      console: { log: () => {}, error: () => {} },
      Math: { floor, ceil, min, max, random: () => this.#random.next() },
      setTimeout,
      clearTimeout: (timer: Timer) => this.#timers.delete(timer),
      setInterval,
      structuredClone: (value: unknown) => JSON.parse(JSON.stringify(value)),
    };
  }

  #modules(): Record<string, object> {
    let onMessage = this.#onMessage;
    const socket = {
      on: (_event: string, listener: (datagram: Buffer, source: object) => void) => {
        onMessage = listener;
      },
      bind: (_port: number, _host: string, onListening: () => void) => {
        this.#onMessage = onMessage;
        onListening();
      },
      send: (data: string | Uint8Array, port: number) => {
        const to = PORTS[port];
        if (to === undefined || to === TESTED_UID || to === CLIENT) return;
        this.#outbox.push({ to, datagram: Buffer.from(data) });
      },
    };
    const randomBytes = (length: number) =>
      Buffer.from(Array.from({ length }, () => this.#random.below(256)));
    const args = [TESTED_UID, '--cluster', CLUSTER_FILE, '--state-dir', STATE_DIRECTORY];
    return {
      'node:crypto': { randomBytes },
      'node:dgram': { createSocket: () => socket },
      'node:fs': this.#fileSystem(),
      'node:util': { parseArgs: (config: ParseArgsConfig) => parseArgs({ ...config, args }) },
    };
  }

  #fileSystem(): object {
    const files = this.#files;
    const read = (path: string) => {
      if (this.#isDiskBroken || !files.has(path)) throw new Error(`cannot read ${path}`);
      return files.get(path) ?? '';
    };
    const write = (path: string, text: string) => {
      if (this.#isDiskBroken) throw new Error(`cannot write ${path}`);
      files.set(path, text);
    };
    let isDirectoryOpen = false;
    return {
      existsSync: (path: string) => !this.#isDiskBroken && files.has(path),
      readFileSync: read,
      writeFileSync: write,
      renameSync: (from: string, to: string) => {
        write(to, read(from));
        files.delete(from);
      },
      mkdirSync: (path: string, { recursive }: { recursive: boolean }) => {
        if (!recursive) throw new Error(`${path} exists`);
      },
      openSync: () => {
        isDirectoryOpen = true;
      },
      fsyncSync: () => {
        if (!isDirectoryOpen) throw new Error('cannot fsync a closed directory');
      },
      closeSync: () => {
        isDirectoryOpen = false;
      },
    };
  }
}
