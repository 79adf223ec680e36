/**
 * A template for your own layer. It overrides the most useful hooks and changes nothing, so remove
 * what you do not need; `src/*hooks.ts` have the others. Most layers begin with `submit`, `receive`
 * or `advanced`. If you add your layer to a stack in `server.ts`, the simulator tests it under all
 * faults.
 */
import type { Link } from '../chain.ts';
import type { AcceptorState, PaxosInstance, Uid } from '../composable-paxos.ts';
import type { ClientAddress } from '../environment.ts';
import type * as wire from '../messages.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';

/**
 * Say here what the layer adds, and which layers it needs below it. Keep `implements`: it lets an
 * editor list this layer among the overrides of a hook, whatever you require of `TBase`.
 */
export function MyLayer<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  return class MyLayer extends Base implements ReplicatedValue {
    // Keep the layer's state in #private fields: simulated servers share the module's variables.
    // Do not add a constructor. Hooks are synchronous: no `async`, `setTimeout` or `setInterval`.
    // Take timers and the time from `this.environment.clock`, and random numbers from
    // `this.environment.random`: JavaScript's own ignore the simulator's time and seed.
    // Never mutate a link or a message: change a copy.

    // Lifecycle. `start` calls super first, and `stop` calls super last.

    override start(): void {
      super.start();
    }

    override stop(): void {
      super.stop();
    }

    /** Called when a graceful shutdown begins. Finishes pending work, and then calls `done`. */
    override retire(done: () => void): void {
      super.retire(done);
    }

    // Input from clients and peers.

    override submit(value: string): void {
      super.submit(value);
    }

    override receiveFromClient(client: ClientAddress, message: wire.ClientMessage): void {
      super.receiveFromClient(client, message);
    }

    override receive(from: Uid, message: wire.PeerMessage): void {
      super.receive(from, message);
    }

    // The five Paxos messages of the open instance, and all messages of other instances.

    protected override receivePrepare(from: Uid, message: wire.Prepare): void {
      super.receivePrepare(from, message);
    }

    protected override receivePromise(from: Uid, message: wire.Promised): void {
      super.receivePromise(from, message);
    }

    protected override receiveNack(from: Uid, message: wire.Nack): void {
      super.receiveNack(from, message);
    }

    protected override receiveAccept(from: Uid, message: wire.Accept): void {
      super.receiveAccept(from, message);
    }

    protected override receiveAccepted(from: Uid, message: wire.Accepted): void {
      super.receiveAccepted(from, message);
    }

    protected override receiveFromOtherInstance(from: Uid, message: wire.PeerMessage): void {
      super.receiveFromOtherInstance(from, message);
    }

    // Hooks that drive rounds and react to their progress.

    /** Called when the server may have something to propose. */
    protected override pursue(): void {
      super.pursue();
    }

    /** Starts a Paxos round in the open instance, unless a layer holds it back. */
    protected override drive(): void {
      super.drive();
    }

    /** Starts phase 1: asks all acceptors for a promise. */
    protected override prepare(): void {
      super.prepare();
    }

    /** Starts phase 2: asks all acceptors to accept a link. */
    protected override lead(): void {
      super.lead();
    }

    /** Returns the link that this server wants to propose next, or null. */
    protected override nextLink(): Link | null {
      return super.nextLink();
    }

    /** Sends a prepare or an accept to all acceptors. */
    protected override ask(message: wire.PrepareOrAccept): void {
      super.ask(message);
    }

    /** Called when the acceptor or the learner has learned something new from `from`. */
    protected override heard(from: Uid): void {
      super.heard(from);
    }

    /** Called when the current round ends because `from` has refused it. */
    protected override preempted(from: Uid): void {
      super.preempted(from);
    }

    /** Called when the current round has nothing to propose. */
    protected override rested(): void {
      super.rested();
    }

    /**
     * Called when a later instance opens. `link` is the link that was just chosen, or null if the
     * server has skipped instances to catch up.
     */
    protected override advanced(link: Link | null): void {
      super.advanced(link);
    }

    /** Creates the proposer, acceptor and learner of an instance. */
    protected override createInstance(restored: AcceptorState<Link>): PaxosInstance<Link> {
      return super.createInstance(restored);
    }

    // Only for layers that deal with a master.

    /** Gives up being master, and then calls `done`. */
    protected override resign(done: () => void): void {
      super.resign(done);
    }

    /** Makes this server a candidate for master, if that is allowed now. */
    protected override stand(): void {
      super.stand();
    }

    /** Called when `master` names a new server although the chain has not advanced. */
    protected override onMasterChanged(): void {
      super.onMasterChanged();
    }
  };
}
