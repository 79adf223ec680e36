/** A layer with a message of its own, which the chapter "A layer of your own" shows. */
import type { Uid } from '../../src/composable-paxos.ts';
import { isPositiveInteger, isValue } from '../../src/fields.ts';
import { MESSAGE_SCHEMAS, type MessagesOf, type PeerMessage } from '../../src/messages.ts';
import type { Constructor, ReplicatedValue } from '../../src/replicated-value.ts';

const SCHEMAS = { greeting: { instanceNumber: isPositiveInteger, text: isValue } };
// Tell the compiler of the message, and then the code that validates datagrams.
declare module '../../src/messages.ts' {
  interface PeerMessages extends MessagesOf<typeof SCHEMAS> {}
}
Object.assign(MESSAGE_SCHEMAS.peer, SCHEMAS);

/** Greets the other servers at each start. Needs no other layer. */
export function Greetings<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  return class Greetings extends Base implements ReplicatedValue {
    override start(): void {
      super.start();
      const { instanceNumber, uid } = this;
      this.sendToPeers({ type: 'greeting', instanceNumber, text: `${uid} is up` });
    }

    override receive(from: Uid, message: PeerMessage): void {
      if (message.type !== 'greeting') super.receive(from, message);
    }
  };
}
