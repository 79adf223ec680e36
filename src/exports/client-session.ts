/** `ClientSession`: a client with retries and failover. */
// Imported for its side effect: it registers the key-value store's message types, so that a session
// can send those requests too.
import '../beyond/store/messages.ts';

export type { MembersChange as Change } from '../beyond/store/messages.ts';
export * from '../client/session.ts';
export * from './legacy/entry-points/client-session.ts';
export { ClientSession } from './legacy/entry-points/client-session.ts';
