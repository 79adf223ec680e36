/**
 * Keeps a schedule in step with the server. A *probe* is a `sync_request` for instance 1: it
 * changes nothing, and the answer shows the server's chain. A server that handles messages in order
 * has sent its earlier replies by then. No safety check relies on that.
 */
import type { Uid } from '../../../composable-paxos.ts';
import type { PeerMessage } from '../../../messages.ts';
import { CHAIN_REQUEST, type Expectation, type Session } from '../session.ts';

export class Prober {
  /** The server's open instance, according to its latest answer. */
  instanceNumber = 1;
  readonly #session: Session;
  /** The peer that waits for an answer; null if none does. */
  #waitingPeer: Uid | null = null;
  #minInstanceNumber = 0;
  #latestAnswer = '';

  constructor(session: Session) {
    this.#session = session;
    session.isNoise = (to, message) => this.#isRepeatedAnswer(to, message);
  }

  /** Waits until the server has handled a message from `sender`, and all earlier ones. */
  async waitAfter(sender: Uid): Promise<void> {
    // The message itself may cause a catchup to its sender, so the probe comes from another peer.
    const expectation = this.#startProbe(sender === 'A' ? 'B' : 'A', 0);
    if (this.#session.isDiskBroken) await this.#session.waitBriefly(expectation);
    else await this.#session.expect(expectation);
    await this.#session.endStep();
  }

  /** Repeats a catchup until the server has reached its instance. */
  async bringTo(catchUp: PeerMessage): Promise<void> {
    const { instanceNumber } = catchUp;
    const expectation = this.#startProbe('A', instanceNumber);
    await this.#session.expect({
      ...expectation,
      description: `a catchup with instance ${instanceNumber}, in answer to a sync_request for #1`,
      sendRequest: () => {
        this.#session.send('B', catchUp);
        this.#session.sendUnrecorded('A', CHAIN_REQUEST);
      },
    });
    await this.#session.endStep();
  }

  #startProbe(from: Uid, minInstanceNumber: number): Expectation<true> {
    this.#waitingPeer = from;
    this.#minInstanceNumber = minInstanceNumber;
    return {
      description: `a catchup to ${from}, in answer to a sync_request for #1`,
      rule: 'catch-up',
      sendRequest: () => this.#session.sendUnrecorded(from, CHAIN_REQUEST),
      find: () => this.#waitingPeer === null || undefined,
    };
  }

  #isRepeatedAnswer(to: Uid, message: PeerMessage): boolean {
    if (message.type !== 'catchup' || to !== this.#waitingPeer) return false;
    this.instanceNumber = message.instanceNumber;
    if (message.instanceNumber >= this.#minInstanceNumber) this.#waitingPeer = null;
    const previousAnswer = this.#latestAnswer;
    this.#latestAnswer = JSON.stringify(message);
    return this.#latestAnswer === previousAnswer;
  }
}
