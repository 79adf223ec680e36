/**
 * The bugs that stories are written to show. Most are bugs of the original program that this
 * project is based on; `test/protocol/original-bugs.test.ts` has its other three.
 */
import assert from 'node:assert/strict';
import type { Link } from '../../../src/chain.ts';
import type { AcceptorState, Uid } from '../../../src/composable-paxos.ts';
import { PaxosInstance, Proposer } from '../../../src/composable-paxos.ts';
import type { Environment } from '../../../src/environment.ts';
import { unsealStorage } from '../../../src/helpers/checked-storage.ts';
import type { PeerMessage, PrepareOrAccept, Promised } from '../../../src/messages.ts';
import { NumberOneForAll } from '../../../src/simulator/bugs/layers/leases.ts';
import { BASIC_SERVER_BUGS } from '../../../src/simulator/bugs/layers.ts';
import { executeStory, type StoryResult } from '../../../src/simulator/stories/story.ts';
import type { ReplicaClass } from '../../../src/simulator/world/machine.ts';
import { MasterReplica } from '../../../src/simulator/world/replicas.ts';
import { readSourceFile } from '../../support/sources.ts';
import { adviseOnWaits } from './waits.ts';

type InjectBug = (Base: ReplicaClass) => ReplicaClass;

/** Looks up a deliberately broken replica class in `BASIC_SERVER_BUGS`. */
function findBreak(name: string): InjectBug {
  const found = BASIC_SERVER_BUGS.find((known) => known.name === name);
  assert.ok(found, `BASIC_SERVER_BUGS has no bug named ${name}`);
  return () => found.replicaClass;
}

function violates(...invariants: number[]): (result: StoryResult) => boolean {
  return ({ violations }) =>
    invariants.every((number) => violations.some(({ invariant }) => invariant === number));
}

/** The last `show` of a story: the final state of every server. */
function lastShow({ text }: StoryResult): string {
  return text.slice(text.lastIndexOf('show\n----\n'));
}

function endsDifferently(broken: StoryResult, correct: StoryResult): boolean {
  return lastShow(broken) !== lastShow(correct);
}

/** 4: messages of a server to itself also go over the network. */
function selfOverNetwork(Base: ReplicaClass): ReplicaClass {
  return class SelfOverNetwork extends Base {
    protected override ask(question: PrepareOrAccept): void {
      this.environment.messenger.send([...this.peers, this.uid], question);
    }
  };
}

/** 10: only periodic polling detects that other servers are ahead. */
function pollOnly(Base: ReplicaClass): ReplicaClass {
  return class PollOnly extends Base {
    protected override receiveFromOtherInstance(_from: Uid, _message: PeerMessage): void {}
  };
}

/** 11: any nack ends the round, even one from an earlier round. */
class AnyNackProposer extends Proposer<Link> {
  override receiveNack(...[message]: Parameters<Proposer<Link>['receiveNack']>): boolean {
    const { proposalId } = this.state;
    return super.receiveNack(proposalId === null ? message : { ...message, proposalId });
  }
}

function anyNackStops(Base: ReplicaClass): ReplicaClass {
  return class AnyNackStops extends Base {
    protected override createInstance(restored: AcceptorState<Link>): PaxosInstance<Link> {
      const { acceptor, learner } = super.createInstance(restored);
      const proposer = new AnyNackProposer(this.uid, this.quorum, restored.promisedId);
      return new PaxosInstance(proposer, acceptor, learner);
    }
  };
}

/** 13: a server with leases does not understand a value that was proposed without them. */
function plainValueStalls(Base: ReplicaClass): ReplicaClass {
  if (Base !== MasterReplica) return Base;
  return class PlainValueStalls extends Base {
    protected override receivePromise(from: Uid, message: Promised): void {
      const value = message.lastAcceptedValue;
      if (value === null || 'lease' in value) super.receivePromise(from, message);
    }
  };
}

/** 14: a server ignores a failed save, and continues. */
function swallowedSave(Base: ReplicaClass): ReplicaClass {
  return class SwallowedSave extends Base {
    constructor(uid: Uid, uids: readonly Uid[], environment: Environment) {
      const storage = unsealStorage(environment.storage);
      const save: typeof storage.save = (state) => {
        try {
          storage.save(state);
        } catch {}
      };
      super(uid, uids, { ...environment, storage: { load: storage.load, save } });
    }
  };
}

