/** Compatibility entry point: everything that `client-session.ts` exported in earlier releases. */
// Imported for its side effect: it registers the key-value store's message types, so that a session
// can send those requests too.
import '../beyond/store/messages.ts';
import { ClientSession as CurrentClientSession } from '../client/session.ts';

export type { MembersChange as Change } from '../beyond/store/messages.ts';
export * from '../client/session.ts';

export class ClientSession extends CurrentClientSession {
  /** Sends a request to the cluster, with retries. The former name of `inquire`. */
  ask(...args: Parameters<CurrentClientSession['inquire']>): void {
    this.inquire(...args);
  }
}
export {
  /** @deprecated Use `ClientEnvironment`. */
  type ClientEnvironment as ClientWorld,
  /** @deprecated Use `FIRST_RETRY_DELAY_MS`. */
  FIRST_RETRY_DELAY_MS as ASK_AGAIN_MS,
  /** @deprecated Use `MAX_RETRY_DELAY_MS`. */
  MAX_RETRY_DELAY_MS as LONGEST_ASK_AGAIN_MS,
  /** @deprecated Use `SessionRequest`. */
  type SessionRequest as Inquiry,
} from '../client/session.ts';
