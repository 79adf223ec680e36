/** A whole server: the real layers, a socket and a file. It votes beside real servers. */
import type { Clock } from '../../environment.ts';
import type { ReplicaEvent } from '../../events/replica-events.ts';
import { ReplicatedValue } from '../../replicated-value.ts';
import { BackoffResolution } from '../../resolution-strategy.ts';
import { CatchUp } from '../../sync-strategy.ts';
import { printable } from '../../trace/printable.ts';
import { UpdateQueue } from '../../update-queue.ts';
import { readArguments } from './arguments.ts';
import { SmallMessenger } from './messenger.ts';
import { SmallStateFile } from './state-file.ts';

class SmallReplica extends UpdateQueue(BackoffResolution(CatchUp(ReplicatedValue))) {}

const clock: Clock = {
  now: () => performance.now(),
  wallNow: () => Date.now(),
  after(delayMs, callback) {
    const timeout = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timeout) };
  },
};

/** Prints the value at the start, and whenever the chain has advanced. */
function trace({ event }: ReplicaEvent): void {
  if (event !== 'start' && event !== 'advance') return;
  const value = printable(JSON.stringify(replica.chain.currentValue));
  console.log(`·   ${event}: the value is ${value}, and #${replica.instanceNumber} is open`);
}

const { uid, cluster, statePath } = readArguments();
const messenger = new SmallMessenger(cluster);
const storage = new SmallStateFile(statePath);
const environment = { messenger, storage, clock, random: Math.random, trace };
const replica = new SmallReplica(uid, [...cluster.keys()], environment);
messenger.listen(replica);
