/** `ClientSession`: a client with retries and failover. */
export {
  type ClientEnvironment,
  ClientSession,
  type Options,
  type Outcome,
  type SessionRequest,
} from '../../layers/clients/session.ts';
