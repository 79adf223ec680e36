/** Tests `ClientSession` in virtual time. The tests play the servers. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { Uid } from '../../../src/composable-paxos.ts';
import {
  ClientSession,
  FIRST_RETRY_DELAY_MS,
  MAX_RETRY_DELAY_MS,
  type Options,
  type Outcome,
  type SessionRequest,
} from '../../../src/layers/clients/session.ts';
import type { ClientMessage, Reply } from '../../../src/messages.ts';
import { TimerQueue } from '../../../src/simulator/world/timer-queue.ts';

const CLIENT = '0123456789abcdef';
const UIDS = ['A', 'B', 'C'];
const SET: SessionRequest = { type: 'request', value: 'x' };
const READ: SessionRequest = { type: 'read', isLocal: false };
const LOCAL_READ: SessionRequest = { type: 'read', isLocal: true };
const FROM_A: Options = { server: 'A', timeoutMs: 10_000, mayMove: true };

/** A session under test. Records each server it asks and when, and the outcome of each request. */
class Harness {
  readonly sends: [number, Uid][] = [];
  readonly messages: ClientMessage[] = [];
  readonly outcomes: Outcome[] = [];
  nowMs = 0;
  readonly session: ClientSession;
  readonly #timers = new TimerQueue();

  constructor() {
    this.session = new ClientSession(CLIENT, UIDS, {
      after: (delayMs, act) => {
        const entry = this.#timers.add(this.nowMs + delayMs, act);
        return {
          cancel: () => {
            entry.act = null;
          },
        };
      },
      send: (to, message) => {
        this.sends.push([this.nowMs, to]);
        this.messages.push(message);
      },
    });
  }

  ask(request: SessionRequest, options: Partial<Options> = {}): this {
    this.session.inquire(request, { ...FROM_A, ...options }, (outcome) => {
      this.outcomes.push(outcome);
    });
    return this;
  }

  /** Starts a write, and answers its `reach` query from all servers so that the request is sent. */
  set(options: Partial<Options> = {}): this {
    this.ask(SET, options);
    for (const uid of UIDS) this.session.receive(uid, reachedReply(this.latestId, REACHED));
    this.sends.splice(0, this.sends.length - 1);
    this.messages.splice(0, this.messages.length - 1);
    return this;
  }

  get latestId(): string {
    const latest = this.messages.at(-1);
    return latest !== undefined && 'requestId' in latest ? latest.requestId : '';
  }

  /** Advances the clock by `ms`, and fires the timers that become due. */
  wait(ms: number): this {
    const untilMs = this.nowMs + ms;
    while (this.#timers.nextAtMs <= untilMs) {
      const { act, atMs } = this.#timers.pop() ?? {};
      this.nowMs = atMs ?? untilMs;
      act?.();
    }
    this.nowMs = untilMs;
    return this;
  }

  /** The servers that it asked, in order. */
  get serverOrder(): string {
    return this.sends.map(([, uid]) => uid).join('');
  }
}

const REACHED = 7;
/** Returns the id of the n-th write. Each write is preceded by a `reach` query with its own id. */
const writeId = (n: number) => `${CLIENT}-${REACHED}-${2 * n}`;
const FIRST_ID = `${CLIENT}-1-1`;
const chosen = (number = 1): Reply => {
  return { type: 'chosen', requestId: writeId(number), instanceNumber: REACHED };
};
const valueReply = (isCurrent: boolean): Reply => {
  return { type: 'value', requestId: FIRST_ID, instanceNumber: REACHED, value: 'x', isCurrent };
};
const reachedReply = (requestId: string, instanceNumber: number): Reply => {
  return { type: 'reached', requestId, instanceNumber };
};
const refused = (master: Uid | null, why = 'not me'): Reply => {
  return { type: 'refused', requestId: writeId(1), master, why, isFinal: false };
};

