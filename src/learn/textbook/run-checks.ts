/** The checks of a random run. What is really chosen comes from the ledger, not from a server. */
import type { Outcome } from '../../layers/clients/session.ts';
import { formatCommand } from './harm.ts';
import { Ledger } from './ledger.ts';
import { clientValue } from './log-clients.ts';
import type { LogReplica } from './log-replica.ts';
import { type Command, NO_OP, type Slot } from './textbook-log.ts';

/** A property of the log does not hold. Any other error is a crash of the code. */
export class Harm extends Error {
  /** The slot at which to look. */
  readonly slot: Slot;

  constructor(slot: Slot, message: string) {
    super(message);
    this.slot = slot;
  }
}

export class RunChecks {
  readonly ledger: Ledger;
  /** For each requested value, whether its client has been answered. */
  readonly isAnswered = new Map<string, boolean>();
  /** The commands that must take effect: each one in the chosen prefix, once, with its first slot. */
  readonly #effects = new Map<Command, Slot>();
  #prefixLength = 0;
  #decisionCount = 0;
  /** How many slots each process had learned at its last check. */
  readonly #learnedCounts = new WeakMap<LogReplica, number>();

  constructor(serverCount: number) {
    this.ledger = new Ledger(serverCount);
  }

  noteRequest(value: string): void {
    this.isAnswered.set(value, false);
  }

  /** Checks that a slot chooses one value, and that a server applies a prefix of those values. */
  checkTurn(replica: LogReplica): void {
    this.#checkDecisions();
    const { uid, learner } = replica.log;
    if (this.#learnedCounts.get(replica) === learner.chosen.size) return;
    this.#learnedCounts.set(replica, learner.chosen.size);
    for (const [slot, command] of learner.chosen) {
      if (this.ledger.valuesIn(slot).includes(command)) continue;
      throw new Harm(
        slot,
        `${uid} learns ${formatCommand(command)} in slot ${slot}, where it is not chosen.`,
      );
    }
    const effects = this.#effects.entries();
    for (const [command, slot] of replica.clients.executed) {
      const [expected, expectedSlot = this.#prefixLength + 1] = effects.next().value ?? [];
      if (command !== expected)
        throw new Harm(expectedSlot, `${uid} applies ${formatCommand(command)} out of turn.`);
      if (slot !== expectedSlot)
        throw new Harm(expectedSlot, `${uid} applies ${formatCommand(command)} twice.`);
    }
  }

  /** Checks that a confirmed value has taken effect, in the slot that the answer names. */
  checkOutcome(value: string, outcome: Outcome): void {
    this.#checkDecisions();
    const end = this.#prefixLength + 1;
    if (outcome.outcome !== 'answered')
      throw new Harm(end, `"${value}" fails: ${outcome.lastWord}.`);
    const { reply, server } = outcome;
    const slot = this.#effects.get(`${reply.requestId} ${value}`);
    if (reply.type !== 'chosen' || reply.instanceNumber !== slot) {
      throw new Harm(
        slot ?? end,
        `${server} confirms "${value}" for a slot in which it does not take effect.`,
      );
    }
    this.isAnswered.set(value, true);
  }

  /** Checks that after the faults every client has its answer, and every server every command. */
  checkEnd(replicas: readonly LogReplica[]): void {
    const stuck = (slot: Slot, what: string) =>
      new Harm(slot, `After the faults, the log is stuck at slot ${slot}: ${what}.`);
    for (const [value, isAnswered] of this.isAnswered) {
      if (!isAnswered) throw stuck(this.#prefixLength + 1, `"${value}" gets no answer`);
    }
    const laggard = replicas.find(({ clients }) => clients.executed.size < this.#effects.size);
    if (laggard === undefined) return;
    throw stuck(laggard.log.learner.commitIndex + 1, `${laggard.log.uid} does not catch up`);
  }

  #checkDecisions(): void {
    const { ledger } = this;
    for (const { slot, value } of ledger.decisions.slice(this.#decisionCount)) {
      const values = ledger.valuesIn(slot).map(formatCommand);
      if (values.length > 1) {
        throw new Harm(slot, `Two values are chosen in slot ${slot}: ${values.join(' and ')}.`);
      }
      if (value !== NO_OP && !this.isAnswered.has(clientValue(value))) {
        throw new Harm(slot, `${formatCommand(value)} is chosen, but no client has sent it.`);
      }
    }
    this.#decisionCount = ledger.decisions.length;
    for (;;) {
      const [command] = ledger.valuesIn(this.#prefixLength + 1);
      if (command === undefined) return;
      this.#prefixLength += 1;
      if (command === NO_OP || this.#effects.has(command)) continue;
      this.#effects.set(command, this.#prefixLength);
    }
  }
}
