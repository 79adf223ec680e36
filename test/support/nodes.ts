/** Starts nodes of the library in the test's own process, over loopback UDP. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import {
  type LocalState,
  type Machine,
  NodeError,
  type NodeErrorCode,
  type NodeOptions,
  type NodeStatus,
  type RunningNode,
  startNode,
} from '../../src/library/exports/index.ts';
import { freePort, TEST_TIMEOUT_MS, temporaryDirectory } from './processes.ts';

/** The options of a call that must succeed, however slow the machine is. */
export const PATIENT = { timeoutMs: TEST_TIMEOUT_MS };

export const COUNTER: Machine<number, number, number> = {
  initial: 0,
  apply: (sum, by) => ({ state: sum + by, result: sum + by }),
};

/**
 * Reserves the addresses of a cluster, and returns a function that starts one of its nodes. At its
 * first start, a node gets `newCluster`, so that a test can leave a peer out.
 */
export async function prepareNodes(t: TestContext, uids = 'ABC') {
  const cluster: Record<string, string> = {};
  for (const uid of uids) cluster[uid] = `127.0.0.1:${await freePort()}`;
  const started: { close(): Promise<void> }[] = [];
  const startedUids = new Set<string>();
  t.after(async () => {
    for (const node of started) await node.close();
  });
  const stateDirectory = temporaryDirectory(t);
  const start = async <State, Command, Result>(
    uid: string,
    machine: Machine<State, Command, Result>,
    options: Partial<NodeOptions<State, Command, Result>> = {},
  ): Promise<RunningNode<State, Command, Result>> => {
    const directory = options.stateDirectory ?? stateDirectory;
    const hasFiles = () =>
      ['ids', 'journal'].some((end) => existsSync(join(directory, `${uid}.${end}`)));
    const newCluster = !startedUids.has(uid) && !options.rejoin && !options.join && !hasFiles();
    const defaults = { uid, cluster, stateDirectory, machine, newCluster, onWarning: () => {} };
    const node = await startNode({ ...defaults, ...options });
    started.push(node);
    startedUids.add(uid);
    return node;
  };
  const startThree = <State, Command, Result>(machine: Machine<State, Command, Result>) => {
    const found = async (uid: string) => {
      const node = await start(uid, machine, { newCluster: false });
      await statusOf(node, ({ isVoting }) => isVoting);
      return node;
    };
    return Promise.all([found('A'), found('B'), found('C')]);
  };
  /** Adds the cluster's floor to a request id, as an error does. A must have saved the floor. */
  const withFloor = (requestId: string) => {
    const journal = readFileSync(join(stateDirectory, 'A.journal'), 'utf8');
    // The first instance may have had other proposals. The chosen one is saved last.
    return `${requestId}-${[...journal.matchAll(/"floor ([0-9]+)"/g)].at(-1)?.[1]}`;
  };
  return { cluster, stateDirectory, start, startThree, withFloor };
}

type Subscribe<Value> = (listener: (value: Value) => void) => () => void;

function firstValue<Value>(subscribe: Subscribe<Value>, isWanted: (value: Value) => boolean) {
  return new Promise<Value>((resolve) => {
    const unsubscribe = subscribe((value) => {
      if (!isWanted(value)) return;
      unsubscribe();
      resolve(value);
    });
  });
}

/** Waits until a node tells its subscribers of a wanted status. */
export function statusOf(
  node: { subscribeToStatus: Subscribe<NodeStatus> },
  isWanted: (status: NodeStatus) => boolean,
) {
  return firstValue(node.subscribeToStatus, isWanted);
}

/** Waits until a node tells its subscribers of a wanted state. */
export function stateOf<State>(
  node: Pick<RunningNode<State, never, unknown>, 'subscribe'>,
  isWanted: (local: LocalState<State>) => boolean,
) {
  return firstValue(node.subscribe, isWanted);
}

/** Asserts that a promise rejects with this code and a matching message. Returns the error. */
export async function assertFails(promise: Promise<unknown>, code: NodeErrorCode, message = /./) {
  const error = await promise.then(
    (value) => assert.fail(`expected ${code}, got ${JSON.stringify(value)}`),
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof NodeError, `expected a NodeError, got ${error}`);
  assert.equal(error.code, code, error.message);
  assert.match(error.message, message);
  return error;
}
