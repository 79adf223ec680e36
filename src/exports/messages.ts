/** The message types of part I, and their wire format. */
// These register the schemas of their messages, which `decodeDatagram` needs.
import '../client/messages.ts';
import '../heartbeat-strategy.ts';
import '../trouble/rejoin-strategy.ts';

export type { KnownServers } from '../checks/shapes.ts';
export type {
  ChosenReply,
  MasterTermReport,
  ReadMessage,
  RefusedReply,
  RequestMessage,
  TransferMessage,
  ValueReply,
} from '../client/messages.ts';
export { isValue } from '../fields.ts';
export type {
  Accept,
  Accepted,
  CatchUpMessage,
  ClientMessage,
  ClientMessages,
  InstanceMessage,
  Message,
  Nack,
  PeerMessage,
  PeerMessages,
  Prepare,
  PrepareOrAccept,
  Promised,
  Replies,
  Reply,
  SyncRequest,
} from '../messages.ts';
export {
  type Decoded,
  decodeDatagram,
  encodeDatagram,
  isClientMessage,
  isPeerMessage,
  isReply,
  type Rejection,
} from '../wire/datagrams.ts';
