/** A layer with a message of its own, which the chapter "A layer of your own" shows. */
import type { Uid } from '../../src/composable-paxos.ts';
import { isPositiveInteger, isValue } from '../../src/fields.ts';
import { MESSAGE_SCHEMAS, type MessagesOf, type PeerMessage } from '../../src/messages.ts';
import type { Constructor, ReplicatedValue } from '../../src/replicated-value.ts';

const SCHEMAS = {
  greeting: { instanceNumber: isPositiveInteger, text: isValue },
  welcome: { instanceNumber: isPositiveInteger },
};
// Tell the compiler of the messages, and then the code that validates datagrams.
declare module '../../src/messages.ts' {
  interface PeerMessages extends MessagesOf<typeof SCHEMAS> {}
}
Object.assign(MESSAGE_SCHEMAS.peer, SCHEMAS);

/** Greets the other servers at each start, and answers their greetings. Needs no other layer. */
export function Greetings<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  return class Greetings extends Base implements ReplicatedValue {
    override start(): void {
      super.start();
      const { instanceNumber, uid } = this;
      this.sendToPeers({ type: 'greeting', instanceNumber, text: `${uid} is up` });
    }

    override receive(from: Uid, message: PeerMessage): void {
      if (message.type === 'greeting') {
        const { instanceNumber } = this;
        this.environment.messenger.send([from], { type: 'welcome', instanceNumber });
      } else if (message.type !== 'welcome') {
        super.receive(from, message);
      }
    }
  };
}