suite('ClientSession', () => {
  test('does not ask for the current instance number if it already knows a recent one', () => {
    const client = new Harness().ask(SET, { reached: 40 });
    const requestId = `${CLIENT}-40-1`;
    assert.deepEqual(client.messages, [{ type: 'request', value: 'x', requestId }]);
  });

  test('reports the answer, and then neither retries nor times out', () => {
    const client = new Harness().set();
    assert.deepEqual(client.messages, [{ type: 'request', value: 'x', requestId: writeId(1) }]);
    assert.equal(client.session.receive('A', chosen()), true);
    assert.deepEqual(client.outcomes, [{ outcome: 'answered', server: 'A', reply: chosen() }]);
    client.wait(60_000);
    assert.equal(client.serverOrder, 'A', 'no further request is sent');
    assert.equal(client.outcomes.length, 1, 'no timeout is reported');
  });

  test('asks for the current instance number before a membership change, as for a write', () => {
    const emptyChange = { remove: [], vote: {}, join: {}, follow: {}, isForced: false };
    const client = new Harness().ask({ type: 'change', ...emptyChange });
    assert.deepEqual(client.messages[0], { type: 'reach', requestId: FIRST_ID });
  });

  test('puts the highest instance number that a quorum reports into its request id', () => {
    const client = new Harness().ask(SET);
    assert.deepEqual(client.messages, Array(3).fill({ type: 'reach', requestId: FIRST_ID }));
    assert.equal(client.session.receive('B', reachedReply(FIRST_ID, 3)), true);
    assert.equal(client.serverOrder, 'ABC', 'one reply is not a quorum');
    assert.equal(client.session.receive('C', reachedReply(FIRST_ID, REACHED)), true);
    assert.deepEqual(client.messages[3], { type: 'request', value: 'x', requestId: writeId(1) });
    assert.deepEqual([client.serverOrder, client.outcomes.length], ['ABCA', 0]);
    assert.equal(client.session.receive('A', reachedReply(FIRST_ID, 99)), false, 'too late');
  });

  test('gets the instance number by a local read if a server ignores the direct query', () => {
    const client = new Harness().ask(SET, { mayMove: false }).wait(FIRST_RETRY_DELAY_MS);
    const read = { type: 'read', isLocal: true, requestId: FIRST_ID };
    assert.deepEqual(client.messages, [{ type: 'reach', requestId: FIRST_ID }, read]);
    assert.equal(client.session.receive('A', valueReply(false)), true);
    assert.equal(client.latestId, writeId(1));
  });

  test('uses the instance numbers reported so far if no quorum replies in time', () => {
    const client = new Harness().ask(SET);
    client.session.receive('B', reachedReply(FIRST_ID, REACHED));
    client.wait(FIRST_RETRY_DELAY_MS);
    assert.deepEqual([client.serverOrder, client.latestId], ['ABCA', writeId(1)]);
  });

  test('ignores an instance number in a reply with the wrong sender, id or type', () => {
    const client = new Harness().ask(SET, { mayMove: false });
    assert.equal(client.session.receive('B', reachedReply(FIRST_ID, 99)), false);
    assert.equal(client.session.receive('A', reachedReply(writeId(1), 99)), false);
    assert.equal(client.session.receive('A', { ...chosen(), requestId: FIRST_ID }), false);
    client.wait(FIRST_RETRY_DELAY_MS);
    assert.equal(client.serverOrder, 'AA', 'the reach query is repeated');
    assert.equal(client.latestId, FIRST_ID);
    assert.equal(client.session.receive('A', reachedReply(FIRST_ID, REACHED)), true);
    assert.equal(client.latestId, writeId(1));
  });

  test('reports the request as not sent if no server supplies an instance number', () => {
    const timeoutMs = 4 * FIRST_RETRY_DELAY_MS;
    const client = new Harness().ask(SET, { timeoutMs }).wait(timeoutMs);
    assert.equal(client.serverOrder, 'ABC'.repeat(3));
    assert.deepEqual(
      client.sends.flatMap(([atMs, uid]) => (uid === 'A' ? [atMs] : [])),
      [0, FIRST_RETRY_DELAY_MS, 3 * FIRST_RETRY_DELAY_MS],
    );
    const lastWord = 'no server has answered';
    assert.deepEqual(client.outcomes, [{ outcome: 'not asked', lastWord }]);
  });

  test('retries a silent server with capped backoff, then moves to the next one', () => {
    const delays = Array.from({ length: 7 }, (_, retry) =>
      Math.min(FIRST_RETRY_DELAY_MS * 2 ** retry, MAX_RETRY_DELAY_MS),
    );
    const client = new Harness().set({ timeoutMs: 8 * MAX_RETRY_DELAY_MS });
    for (const delayMs of delays) client.wait(delayMs);
    assert.equal(client.serverOrder, 'AABBCABC');
    const times = client.sends.map(([atMs]) => atMs);
    const waits = times.map((atMs, index) => atMs - (times[index - 1] ?? 0));
    assert.deepEqual(waits, [0, ...delays]);
    assert.equal(new Set(client.messages.map((message) => JSON.stringify(message))).size, 1);
  });

  test('never switches to another server if the mayMove option is false', () => {
    const client = new Harness()
      .ask(LOCAL_READ, { mayMove: false })
      .wait(15 * FIRST_RETRY_DELAY_MS);
    const { latestId, serverOrder } = client;
    assert.match(serverOrder, /^A{4,}$/);
    assert.equal(client.session.receive('A', { ...refused('B'), requestId: latestId }), true);
    assert.equal(client.serverOrder, serverOrder);
  });

  test('reports an unknown outcome and the last refusal when it times out', () => {
    const silent = new Harness().set({ timeoutMs: 1_000 }).wait(999);
    assert.deepEqual(silent.outcomes, []);
    silent.wait(1);
    assert.deepEqual(silent.outcomes, [{ outcome: 'unknown', lastWord: 'no server has answered' }]);
    const sendCount = silent.sends.length;
    silent.wait(60_000);
    assert.equal(silent.sends.length, sendCount, 'no further request is sent');
    assert.equal(silent.session.receive('A', chosen()), false, 'a late reply is ignored');
    assert.equal(silent.outcomes.length, 1);

    const refusedClient = new Harness().set({ timeoutMs: 1_000 });
    refusedClient.session.receive('A', refused(null, 'I know of no master'));
    refusedClient.wait(1_000);
    const lastWord = 'A says: I know of no master';
    assert.deepEqual(refusedClient.outcomes, [{ outcome: 'unknown', lastWord }]);
  });

  test('allows one request at a time, and gives the next one a new id', () => {
    const client = new Harness().set();
    assert.throws(() => client.ask(READ), /one request at a time/);
    client.session.receive('A', chosen());
    client.set();
    assert.equal(
      client.session.receive('A', chosen(1)),
      false,
      'this reply is for the first request',
    );
    assert.equal(client.session.receive('A', chosen(2)), true);
    assert.equal(client.outcomes.length, 2);
  });

  test('allows a new request from within the callback of the previous one', () => {
    const client = new Harness();
    client.session.inquire(READ, FROM_A, () => client.set());
    client.session.receive('A', valueReply(true));
    client.session.receive('A', { ...chosen(), requestId: client.latestId });
    assert.equal(client.outcomes.length, 1);
  });
});

