/** A test harness for one replica: it records all output, and the test advances its clock. */

import type { Link } from '../../src/chain.ts';
import type { Uid } from '../../src/composable-paxos.ts';
import type { ClientAddress, Environment } from '../../src/environment.ts';
import type { PeerMessage, Reply } from '../../src/messages.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { type TimerEntry, TimerQueue } from '../../src/simulator/world/timer-queue.ts';
import type { ServerState } from '../../src/state.ts';
import type { ReplicaEvent } from '../../src/trace/events.ts';

export class ReplicaHarness {
  readonly sent: PeerMessage[] = [];
  /** The recipients of the latest message in `sent`. */
  sentTo: readonly Uid[] = [];
  readonly replies: Reply[] = [];
  /** The recipient of each entry in `replies`. */
  readonly repliedTo: ClientAddress[] = [];
  readonly decisions: ReplicaEvent[] = [];
  /** The replica's pending timers. */
  readonly timers = new Set<TimerEntry>();
  readonly replica: InstanceType<ReplicaClass>;
  saved: ServerState | null;
  nowMs = 0;
  isDiskFull = false;
  /** Called with every saved state. */
  onSave = (_state: ServerState): void => {};
  saveDurationMs = 0;
  /** The value that `environment.random()` returns. */
  randomValue = 0;
  canCarry = (_link: Link): boolean => true;
  readonly environment: Environment;
  readonly #timerQueue = new TimerQueue();

  constructor(
    replicaClass: ReplicaClass,
    uids: readonly Uid[],
    saved: ServerState | null = null,
    settings: Pick<Environment, 'hasLeaseReads'> = {},
  ) {
    this.saved = saved;
    this.environment = {
      ...settings,
      clock: {
        now: () => this.nowMs,
        wallNow: () => this.nowMs,
        after: (delayMs, callback) => this.#after(delayMs, callback),
      },
      random: () => this.randomValue,
      messenger: {
        send: (to, message) => {
          this.sent.push(message);
          this.sentTo = to;
        },
        reply: (client, message) => {
          this.replies.push(message);
          this.repliedTo.push(client);
        },
        canCarry: (link) => this.canCarry(link),
      },
      storage: {
        load: () => this.saved,
        save: (state) => {
          if (this.isDiskFull) throw new Error('no space left');
          this.saved = state;
          this.onSave(state);
          this.nowMs += this.saveDurationMs;
        },
      },
      places: Object.fromEntries(uids.map((uid) => [uid, `${uid}:1`])),
      trace: (decision) => this.decisions.push(decision),
    };
    this.replica = new replicaClass(uids[0] ?? 'A', uids, this.environment);
  }

  /** Advances the clock by `ms`, firing due timers. Returns the messages sent meanwhile. */
  wait(ms: number): readonly PeerMessage[] {
    const before = this.sent.length;
    const untilMs = this.nowMs + ms;
    while (this.#timerQueue.nextAtMs <= untilMs) {
      const entry = this.#timerQueue.pop() as TimerEntry;
      this.nowMs = entry.atMs;
      this.timers.delete(entry);
      entry.act?.();
    }
    this.nowMs = untilMs;
    return this.sent.slice(before);
  }

  /** Returns the latest sent message of this type. Throws if there is none. */
  lastSent<Type extends PeerMessage['type']>(type: Type): PeerMessage & { type: Type } {
    const found = this.sent.filter((message) => message.type === type).at(-1);
    if (found === undefined) throw new Error(`no ${type} was sent`);
    return found as PeerMessage & { type: Type };
  }

  #after(delayMs: number, callback: () => void) {
    const entry = this.#timerQueue.add(this.nowMs + delayMs, callback);
    this.timers.add(entry);
    return {
      cancel: () => {
        entry.act = null;
        this.timers.delete(entry);
      },
    };
  }
}
