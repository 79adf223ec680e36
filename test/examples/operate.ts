/** Grows, repairs and restarts a cluster, while 32 callers count. One process runs all nodes. */
import assert from 'node:assert';
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { NodeError, type RunningNode, startNode } from 'multi-paxos-example';

const founders = { A: '127.0.0.1:4001', B: '127.0.0.1:4002', C: '127.0.0.1:4003' };
const joiners = { D: '127.0.0.1:4004', E: '127.0.0.1:4005', F: '127.0.0.1:4006' };
const machine = { initial: 0, apply: (n: number, by: number) => ({ state: n + by, result: null }) };
const nodes = new Map<string, RunningNode<number, number, null>>();
const anyNode = () => [...nodes.values()][randomInt(nodes.size)] ?? assert.fail('no node runs');

async function start(uid: string, newCluster = false) {
  const own = Object.entries(joiners).filter(([name]) => name === uid);
  const cluster = { ...founders, ...Object.fromEntries(own) };
  const options = { uid, cluster, machine, stateDirectory: 'state', dynamicMembers: true };
  const node = await startNode({ ...options, newCluster, join: own.length > 0 });
  nodes.set(uid, node);
  return node;
}

async function stop(uid: string) {
  const node = nodes.get(uid);
  nodes.delete(uid);
  await node?.close();
}

async function retry(call: (requestId?: string) => Promise<unknown>, id?: string): Promise<void> {
  try {
    await call(id);
  } catch (error) {
    if (!(error instanceof NodeError)) throw error;
    if (!['OUTCOME_UNKNOWN', 'UNAVAILABLE', 'STOPPED'].includes(error.code)) throw error;
    await retry(call, error.requestId ?? id);
  }
}

async function add(uid: string) {
  const node = await start(uid);
  await retry(() => node.addMember(uid)); // catches up, and then becomes a voter
}

async function restart(uid: string) {
  await stop(uid);
  const node = await start(uid);
  const applied = Math.max(...[...nodes.values()].map((peer) => peer.status().applied));
  for (;;) {
    const status = node.status();
    if (status.isVoting && status.hasQuorum && status.applied >= applied) return;
    await sleep(50);
  }
}

for (const uid of 'ABC') await start(uid, true);
let [sent, isDone] = [0, false];
const callers = Array.from({ length: 32 }, async () => {
  for (; !isDone; sent += 1) await retry((requestId) => anyNode().propose(1, { requestId }));
});

for (const uid of 'DE') await add(uid); // from three nodes to five
await stop('A'); // A never comes back, so F replaces it
await retry(() => anyNode().removeMember('A'));
await add('F');
await retry(() => anyNode().handOver('F'));
for (const uid of 'BCDEF') await restart(uid);

isDone = true;
await Promise.all(callers);
const voters = (await anyNode().listMembers()).filter(({ isVoter }) => isVoter);
console.log(`${voters.map(({ uid }) => uid)} have counted ${await anyNode().read()} of ${sent}`);
for (const uid of 'BCDEF') await stop(uid);
