/**
 * The simulated callers of `propose` and `read`. A caller runs in its node's process, so its
 * messages bypass the network. It makes one call at a time, each at a random node, and may retry a
 * command whose outcome is unknown at another one.
 */

import type { RequestId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import { ClientSession, type Outcome } from '../../layers/clients/session.ts';
import type { ClientMessage } from '../../messages.ts';
import { hasQuorumOfAccurateClocks } from '../../simulator/checks/clock-assumptions.ts';
import { sessionIdOf } from '../../simulator/clients/clients.ts';
import { currentMembers, hasQuorumOfDisks } from '../../simulator/clients/members-clients.ts';
import type { Schedule } from '../../simulator/schedules/actions.ts';
import { Random } from '../../simulator/world/random.ts';
import type { World } from '../../simulator/world/world.ts';
import type { AnsweredReply } from '../../store/messages/messages.ts';
import type { EventOf } from '../../trace/events.ts';
import { READ } from '../layers/machine-definition.ts';
import type { NodeReplica } from '../layers/replica.ts';
import type { AgreedOrder } from './agreed-order.ts';

const READ_PROBABILITY = 0.2;
const RETRY_PROBABILITY = 0.7;
/** The range of the pause between two calls, as exponents: 1 ms to 8 s. */
const PAUSE_EXPONENTS = [0, 3.9] as const;
/** The range of time-outs while there are faults, as exponents: 3 ms to 5 s. */
const TIMEOUT_EXPONENTS = [0.5, 3.7] as const;
/** The time for a call after the faults. A removed master's lease may have to expire first. */
const MEMBERS_PATIENCE_MS = 30_000;

/** What the callers of one run share. */
export interface CallerContext {
  readonly world: World;
  readonly schedule: Schedule;
  readonly order: AgreedOrder;
  /** Returns an encoded command. */
  nextCommand(): string;
  /** Called with each fault of a node. */
  report(why: string): void;
}

interface Call {
  readonly type: 'request';
  readonly value: string;
  readonly requestId?: RequestId;
}

export class Caller {
  readonly #name: string;
  readonly #context: CallerContext;
  readonly #random: Random;
  readonly #session: ClientSession;
  /** The id of the latest request that was sent. */
  #requestId: RequestId = '';

  /** Starts calling. `name` consists of hexadecimal digits. The last call is at `lastUid`. */
  constructor(name: string, lastUid: Uid, context: CallerContext) {
    const { world, schedule } = context;
    this.#name = name;
    this.#context = context;
    this.#random = new Random(schedule.seed, 'caller', name);
    this.#session = new ClientSession(sessionIdOf(name), world.uids, {
      after: (delayMs, callback) => world.setTimer(delayMs, callback),
      send: (to, message) => this.#send(to, message),
    });
    this.#callSoon();
    world.later(schedule.peaceMs, () => this.#callAfterFaults(lastUid));
  }

  receive({ server, message }: EventOf<'reply'>): void {
    this.#session.receive(server, message);
  }

  #send(uid: Uid, message: ClientMessage): void {
    if (message.type === 'request') {
      this.#requestId = message.requestId;
      this.#context.order.sentValues.set(message.requestId, message.value);
    }
    this.#inTurnOf(uid, (replica) => replica.receiveFromClient(this.#name, message));
  }

  #inTurnOf(uid: Uid, action: (replica: NodeReplica) => void): void {
    const { world } = this.#context;
    const machine = world.machine(uid);
    world.later(0, () => machine.runTurn(() => action(machine.replica as NodeReplica)));
  }

  /** Makes the next call after a pause, as long as there are faults. */
  #callSoon(retry: Call | null = null): void {
    const { world, schedule } = this.#context;
    const random = this.#random;
    world.later(random.powerOfTen(...PAUSE_EXPONENTS), () => {
      if (world.nowMs >= schedule.healMs) return;
      const call = retry ?? this.#newCall(random.chance(READ_PROBABILITY));
      const timeoutMs = random.powerOfTen(...TIMEOUT_EXPONENTS);
      this.#call(call, random.pick(membersOf(world)), timeoutMs, (isAnswered) => {
        const retries = !isAnswered && call.value !== READ && random.chance(RETRY_PROBABILITY);
        this.#callSoon(retries ? { ...call, requestId: this.#requestId } : null);
      });
    });
  }

  #callAfterFaults(uid: Uid): void {
    const { world, schedule, report } = this.#context;
    const isMember = () => membersOf(world).includes(uid) && !world.machine(uid).disk.isLost;
    const hasMembers = schedule.founders !== undefined;
    if (hasMembers && !isMember()) return;
    const timeoutMs = hasMembers ? MEMBERS_PATIENCE_MS : schedule.patienceMs;
    this.#call(this.#newCall(false), uid, timeoutMs, (isAnswered) => {
      if (isAnswered || !hasQuorumOfAccurateClocks(schedule)) return;
      if (hasMembers && !(isMember() && hasQuorumOfDisks(world))) return;
      report(`node ${uid} gave no answer in ${timeoutMs} ms, after all faults had ended`);
    });
  }

  #newCall(isRead: boolean): Call {
    return { type: 'request', value: isRead ? READ : this.#context.nextCommand() };
  }

  #call(call: Call, server: Uid, timeoutMs: number, done: (isAnswered: boolean) => void): void {
    const { world, order, report } = this.#context;
    const { replica: called } = world.machine(server);
    const reached = called?.instanceNumber ?? 1;
    // A retry may have taken effect already. Any other call must follow all that is chosen by now.
    const minInstance = call.requestId === undefined ? order.openInstance : 1;
    const onOutcome = (outcome: Outcome) => {
      const requestId = this.#requestId;
      if (outcome.outcome === 'answered') {
        const why = this.#check(server, outcome.reply as AnsweredReply, minInstance);
        if (why !== null) report(`node ${server} answered request ${requestId}, but ${why}`);
      } else {
        if (outcome.outcome === 'refused') report(outcome.lastWord);
        this.#inTurnOf(server, (replica) => {
          const isSent = replica.abandon(requestId);
          // A real caller would not have survived a restart of its node.
          const isFirstAttempt = replica === called && call.requestId === undefined;
          if (isSent || !isFirstAttempt || !order.forwarded.has(`${server} ${requestId}`)) return;
          report(`node ${server} has sent request ${requestId}, but says that it has not`);
        });
      }
      done(outcome.outcome === 'answered');
    };
    this.#session.inquire(call, { server, timeoutMs, mayMove: false, reached }, onOutcome);
  }

  /** Checks an answer, and the state that a read returns with it. Returns the fault, or null. */
  #check(uid: Uid, reply: AnsweredReply, minInstance: number): string | null {
    const { world, order } = this.#context;
    const { replica, disk } = world.machine(uid);
    const { instanceNumber, machineState, localState } = replica as NodeReplica;
    if (instanceNumber <= minInstance) return 'its state is stale';
    const savedInstance = disk.synced?.instanceNumber ?? 0;
    if (savedInstance <= reply.instanceNumber) return 'it has not saved the outcome';
    if (localState.revision < order.revisionAt(reply.instanceNumber + 1)) {
      return 'its local state lacks the request';
    }
    return (
      order.checkAnswer(reply) ??
      order.checkState(machineState, instanceNumber) ??
      order.checkLocalState(localState)
    );
  }
}

function membersOf(world: World): readonly Uid[] {
  const { voters, others } = currentMembers(world);
  return [...voters, ...others];
}
