/** Allocates loopback ports for the servers that the demo and the tests start. */
import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Uid } from '../../composable-paxos.ts';

export const LOOPBACK = '127.0.0.1';
/**
 * Ports are handed out in blocks. All blocks lie below the ephemeral range, so the operating system
 * never assigns their ports.
 */
const FIRST_PORT = 10_000;
const BLOCK_COUNT = 440;
const BLOCK_SIZE = 50;
const RELEASE_TIMEOUT_MS = 60_000;
const RELEASE_POLL_MS = 100;

/**
 * Allocates ports from blocks that this process has reserved. A port stays reserved even while no
 * socket is bound to it. So a stopped server keeps its port, and no server of another cluster
 * answers in its place. A block is reserved by a TCP socket that listens on its first port until
 * the process exits.
 */
export class PortBlocks {
  #nextPort = 0;
  #blockEnd = 0;
  /** The reservation in progress, shared by concurrent callers. */
  #reservation: Promise<void> | undefined;

  /** Returns an unused UDP port. Throws if all blocks are reserved. */
  async freePort(): Promise<number> {
    for (;;) {
      while (this.#nextPort === this.#blockEnd) {
        this.#reservation ??= this.#reserveBlock().finally(() => (this.#reservation = undefined));
        await this.#reservation;
      }
      const port = this.#nextPort;
      this.#nextPort += 1;
      if (await isFree(port)) return port;
    }
  }

  async #reserveBlock(): Promise<void> {
    const start = Math.floor(Math.random() * BLOCK_COUNT);
    for (let offset = 0; offset < BLOCK_COUNT; offset += 1) {
      const first = FIRST_PORT + ((start + offset) % BLOCK_COUNT) * BLOCK_SIZE;
      if (!(await reserveTcpPort(first))) continue;
      this.#nextPort = first + 1;
      this.#blockEnd = first + BLOCK_SIZE;
      return;
    }
    const lastPort = FIRST_PORT + BLOCK_COUNT * BLOCK_SIZE - 1;
    throw new Error(
      `cannot find a free port for a server: no block of ports from ${FIRST_PORT} to ${lastPort} ` +
        `could be reserved on ${LOOPBACK}; stop other demos or tests, and try again`,
    );
  }
}

const processBlocks = new PortBlocks();

/** Returns `count` different unused UDP ports. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await freePort());
  return ports;
}

/** A port of the loopback address for each server. */
export type Ports = ReadonlyMap<Uid, number>;

/** Returns a different unused UDP port for each server. */
export async function freePortsFor(uids: readonly Uid[]): Promise<Ports> {
  const ports = new Map<Uid, number>();
  for (const uid of uids) ports.set(uid, await freePort());
  return ports;
}

/** Returns an unused UDP port. This module gives it to no other process until this one exits. */
export function freePort(): Promise<number> {
  return processBlocks.freePort();
}

/**
 * Listens on a TCP port until the process exits. The socket does not keep the process alive.
 * Returns false if the port cannot be bound.
 */
function reserveTcpPort(port: number): Promise<boolean> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once('error', () => resolve(false));
    server.listen(port, LOOPBACK, () => resolve(true)).unref();
  });
}

/**
 * Waits until the UDP port of a killed server is free, or a timeout has passed. Wine can report the
 * exit of a process before it has closed the sockets.
 */
export async function waitForRelease(port: number): Promise<void> {
  if (process.platform !== 'win32') return;
  const deadlineMs = performance.now() + RELEASE_TIMEOUT_MS;
  while (!(await isFree(port)) && performance.now() < deadlineMs) await sleep(RELEASE_POLL_MS);
}

async function isFree(port: number): Promise<boolean> {
  const socket = createSocket('udp4');
  const free = await new Promise<boolean>((resolve) => {
    socket.once('error', () => resolve(false));
    socket.bind(port, LOOPBACK, () => resolve(true));
  });
  socket.close();
  return free;
}