suite('After a refusal, ClientSession', () => {
  test('retries the same server after a delay if the refusal names no other master', () => {
    for (const master of [null, 'A']) {
      const client = new Harness().set();
      client.session.receive('A', refused(master));
      assert.equal(client.serverOrder, 'A');
      client.wait(FIRST_RETRY_DELAY_MS);
      assert.equal(client.serverOrder, 'AA');
    }
  });

  test('resets its retry backoff to the initial delay', () => {
    for (const mayMove of [true, false]) {
      const client: Harness = new Harness().ask(READ, { mayMove }).wait(7 * FIRST_RETRY_DELAY_MS);
      const before: string = client.serverOrder;
      const currentServer = client.sends.at(-1)?.[1] ?? '';
      client.session.receive(currentServer, { ...refused(null), requestId: FIRST_ID });
      client.wait(FIRST_RETRY_DELAY_MS - 1);
      assert.equal(client.serverOrder, before);
      client.wait(1);
      assert.equal(client.serverOrder.length, before.length + 1);
    }
  });

  test('gives up on "store is full", and says if another server may still apply the write', () => {
    const why = 'the store is full';
    const full = { ...refused(null, why), isFull: true };
    const client = new Harness().set().wait(0);
    client.session.receive('A', full);
    const lastWord = `A says: ${why}`;
    const marks = { isProvisional: true, wasResent: false, isFull: true };
    assert.deepEqual(client.outcomes, [{ outcome: 'refused', lastWord, ...marks }]);
    const retriedClient = new Harness().set().wait(7 * FIRST_RETRY_DELAY_MS);
    retriedClient.session.receive('A', full);
    assert.deepEqual(retriedClient.outcomes, [
      { outcome: 'refused', lastWord, ...marks, wasResent: true },
    ]);
  });

  test('gives up on a provisional refusal, and says whether it has sent other copies', () => {
    for (const wasResent of [false, true]) {
      const client = new Harness().set().wait(wasResent ? FIRST_RETRY_DELAY_MS : 0);
      const refusal = { ...refused(null, 'no'), isFinal: true, isProvisional: true };
      client.session.receive('A', refusal);
      assert.deepEqual(client.outcomes, [
        { outcome: 'refused', lastWord: 'A says: no', isProvisional: true, wasResent },
      ]);
    }
  });

  test('takes the refusal of a transfer as provisional, even if the server omits that', () => {
    const client = new Harness().ask({ type: 'transfer', to: 'B' });
    const refusal = { ...refused(null), requestId: client.latestId, isFinal: true };
    client.session.receive('A', refusal);
    const [outcome] = client.outcomes;
    assert.ok(outcome?.outcome === 'refused' && outcome.isProvisional);
  });

  test('gives up if the refusal is final', () => {
    const client = new Harness().set().wait(7 * FIRST_RETRY_DELAY_MS);
    assert.equal(client.serverOrder, 'AABB');
    const finalRefusal = { ...refused('C', 'no need to shout'), isFinal: true };
    assert.equal(
      client.session.receive('A', finalRefusal),
      true,
      'any contacted server may refuse',
    );
    const lastWord = 'A says: no need to shout';
    assert.deepEqual(client.outcomes, [{ outcome: 'refused', lastWord }]);
    client.wait(60_000);
    assert.equal(client.serverOrder, 'AABB', 'no further request is sent');
  });

  test('ignores a late redirect from a server that it has already left', () => {
    const client = new Harness().set();
    client.session.receive('A', refused('C'));
    client.session.receive('A', refused('B'));
    assert.equal(client.serverOrder, 'AC');
  });

  test('breaks out of a redirect loop between two servers and tries the third', () => {
    const client = new Harness();
    const redirect = (to: Uid) => client.session.receive(to, refused(to === 'A' ? 'B' : 'A'));
    let answered = 0;
    // An answer cannot come before `send` has returned.
    const answerLater = () => {
      for (; answered < client.sends.length; answered += 1) {
        redirect(client.sends[answered]?.[1] ?? '');
      }
    };
    client.set();
    answerLater();
    assert.equal(client.serverOrder, 'ABAB', 'at most one redirect per server is followed');
    client.wait(FIRST_RETRY_DELAY_MS);
    assert.equal(client.serverOrder, 'ABABC');
    answerLater();
    assert.equal(client.serverOrder, 'ABABCABA', 'the redirect limit is reset after a retry');
  });
});

