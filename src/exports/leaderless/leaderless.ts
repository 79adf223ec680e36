/** The base class of part III, with the old name of `respond`. */
import { Leaderless } from '../../beyond/leaderless/leaderless.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { PeerMessage } from '../../messages.ts';

export * from '../../beyond/leaderless/leaderless.ts';

class WithReply extends Leaderless {
  /** @deprecated Use `respond`. Above `ClientAnswers`, `reply` answers a client instead. */
  reply(to: Uid, message: PeerMessage): void {
    this.respond(to, message);
  }
}

// On the class itself, so that its existing subclasses have the method too.
Object.defineProperty(Leaderless.prototype, 'reply', {
  value: WithReply.prototype.reply,
  writable: true,
  configurable: true,
});