/** A server that has lost its disk votes one instance too early. */
class TooSoon extends MasterReplica {
  protected override safeInstance(openInstances: readonly number[]): number | null {
    const safe = super.safeInstance(openInstances);
    return safe === null ? null : safe - 1;
  }
}

const BUGS: readonly {
  /** The number of a bug of the original program. */
  readonly number?: number;
  readonly description: string;
  readonly story: string;
  readonly broken: InjectBug;
  readonly isDetected: (broken: StoryResult, correct: StoryResult) => boolean;
}[] = [
  {
    number: 1,
    description: 'an acceptor does not raise its promise when it accepts a proposal',
    story: '06-stale-promise',
    broken: findBreak('lax-acceptor'),
    isDetected: violates(5),
  },
  {
    number: 2,
    description: 'a restarted proposer reuses proposal numbers',
    story: '07-no-id-twice',
    broken: findBreak('reused-id'),
    isDetected: violates(4),
  },
  {
    number: 3,
    description: 'a retransmission is rebuilt from newer state instead of resent',
    story: '14-retransmission',
    broken: findBreak('rebuilt-retransmission'),
    isDetected: violates(4, 1),
  },
  {
    number: 4,
    description: 'a server sends messages to itself over the network',
    story: '20-own-messages-are-never-lost',
    broken: selfOverNetwork,
    isDetected: endsDifferently,
  },
  {
    number: 5,
    description: 'a value is dropped when its instance chooses another one',
    story: '16-values-wait',
    broken: findBreak('forgetful-queue'),
    isDetected: violates(14),
  },
  {
    number: 6,
    description: 'any server may use proposal number 1, reserved for the master',
    story: '08-reserved-number',
    broken: (Base) => class Broken extends NumberOneForAll(Base) {},
    isDetected: violates(4),
  },
  {
    number: 7,
    description: 'a lease is extended when its renewal is attempted, not chosen',
    story: '09-cut-off-master',
    broken: findBreak('lease-from-attempt'),
    isDetected: violates(8),
  },
  {
    number: 8,
    description: 'a server does not honour a lease of unknown age',
    story: '10-restarted-servers-keep-quiet',
    broken: findBreak('unknown-lease-is-free'),
    isDetected: violates(8),
  },
  {
    number: 9,
    description: 'a timer decides which server is master',
    story: '12-paused-master',
    broken: findBreak('lease-by-timer'),
    isDetected: violates(8),
  },
  {
    number: 10,
    description: 'a lagging server notices that it is behind only by polling',
    story: '05-laggard',
    broken: pollOnly,
    isDetected: endsDifferently,
  },
  {
    number: 11,
    description: 'a stale nack stops a running round',
    story: '17-stale-nack',
    broken: anyNackStops,
    isDetected: endsDifferently,
  },
  {
    number: 13,
    description: 'a server with leases cannot finish a round begun with leases disabled',
    story: '18-leases-over-an-unfinished-value',
    broken: plainValueStalls,
    isDetected: endsDifferently,
  },
  {
    number: 14,
    description: 'a failed save is ignored',
    story: '19-failed-save',
    broken: swallowedSave,
    isDetected: violates(6),
  },
  {
    description: 'a server that lost its disk votes one instance too early',
    story: '36-the-instance-after-the-next',
    broken: () => TooSoon,
    isDetected: violates(1),
  },
];

/** Runs each story with its bug. Returns a line of advice for each that does not show it. */
export function findStoriesWithoutTheirBug(): string[] {
  return BUGS.flatMap(({ description, story, broken, isDetected }) => {
    const path = `test/stories/${story}.txt`;
    const showsBug = (text: string) => {
      const correct = executeStory(text);
      return correct.violations.length === 0 && isDetected(executeStory(text, broken), correct);
    };
    if (showsBug(readSourceFile(path))) return [];
    return `${path} no longer shows its bug (${description}): ${adviseOnWaits(path, showsBug)}`;
  });
}
