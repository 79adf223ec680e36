/** Compatibility entry point: the EPaxos class `Leaderless`, with its deprecated method `reply`. */
import { Leaderless } from '../../../beyond/leaderless/leaderless.ts';
import type { Uid } from '../../../composable-paxos.ts';
import type { PeerMessage } from '../../../messages.ts';

export * from '../../../beyond/leaderless/leaderless.ts';

class WithReply extends Leaderless {
  /**
   * Sends a reply to a peer. In subclasses with the mixin `ClientAnswers`, `reply` is a different
   * method, which answers a client.
   * @deprecated Use `respond`.
   */
  reply(to: Uid, message: PeerMessage): void {
    this.respond(to, message);
  }
}

// Define the method on `Leaderless` itself, so that its existing subclasses have the method too.
Object.defineProperty(Leaderless.prototype, 'reply', {
  value: WithReply.prototype.reply,
  writable: true,
  configurable: true,
});
