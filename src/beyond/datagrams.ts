/** Re-exports the datagram codec, with the message types of all parts registered. */
import './register-all.ts';

export { MESSAGE_SCHEMAS } from '../messages.ts';
export * from '../wire/datagrams.ts';
