/** What `multi-paxos-example/client-session` provides only for programs of earlier releases. */
import { ClientSession as CurrentClientSession } from '../../../client/session.ts';

export {
  /** @deprecated Use `ClientEnvironment`. */
  type ClientEnvironment as ClientWorld,
  /** @deprecated Use `FIRST_RETRY_DELAY_MS`. */
  FIRST_RETRY_DELAY_MS as ASK_AGAIN_MS,
  /** @deprecated Use `MAX_RETRY_DELAY_MS`. */
  MAX_RETRY_DELAY_MS as LONGEST_ASK_AGAIN_MS,
  /** @deprecated Use `SessionRequest`. */
  type SessionRequest as Inquiry,
} from '../../../client/session.ts';

export class ClientSession extends CurrentClientSession {
  /** Sends a request to the cluster, with retries. The former name of `inquire`. */
  ask(...args: Parameters<CurrentClientSession['inquire']>): void {
    this.inquire(...args);
  }
}
