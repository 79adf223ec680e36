/**
 * The two messengers of version 1.2, with the methods that they had then.
 *
 * A messenger sends and receives a server's messages. A `Witness` is that version's check for a
 * lost state: it records which peers have had a state.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { Cluster } from '../../shell/config/cluster.ts';
import { type MessengerOptions, UdpMessenger } from '../../shell/net/udp-messenger.ts';
import type { Turns } from '../../shell/runtime/turns.ts';
import { senderHasState } from '../../wire/datagrams.ts';
import type { Witness } from './witness.ts';

export * from '../../shell/net/udp-messenger.ts';

declare module '../../shell/net/udp-messenger.ts' {
  interface UdpMessenger {
    /** @deprecated Servers check storage ids instead: see `checkPeersWith`. */
    callWitness(witness: Witness, peers: readonly Uid[]): Promise<Uid | null>;
    /** @deprecated Only `callWitness` needs to know whether a name is being looked up. */
    isSought(uid: Uid): boolean;
  }
}

/** @deprecated Use `UdpMessenger` with `isLoopbackOnly`. */
export class LocalMessenger extends UdpMessenger {
  static override open(
    uid: Uid,
    servers: Cluster,
    turns: Turns,
    { faults }: MessengerOptions,
  ): Promise<LocalMessenger> {
    // biome-ignore lint/complexity/noThisInStatic: `super` keeps the class to instantiate
    return super.open(uid, servers, turns, { faults, isLoopbackOnly: true });
  }
}

/** The current name of each renamed protected member, by its old name. */
const RENAMED_MEMBERS = { ears: 'listener', moves: 'applyMembership', heard: 'recordSender' };
for (const [oldName, name] of Object.entries(RENAMED_MEMBERS)) {
  const member = Object.getOwnPropertyDescriptor(UdpMessenger.prototype, name);
  Object.defineProperty(UdpMessenger.prototype, oldName, member as PropertyDescriptor);
}

UdpMessenger.prototype.isSought = function (uid) {
  // `book` is the transport's table of peer addresses.
  return this['transport'].book.isSought(uid);
};

// Connects the witness to this messenger. If this server has no state, also polls the peers, and
// resolves to one that has seen it vote, or to null.
UdpMessenger.prototype.callWitness = async function (witness, peers) {
  this.checkPeersWith({
    // A trailing space in a datagram says that its sender has a state.
    suffix: () => (witness.hasState ? ' ' : ''),
    receiveControl: (from, datagram) => {
      // `take` handles the poll's questions and answers, and returns null for other datagrams.
      const result = witness.take(from, datagram);
      if (result?.answer) this.sendDatagram(from, result.answer);
      return result !== null;
    },
    admit: (from, datagram, message) => {
      // `see` records that the peer has a state.
      if (senderHasState(datagram, message)) witness.see(from);
      return null;
    },
  });
  if (!witness.isNew) return null;
  return witness.ask(peers, (to, datagram) => this.sendDatagram(to, datagram), {
    addressOf: (uid) => this['transport'].addressOf(uid),
    isSought: (uid) => this.isSought(uid),
  });
};
