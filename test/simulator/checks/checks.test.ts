/** Tests that stories get every check that seeds get, and that correct servers pass them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientLink } from '../../../src/chain.ts';
import type { ClientMessage, PeerMessage, Reply } from '../../../src/messages.ts';
import { Checks } from '../../../src/simulator/checks/checks.ts';
import { run } from '../../../src/simulator/run.ts';
import { generateScheduleFor } from '../../../src/simulator/schedules/generate-schedule.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import type { ReplicaClass } from '../../../src/simulator/world/machine.ts';
import type { StoreReplica } from '../../../src/store/replicas.ts';
import { INVARIANT } from '../../../src/trace/checker/invariants/numbers.ts';

type Store = typeof StoreReplica;
type AddBug = (Base: Store) => ReplicaClass;

/** Plays commands that are separated by semicolons. Returns the reasons of all violations. */
function play(commands: string, addBug: AddBug = (Base) => Base): string {
  const story = commands.split(/;\s+/).join('\n\n');
  const { violations, harm } = executeStory(story, (Base) => addBug(Base as Store));
  return [...violations, ...(harm ? [harm] : [])].map(({ why }) => why).join('\n');
}

const STORES = 'cluster A B C of stores; start A B C; deliver all';
const MASTER = 'cluster A B C with leases; start A; wait 600; start B C; deliver all';
const EXPIRY = 'request A c1 lock job ann 100; deliver all; wait 700; deliver all';

const BUGS: readonly (readonly [what: string, commands: string, AddBug, expected: RegExp])[] = [
  [
    'values that change their order',
    `${STORES}; submit A set k 1; submit A set k 2; deliver all`,
    (Base) =>
      class extends Base {
        #held: string | null = null;
        override submit(value: string): void {
          if (this.#held !== null) for (const one of [value, this.#held]) super.submit(one);
          this.#held = value;
        }
      },
    /^"set k 1" reached server A before "set k 2", but took effect after it/,
  ],
  [
    'a forwarded value that is chosen twice',
    `${MASTER}; submit B x; repeat B->A forward; deliver all`,
    (Base) =>
      class extends Base {
        protected override receiveForward(_from: string, _request: string, value: string): void {
          this.submit(value);
        }
      },
    /chosen more often/,
  ],
  [
    "a store's stale read",
    `${STORES}; cut C; request A c1 set k 1; deliver all; query C c2 get k`,
    (Base) =>
      class extends Base {
        protected override get mayReadMemory(): boolean {
          return true;
        }
      },
    /^for key "k", /,
  ],
  [
    "a store's wrong answer to a transaction, after a lock has expired",
    `${STORES}; ${EXPIRY}; request A c1 all "set k 1"; deliver all`,
    (Base) =>
      class extends Base {
        protected override apply(link: ClientLink, instanceNumber: number): void {
          const isTransaction = 'update' in link && link.update.startsWith('all');
          super.apply(isTransaction ? { ...link, update: 'delete k' } : link, instanceNumber);
        }
      },
    /the correct answer is "ok"/,
  ],
  [
    'a lock that ends too early',
    `${STORES}; request A c1 lock job ann 5000; deliver all; wait 1000; submit A set k 1;
      deliver all`,
    (Base) =>
      class extends Base {
        override submit(): void {
          this.proposeExpiry({ name: 'job', since: 1 });
        }
      },
    /^server A proposes to end the lock job after 1000 of 5000 ms\nthe store ends the lock job /,
  ],
  [
    'a definite no that takes effect',
    `${STORES}; request A c1 set k 1; request B c1 set k 1; deliver all`,
    (Base) =>
      class extends Base {
        override receiveFromClient(client: string, message: ClientMessage): void {
          if (this.uid !== 'B' || message.type !== 'request')
            return super.receiveFromClient(client, message);
          this.refuseClient(client, message.requestId, { why: 'no', master: null, isFinal: true });
        }
      },
    /^a client was told that "set k 1" has no effect \(B says: no\), but it takes effect/,
  ],
];

for (const [what, commands, addBug, expected] of BUGS) {
  test(`a story reports ${what}, and passes with correct servers`, () => {
    assert.match(play(commands, addBug), expected);
    assert.equal(play(commands), '');
  });
}

for (const [what, commands] of [
  [
    'a read of what a transaction has written',
    `${STORES}; request A c1 all "set k 1"; deliver all; query A c1 get k; deliver all`,
  ],
  [
    'a lock that is taken again after its expiry',
    `${STORES}; ${EXPIRY}; ${EXPIRY.replace('ann', 'bo')}`,
  ],
  [
    'a refused token that is used in the batch that grants it',
    `cluster A B C of stores; start A B C; request A c1 lock job ann 900;
      request A c2 unlock job 1; deliver all`,
  ],
  [
    'equal values at several servers',
    'cluster A B C seed 891; start A B C; submit B x; request A c1 x; submit A x; deliver all',
  ],
] as const) {
  test(`a story accepts ${what}`, () => assert.equal(play(commands), ''));
}

test('Checks rejects what a session concludes without a reason', () => {
  const sent = { type: 'request', requestId: '00000000000000c1-1-1', value: 'x' } as const;
  const reply = { type: 'reached', requestId: sent.requestId, instanceNumber: 1 } as Reply;
  const checks = new Checks({ uids: ['A'] });
  const { violations } = checks.checkOutcome(sent, { outcome: 'answered', server: 'A', reply });
  assert.match(violations[0]?.why ?? '', /^A told a client that "x" is done, but it was not/);
});

test('a seed reports a create-only lock that a proposer renews', () => {
  const ignoresField = (Base: ReplicaClass) =>
    class extends Base {
      override receiveFromClient(client: string, message: ClientMessage): void {
        const { isCreateOnly: _, ...plain } = { isCreateOnly: false, ...message };
        super.receiveFromClient(client, plain);
      }
    };
  const variant = { leases: false, store: true, broken: ignoresField };
  for (let seed = 1; seed <= 200; seed += 1) {
    const { violation } = run(generateScheduleFor(variant, seed, 3, 20, ['rushes']), variant);
    if (violation !== null) return assert.match(violation.why, /renews its lock$/);
  }
  assert.fail('no seed has renewed a lock');
});

test('a seed reports a server that stays behind in an idle cluster', () => {
  const ignoresPolls = (Base: ReplicaClass) =>
    class extends Base {
      override receive(from: string, message: PeerMessage): void {
        if (message.type !== 'sync_request') super.receive(from, message);
      }
    };
  const schedule = generateScheduleFor({}, 1, 3, 5, []);
  const { violation } = run(schedule, { leases: false, broken: ignoresPolls });
  assert.equal(violation?.invariant, INVARIANT.liveness);
  assert.match(violation.why, /^server C is still behind after 30 minutes/);
});
