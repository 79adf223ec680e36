/** Three replicas and a client in one process: write a value, stop a replica, read it back. */
import { ClientAnswers } from 'multi-paxos-example/client-answers';
import { ClientSession, type SessionRequest } from 'multi-paxos-example/client-session';
import type { Clock, Environment } from 'multi-paxos-example/environment';
import type { Reply } from 'multi-paxos-example/messages';
import { ReplicatedValue } from 'multi-paxos-example/replicated-value';
import { BackoffResolution } from 'multi-paxos-example/resolution-strategy';
import { CatchUp } from 'multi-paxos-example/sync-strategy';
import { UpdateQueue } from 'multi-paxos-example/update-queue';

class Replica extends ClientAnswers(UpdateQueue(BackoffResolution(CatchUp(ReplicatedValue)))) {}

const UIDS = ['A', 'B', 'C'];
/** The running replicas. A message for any other replica is lost. */
const running = new Map<string, Replica>();

const clock: Clock = {
  now: () => performance.now(),
  wallNow: () => Date.now(),
  after: (delayMs, callback) => {
    const timeout = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timeout) };
  },
};

/** Stands in for the network. A message must not arrive while its sender is still running. */
function deliverLater(deliver: () => void): void {
  setTimeout(deliver, 0);
}

function createEnvironment(uid: string): Environment {
  // A real server must write the state to a file and fsync it before `save` returns.
  let savedState: unknown = null;
  return {
    clock,
    random: Math.random,
    messenger: {
      send: (peers, message) => {
        for (const peer of peers) deliverLater(() => running.get(peer)?.receive(uid, message));
      },
      reply: (_client, reply) => deliverLater(() => session.receive(uid, reply)),
    },
    storage: {
      load: () => savedState,
      save: (state) => {
        savedState = state;
      },
    },
    trace: () => {},
  };
}

// A session's id is 16 lowercase hexadecimal digits, and must never be used for another session.
const sessionId = crypto.randomUUID().replaceAll('-', '').slice(-16);
const session = new ClientSession(sessionId, UIDS, {
  after: clock.after,
  send: (uid, message) => {
    deliverLater(() => running.get(uid)?.receiveFromClient('client', message));
  },
});

/** Sends a request to `server`, and to other replicas if `server` does not answer. */
function ask(server: string, request: SessionRequest): Promise<Reply> {
  return new Promise((resolve, reject) => {
    session.inquire(request, { server, timeoutMs: 60_000, mayMove: true }, (result) => {
      if (result.outcome === 'answered') resolve(result.reply);
      else reject(new Error(`${result.outcome}: ${result.lastWord}`));
    });
  });
}

function stop(uid: string): void {
  running.get(uid)?.stop();
  running.delete(uid);
}

for (const uid of UIDS) {
  const replica = new Replica(uid, UIDS, createEnvironment(uid));
  running.set(uid, replica);
  replica.start();
}

const written = await ask('A', { type: 'request', value: 'hello' });
console.log(`write: ${written.type}`);

stop('A');
const read = await ask('B', { type: 'read', isLocal: false });
if (read.type === 'value') console.log(`read without A: ${read.value}`);

for (const uid of UIDS) stop(uid);
