/**
 * Sends a simulated client's groups of writes, as a server does for its HTTP clients: see
 * `store/groups.ts`. The sender also plays their callers, who may give up and retry a write alone.
 */

import type { RequestId } from '../../chain.ts';
import type { Timer } from '../../environment.ts';
import type { ClientSession, Options, Outcome } from '../../layers/clients/session.ts';
import type { ClientMessage } from '../../messages.ts';
import { outcomeOfWrite } from '../../store/group-outcome.ts';
import { formatGroup, writeIdOf } from '../../store/groups.ts';
import type { Random } from '../world/random.ts';
import type { World } from '../world/world.ts';

/** The share of the groups that are given up early. */
const IMPATIENT_SHARE = 0.5;
/** How long those wait, as exponents for `Random.powerOfTen`: 0.1 to 100 ms. */
const PATIENCE_MS_EXPONENTS = [-1, 2] as const;
/** The share of their writes that are then retried. The others may take effect with the group. */
const RETRIED_SHARE = 0.75;

/** A write of a group. `isAbandoned` means that its caller has not waited for the whole timeout. */
export interface GroupedWrite {
  readonly value: string;
  onEnded(outcome: Outcome, isAbandoned: boolean): void;
}

/** Creates a session whose id is new, and suits a group. */
type CreateSession = (onSend?: (message: ClientMessage) => void) => ClientSession;

export class GroupSender {
  readonly #world: World;
  readonly #createSession: CreateSession;
  #session: ClientSession | null = null;
  #onSend: (message: ClientMessage) => void = () => {};

  constructor(world: World, createSession: CreateSession) {
    this.#world = world;
    this.#createSession = createSession;
  }

  /** Sends a group. The writes of the previous one must have ended. */
  send(writes: readonly GroupedWrite[], options: Options, random: Random): void {
    this.#session ??= this.#createSession((message) => this.#onSend(message));
    const session = this.#session;
    let groupId: RequestId | null = null;
    let timer: Timer | null = null;
    let isAbandoned = false;
    this.#onSend = (message) => {
      if (message.type !== 'request' || groupId !== null) return;
      groupId = message.requestId;
      if (!random.chance(IMPATIENT_SHARE)) return;
      timer = this.#world.setTimer(random.powerOfTen(...PATIENCE_MS_EXPONENTS), () => {
        isAbandoned = true;
        session.giveUp();
      });
    };
    const value = formatGroup(writes.map((write) => write.value));
    session.inquire({ type: 'request', value }, options, (result) => {
      timer?.cancel();
      // The session's next group would replace these writes in the client table.
      if (result.outcome !== 'answered') this.#session = null;
      const id = groupId;
      for (const [index, write] of writes.entries()) {
        const outcome = outcomeOfWrite(result, index);
        if (id === null) write.onEnded(result, false);
        else if (outcome === null) this.#sendAlone(write, writeIdOf(id, index), options);
        else if (isAbandoned && random.chance(RETRIED_SHARE)) {
          const elsewhere = { ...options, server: random.pick(this.#world.uids), mayMove: true };
          this.#sendAlone(write, writeIdOf(id, index), elsewhere);
        } else write.onEnded(outcome, isAbandoned);
      }
    });
  }

  #sendAlone({ value, onEnded }: GroupedWrite, requestId: RequestId, options: Options): void {
    const request = { type: 'request', requestId, value } as const;
    this.#createSession().inquire(request, options, (outcome) => onEnded(outcome, false));
  }
}
