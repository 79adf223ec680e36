/** What `multi-paxos-example/client-answers` provides only for programs of earlier releases. */
export {
  /** @deprecated Use `REQUEST_EXPIRY_MS`. */
  REQUEST_EXPIRY_MS as WANTED_FOR_MS,
} from '../../../client/answers.ts';
