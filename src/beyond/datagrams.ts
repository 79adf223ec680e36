/** Re-exports the datagram codec, with all message types registered. */
import './register-all.ts';

export { MESSAGE_SCHEMAS } from '../messages.ts';
export * from '../wire/datagrams.ts';
