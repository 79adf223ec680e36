/** Re-exports the datagram codec, with all message types registered. */
import './all-modes.ts';

export * from '../datagrams.ts';
export { MESSAGE_SCHEMAS } from '../messages.ts';