suite('ClientSession ignores', () => {
  const cases: readonly (readonly [string, SessionRequest, Uid, Reply])[] = [
    ['an answer from a server that was never asked', SET, 'B', chosen()],
    ['a refusal from a server that was never asked', SET, 'B', refused('C')],
    ['an answer to another request of this client', SET, 'A', chosen(2)],
    ['an answer to another client', SET, 'A', { ...chosen(), requestId: 'fedcba9876543210-7-2' }],
    ['a value in reply to a write', SET, 'A', { ...valueReply(true), requestId: writeId(1) }],
    ['"chosen" in reply to a read', READ, 'A', { ...chosen(), requestId: FIRST_ID }],
    [
      'a possibly stale value in reply to a read that requires a current one',
      READ,
      'A',
      valueReply(false),
    ],
    ['a value in reply to a status request', { type: 'status' }, 'A', valueReply(true)],
  ];
  for (const [title, request, from, reply] of cases) {
    test(title, () => {
      const client = request === SET ? new Harness().set() : new Harness().ask(request);
      assert.equal(client.session.receive(from, reply), false);
      assert.deepEqual([client.serverOrder, client.outcomes.length], ['A', 0]);
    });
  }
});

test('ClientSession accepts a possibly stale value in reply to a local read', () => {
  for (const isCurrent of [true, false]) {
    const client = new Harness().ask(LOCAL_READ);
    assert.equal(client.session.receive('A', valueReply(isCurrent)), true);
  }
});
