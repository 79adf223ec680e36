/** Tests `ClientSession` in virtual time. The tests play the servers. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import {
  ASK_AGAIN_MS,
  ClientSession,
  type Inquiry,
  type Options,
  type Outcome,
} from '../../src/client/session.ts';
import type { Uid } from '../../src/composable-paxos.ts';
import type { ClientMessage, Reply } from '../../src/messages.ts';
import { Agenda } from '../../src/time/timer-queue.ts';

const CLIENT = '0123456789abcdef';
const UIDS = ['A', 'B', 'C'];
const SET: Inquiry = { type: 'request', value: 'x' };
const READ: Inquiry = { type: 'read', isLocal: false };
const LOCAL_READ: Inquiry = { type: 'read', isLocal: true };
const FROM_A: Options = { server: 'A', timeoutMs: 10_000, mayMove: true };

/** A session under test. Records each server it asks and when, and the outcome of each request. */
class Scene {
  readonly asked: [number, Uid][] = [];
  readonly messages: ClientMessage[] = [];
  readonly outcomes: Outcome[] = [];
  nowMs = 0;
  readonly session: ClientSession;
  readonly #agenda = new Agenda();

  constructor() {
    this.session = new ClientSession(CLIENT, UIDS, {
      after: (delayMs, act) => {
        const entry = this.#agenda.add(this.nowMs + delayMs, act);
        return {
          cancel: () => {
            entry.act = null;
          },
        };
      },
      send: (to, message) => {
        this.asked.push([this.nowMs, to]);
        this.messages.push(message);
      },
    });
  }

  ask(question: Inquiry, options: Partial<Options> = {}): this {
    this.session.inquire(question, { ...FROM_A, ...options }, (outcome) => {
      this.outcomes.push(outcome);
    });
    return this;
  }

  /** Starts a write, and answers its `reach` query from all servers so that the request is sent. */
  set(options: Partial<Options> = {}): this {
    this.ask(SET, options);
    for (const uid of UIDS) this.session.receive(uid, told(this.latestId, REACHED));
    this.asked.splice(0, this.asked.length - 1);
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
    while (this.#agenda.nextAtMs <= untilMs) {
      const { act, atMs } = this.#agenda.take() ?? {};
      this.nowMs = atMs ?? untilMs;
      act?.();
    }
    this.nowMs = untilMs;
    return this;
  }

  /** The servers that it asked, in order. */
  get path(): string {
    return this.asked.map(([, uid]) => uid).join('');
  }
}

const REACHED = 7;
/** Returns the id of the n-th write. Each write is preceded by a `reach` query with its own id. */
const idOf = (n: number) => `${CLIENT}-${REACHED}-${2 * n}`;
const FIRST_ID = `${CLIENT}-1-1`;
const chosen = (number = 1): Reply => {
  return { type: 'chosen', requestId: idOf(number), instanceNumber: REACHED };
};
const valueReply = (isCurrent: boolean): Reply => {
  return { type: 'value', requestId: FIRST_ID, instanceNumber: REACHED, value: 'x', isCurrent };
};
const told = (requestId: string, instanceNumber: number): Reply => {
  return { type: 'reached', requestId, instanceNumber };
};
const refused = (master: Uid | null, why = 'not me'): Reply => {
  return { type: 'refused', requestId: idOf(1), master, why, isFinal: false };
};

