/** The message types of part I, and their wire format. */
// These register the schemas of their messages, which `decodeDatagram` needs.
import '../../layers/clients/messages.ts';
import '../../heartbeat-strategy.ts';
import '../../layers/lost-disk/rejoin-strategy.ts';

export {
  type Decoded,
  decodeDatagram,
  encodeDatagram,
  isClientMessage,
  isPeerMessage,
  isReply,
  type Rejection,
} from '../../datagrams.ts';
export { isValue } from '../../fields.ts';
export type {
  ChosenReply,
  MasterTermReport,
  ReadMessage,
  RefusedReply,
  RequestMessage,
  TransferMessage,
  ValueReply,
} from '../../layers/clients/messages.ts';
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
} from '../../messages.ts';
export type { KnownServers } from '../../validation/shapes.ts';
