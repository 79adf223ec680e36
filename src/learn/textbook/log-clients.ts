/**
 * The clients of a textbook log. A command is a request's id followed by its value, so a retry is
 * the same command. If it gets into the log twice, through two leaders, every server skips the copy.
 */
import type { ClientAddress } from '../../environment.ts';
import { provisionalRefusal, type RefusedReply } from '../../layers/clients/messages.ts';
import type { ClientMessage, Reply } from '../../messages.ts';
import { encodedBytes } from '../../validation/encoded-bytes.ts';
import type { Command, LogServer, Slot } from './textbook-log.ts';

/** Lamport's α: how many slots a leader may use beyond its commit index. */
export const WINDOW = 16;
/** There are no snapshots, so a promise with the whole log must fit into one datagram. */
export const MAX_SLOTS = 400;
export const MAX_VALUE_BYTES = 32;

export const ONLY_SHORT_VALUES = `I only take writes, of at most ${MAX_VALUE_BYTES} bytes as JSON text`;
export const LOG_IS_FULL = `all ${MAX_SLOTS} slots are used: start all servers with a new --state-dir`;

/** A message of a client that waits for an answer. */
export type Request = Exclude<ClientMessage, { type: 'propose' }>;

/** Returns the client's value in a command. */
export const clientValue = (command: Command): string => command.slice(command.indexOf(' ') + 1);

export function isShortWrite(request: Request): request is Request & { type: 'request' } {
  return request.type === 'request' && encodedBytes(request.value) <= MAX_VALUE_BYTES;
}

export class LogClients {
  /** The state machine: the commands that have taken effect, in order, each with its slot. */
  readonly executed = new Map<Command, Slot>();
  readonly #log: LogServer;
  readonly #reply: (to: ClientAddress, message: Reply) => void;
  /** The commands that we have taken as the leader, with the function that answers each. */
  readonly #answers = new Map<Command, (slot: Slot) => void>();
  /** Those of them that wait for room in the window. */
  readonly #waiting: Command[] = [];
  /** How many of the learner's commands we have executed or skipped, and the slot of the last. */
  #seenCount = 0;
  #seenSlot = 0;

  constructor(log: LogServer, reply: (to: ClientAddress, message: Reply) => void) {
    this.#log = log;
    this.#reply = reply;
  }

  receive(client: ClientAddress, request: Request): void {
    const { requestId } = request;
    const { uid, acceptor, learner, nextSlot } = this.#log;
    const answer = (instanceNumber: Slot, type: 'chosen' | 'reached' = 'chosen') =>
      this.#reply(client, { type, requestId, instanceNumber });
    const refuse = (refusal: Pick<RefusedReply, 'why' | 'master' | 'isFinal'>) =>
      this.#reply(client, { type: 'refused', requestId, ...refusal } as RefusedReply);

    if (request.type === 'reach') return answer(learner.commitIndex + 1, 'reached');
    if (!isShortWrite(request)) {
      return refuse({ why: ONLY_SHORT_VALUES, master: null, isFinal: true });
    }
    const command = `${requestId} ${request.value}`;
    const slot = this.executed.get(command);
    if (slot !== undefined) return answer(slot);
    if (nextSlot === null) {
      // The server whose id we have promised leads, or has tried to. The client asks it next.
      const leader = acceptor.promisedId?.uid ?? uid;
      return refuse({
        why: 'I do not lead',
        master: leader === uid ? null : leader,
        isFinal: false,
      });
    }
    if (!this.#answers.has(command) && !this.#isProposed(command, nextSlot)) {
      if (nextSlot + this.#waiting.length > MAX_SLOTS)
        return refuse(provisionalRefusal(LOG_IS_FULL));
      this.#waiting.push(command);
    }
    this.#answers.set(command, answer);
  }

  /** Whether the command is in one of our open slots, as after we have adopted it. */
  #isProposed(command: Command, nextSlot: Slot): boolean {
    const { acceptor, learner } = this.#log;
    for (let slot = learner.commitIndex + 1; slot < nextSlot; slot += 1) {
      if (acceptor.entries[slot]?.proposalValue === command) return true;
    }
    return false;
  }

  /** Executes and answers what is new in the log. Returns the next command to propose, if any. */
  advance(): Command | null {
    const { learner, nextSlot } = this.#log;
    for (const command of learner.applied.slice(this.#seenCount)) {
      this.#seenCount += 1;
      this.#seenSlot = learner.prefix.indexOf(command, this.#seenSlot) + 1;
      if (this.executed.has(command)) continue;
      this.executed.set(command, this.#seenSlot);
      this.#answers.get(command)?.(this.#seenSlot);
      this.#answers.delete(command);
    }
    if (nextSlot === null) {
      // We do not lead, or no longer. Our clients will ask again, and be sent to the leader.
      this.#answers.clear();
      this.#waiting.length = 0;
      return null;
    }
    return nextSlot <= learner.commitIndex + WINDOW ? (this.#waiting.shift() ?? null) : null;
  }
}
