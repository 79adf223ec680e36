/** The messengers, with the methods that version 1.2 had for its start-up poll. */
import type { Uid } from '../../composable-paxos.ts';
import { LocalMessenger } from '../../shell/net/loopback-messenger.ts';
import { Post } from '../../shell/net/udp-transport.ts';
import { showsState } from '../../wire/datagrams.ts';
import type { Witness } from './witness.ts';

export * from '../../shell/net/loopback-messenger.ts';
export * from '../../shell/net/udp-messenger.ts';

declare module '../../shell/net/loopback-messenger.ts' {
  interface LocalMessenger {
    /** @deprecated Servers check storage ids instead: see `checkPeersWith`. */
    callWitness(witness: Witness, peers: readonly Uid[]): Promise<Uid | null>;
    /** @deprecated Only `callWitness` needs to know whether a name is being looked up. */
    isSought(uid: Uid): boolean;
  }
}

LocalMessenger.prototype.isSought = function (uid) {
  const transport = this['post'];
  return transport instanceof Post && transport.book.isSought(uid);
};

LocalMessenger.prototype.callWitness = async function (witness, peers) {
  this.checkPeersWith({
    suffix: () => (witness.hasState ? ' ' : ''),
    receiveControl: (from, datagram) => {
      const result = witness.take(from, datagram);
      if (result?.answer) this.sendDatagram(from, result.answer);
      return result !== null;
    },
    admit: (from, datagram, message) => {
      if (showsState(datagram, message)) witness.see(from);
      return null;
    },
  });
  if (!witness.isNew) return null;
  return witness.ask(peers, (to, datagram) => this.sendDatagram(to, datagram), {
    addressOf: (uid) => this['post'].addressOf(uid),
    isSought: (uid) => this.isSought(uid),
  });
};