suite('ClientSession', () => {
  test('skips the reach query if it already knows a recent instance number', () => {
    const scene = new Scene().ask(SET, { reached: 40 });
    const requestId = `${CLIENT}-40-1`;
    assert.deepEqual(scene.messages, [{ type: 'request', value: 'x', requestId }]);
  });

  test('reports the answer, and then neither retries nor times out', () => {
    const scene = new Scene().set();
    assert.deepEqual(scene.messages, [{ type: 'request', value: 'x', requestId: idOf(1) }]);
    assert.equal(scene.session.receive('A', chosen()), true);
    assert.deepEqual(scene.outcomes, [{ outcome: 'answered', server: 'A', reply: chosen() }]);
    scene.wait(60_000);
    assert.equal(scene.path, 'A', 'it asks no more');
    assert.equal(scene.outcomes.length, 1, 'and it does not time out');
  });

  test('sends a reach query before a membership change, too', () => {
    const nothing = { remove: [], vote: {}, join: {}, follow: {}, isForced: false };
    const scene = new Scene().ask({ type: 'change', ...nothing });
    assert.deepEqual(scene.messages[0], { type: 'reach', requestId: FIRST_ID });
  });

  test('puts the highest instance number that a quorum reports into its request id', () => {
    const scene = new Scene().ask(SET);
    assert.deepEqual(scene.messages, Array(3).fill({ type: 'reach', requestId: FIRST_ID }));
    assert.equal(scene.session.receive('B', told(FIRST_ID, 3)), true);
    assert.equal(scene.path, 'ABC', 'one of three may be far behind');
    assert.equal(scene.session.receive('C', told(FIRST_ID, REACHED)), true);
    assert.deepEqual(scene.messages[3], { type: 'request', value: 'x', requestId: idOf(1) });
    assert.deepEqual([scene.path, scene.outcomes.length], ['ABCA', 0]);
    assert.equal(scene.session.receive('A', told(FIRST_ID, 99)), false, 'too late');
  });

  test('falls back to a local read if a server ignores the reach query', () => {
    const scene = new Scene().ask(SET, { mayMove: false }).wait(ASK_AGAIN_MS);
    const read = { type: 'read', isLocal: true, requestId: FIRST_ID };
    assert.deepEqual(scene.messages, [{ type: 'reach', requestId: FIRST_ID }, read]);
    assert.equal(scene.session.receive('A', valueReply(false)), true);
    assert.equal(scene.latestId, idOf(1));
  });

  test('uses the reach replies that it has if no quorum replies in time', () => {
    const scene = new Scene().ask(SET);
    scene.session.receive('B', told(FIRST_ID, REACHED));
    scene.wait(ASK_AGAIN_MS);
    assert.deepEqual([scene.path, scene.latestId], ['ABCA', idOf(1)]);
  });

  test('ignores reach replies with the wrong sender, id or type', () => {
    const scene = new Scene().ask(SET, { mayMove: false });
    assert.equal(scene.session.receive('B', told(FIRST_ID, 99)), false);
    assert.equal(scene.session.receive('A', told(idOf(1), 99)), false);
    assert.equal(scene.session.receive('A', { ...chosen(), requestId: FIRST_ID }), false);
    scene.wait(ASK_AGAIN_MS);
    assert.equal(scene.path, 'AA', 'it still asks how far the chain is');
    assert.equal(scene.latestId, FIRST_ID);
    assert.equal(scene.session.receive('A', told(FIRST_ID, REACHED)), true);
    assert.equal(scene.latestId, idOf(1));
  });

  test('reports that its request was not sent if no server answers the reach query', () => {
    const scene = new Scene().ask(SET, { timeoutMs: 1_000 }).wait(1_000);
    assert.equal(scene.path, 'ABC'.repeat(3));
    assert.deepEqual(
      scene.asked.flatMap(([atMs, uid]) => (uid === 'A' ? [atMs] : [])),
      [0, 300, 900],
    );
    const lastWord = 'no server has answered';
    assert.deepEqual(scene.outcomes, [{ outcome: 'not asked', lastWord }]);
  });

  test('retries a silent server with capped backoff, then moves to the next one', () => {
    const scene = new Scene().set({ timeoutMs: 60_000 }).wait(17_000);
    assert.equal(scene.path, 'AABBCABC');
    const times = scene.asked.map(([atMs]) => atMs);
    const waits = times.map((atMs, index) => atMs - (times[index - 1] ?? 0));
    assert.deepEqual(waits, [0, 300, 600, 1_200, 2_400, 4_000, 4_000, 4_000]);
    assert.equal(new Set(scene.messages.map((message) => JSON.stringify(message))).size, 1);
  });

  test('stays with its server if mayMove is false', () => {
    const scene = new Scene().ask(LOCAL_READ, { mayMove: false }).wait(5_000);
    assert.equal(scene.path, 'AAAAA');
    const { latestId: requestId } = scene;
    assert.equal(scene.session.receive('A', { ...refused('B'), requestId }), true);
    assert.equal(scene.path, 'AAAAA');
  });

  test('reports an unknown outcome and the last refusal when it times out', () => {
    const silent = new Scene().set({ timeoutMs: 1_000 }).wait(999);
    assert.deepEqual(silent.outcomes, []);
    silent.wait(1);
    assert.deepEqual(silent.outcomes, [{ outcome: 'unknown', lastWord: 'no server has answered' }]);
    const asked = silent.asked.length;
    silent.wait(60_000);
    assert.equal(silent.asked.length, asked, 'it asks no more');
    assert.equal(silent.session.receive('A', chosen()), false, 'late is too late');
    assert.equal(silent.outcomes.length, 1);

    const unhappy = new Scene().set({ timeoutMs: 1_000 });
    unhappy.session.receive('A', refused(null, 'there is no master yet'));
    unhappy.wait(1_000);
    const lastWord = 'A says: there is no master yet';
    assert.deepEqual(unhappy.outcomes, [{ outcome: 'unknown', lastWord }]);
  });

  test('allows one request at a time, and gives the next one a new id', () => {
    const scene = new Scene().set();
    assert.throws(() => scene.ask(READ), /one request at a time/);
    scene.session.receive('A', chosen());
    scene.set();
    assert.equal(scene.session.receive('A', chosen(1)), false, 'that answers the first one');
    assert.equal(scene.session.receive('A', chosen(2)), true);
    assert.equal(scene.outcomes.length, 2);
  });

  test('allows a new request from within the callback of the previous one', () => {
    const scene = new Scene();
    scene.session.inquire(READ, FROM_A, () => scene.set());
    scene.session.receive('A', valueReply(true));
    scene.session.receive('A', { ...chosen(), requestId: scene.latestId });
    assert.equal(scene.outcomes.length, 1);
  });
});

suite('After a refusal, ClientSession', () => {
  test('retries the same server after a delay if the refusal names no other master', () => {
    for (const master of [null, 'A']) {
      const scene = new Scene().set();
      scene.session.receive('A', refused(master));
      assert.equal(scene.path, 'A');
      scene.wait(ASK_AGAIN_MS);
      assert.equal(scene.path, 'AA');
    }
  });

  test('resets its backoff, however long it has waited before', () => {
    for (const mayMove of [true, false]) {
      const scene: Scene = new Scene().ask(READ, { mayMove }).wait(2_200);
      const before: string = scene.path;
      const now = scene.asked.at(-1)?.[1] ?? '';
      scene.session.receive(now, { ...refused(null), requestId: FIRST_ID });
      scene.wait(ASK_AGAIN_MS - 1);
      assert.equal(scene.path, before);
      scene.wait(1);
      assert.equal(scene.path.length, before.length + 1);
    }
  });

  test('gives up on a full store, unless another server may have taken the request', () => {
    const why = 'the store is full';
    const full = { ...refused(null, why), isFull: true };
    const scene = new Scene().set().wait(0);
    scene.session.receive('A', full);
    const lastWord = `A says: ${why}`;
    assert.deepEqual(scene.outcomes, [{ outcome: 'refused', lastWord, isFull: true }]);
    const unsure = new Scene().set().wait(2_200);
    unsure.session.receive('A', full);
    assert.deepEqual(unsure.outcomes, [], 'the first server may only be slow');
  });

  test('gives up if the refusal is final', () => {
    const scene = new Scene().set().wait(2_200);
    assert.equal(scene.path, 'AABB');
    const never = { ...refused('C', 'no need to shout'), isFinal: true };
    assert.equal(scene.session.receive('A', never), true, 'any server that was asked may say so');
    const lastWord = 'A says: no need to shout';
    assert.deepEqual(scene.outcomes, [{ outcome: 'refused', lastWord }]);
    scene.wait(60_000);
    assert.equal(scene.path, 'AABB', 'it asks no more');
  });

  test('ignores a redirect from a server that it has already left', () => {
    const scene = new Scene().set();
    scene.session.receive('A', refused('C'));
    scene.session.receive('A', refused('B'));
    assert.equal(scene.path, 'AC');
  });

  test('breaks out of a redirect loop between two servers and tries the third', () => {
    const scene = new Scene();
    const sendOn = (to: Uid) => scene.session.receive(to, refused(to === 'A' ? 'B' : 'A'));
    let answered = 0;
    // An answer cannot come before `send` has returned.
    const answerLater = () => {
      for (; answered < scene.asked.length; answered += 1) {
        sendOn(scene.asked[answered]?.[1] ?? '');
      }
    };
    scene.set();
    answerLater();
    assert.equal(scene.path, 'ABAB', 'it follows as many times as there are servers');
    scene.wait(ASK_AGAIN_MS);
    assert.equal(scene.path, 'ABABC');
    answerLater();
    assert.equal(scene.path, 'ABABCABA', 'and then as many times again');
  });
});

suite('ClientSession ignores', () => {
  const wrong: readonly (readonly [string, Inquiry, Uid, Reply])[] = [
    ['an answer from a server that was never asked', SET, 'B', chosen()],
    ['a refusal from a server that was never asked', SET, 'B', refused('C')],
    ['an answer to another question of this client', SET, 'A', chosen(2)],
    ['an answer to another client', SET, 'A', { ...chosen(), requestId: 'fedcba9876543210-7-2' }],
    ['a value in reply to a write', SET, 'A', { ...valueReply(true), requestId: idOf(1) }],
    ['"chosen" in reply to a read', READ, 'A', { ...chosen(), requestId: FIRST_ID }],
    ['a value that may be stale, if the read wants a current one', READ, 'A', valueReply(false)],
    ['a value, if the question was about the status', { type: 'status' }, 'A', valueReply(true)],
  ];
  for (const [what, question, from, reply] of wrong) {
    test(what, () => {
      const scene = question === SET ? new Scene().set() : new Scene().ask(question);
      assert.equal(scene.session.receive(from, reply), false);
      assert.deepEqual([scene.path, scene.outcomes.length], ['A', 0]);
    });
  }

  test('no value if the read is local: a possibly stale one is accepted, too', () => {
    for (const isCurrent of [true, false]) {
      const scene = new Scene().ask(LOCAL_READ);
      assert.equal(scene.session.receive('A', valueReply(isCurrent)), true);
    }
  });
});
