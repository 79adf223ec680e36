/** The mixin stack of a node: the store with heartbeats, and three more layers. */
import type { RequestId } from '../../chain.ts';
import { SERVER_PREFIX } from '../../client/requests.ts';
import type { ClientAddress } from '../../environment.ts';
import type { HeartbeatLeases } from '../../heartbeat-strategy.ts';
import type { ClientMessage } from '../../messages.ts';
import type { Constructor } from '../../replicated-value.ts';
import { HeartbeatStoreReplica, keeping } from '../store/replicas.ts';
import type { Store } from '../store/store.ts';
import type { NodeError } from './api.ts';
import { DigestComparison } from './digest-comparison.ts';
import { isCompleteAnswer, type JsonMachine } from './json-machine.ts';
import type { MachineDefinition } from './machine-definition.ts';
import type { RecentOutcomes } from './recent-outcomes.ts';
import { Relay } from './relay.ts';
import { UserMachine } from './user-machine.ts';

/** Fewer links than the key-value store keeps, because a restart runs `apply` for each command. */
const KEEP_LINKS = 1_000;

/** The client address of a node's own program. No network address equals it. */
export const OWN_PROGRAM = 'own program';

/** Returns the replica class for a machine. The simulator passes a `Base` with smaller limits. */
export function nodeReplica(
  definition: MachineDefinition,
  Base: Constructor<Store & HeartbeatLeases> = keeping(HeartbeatStoreReplica, KEEP_LINKS),
) {
  return DigestComparison(UserMachine(Relay(Base), definition));
}

/** Returns the replica class of a real node, which reports to the program that it runs in. */
export function embeddedReplica(
  definition: MachineDefinition,
  outcomes: RecentOutcomes,
  warn: (warning: NodeError) => void,
) {
  return class EmbeddedReplica extends nodeReplica(definition) {
    /** Other clients may only ask for the status, so that `apply` gets the type that it expects. */
    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      const isNode = client === OWN_PROGRAM || client.startsWith(SERVER_PREFIX);
      if (isNode || message.type === 'status' || message.type === 'reach') {
        return super.receiveFromClient(client, message);
      }
      const why = 'this node takes commands and reads only from its own program';
      if (message.type === 'propose') return this.ignore(why);
      this.refuseClient(client, message.requestId, { why, master: null, isFinal: true });
    }

    protected override onRequestApplied(request: RequestId, outcome: JsonMachine['latest']): void {
      if (!isCompleteAnswer(outcome.answer)) outcomes.add(request, outcome.applied);
    }

    protected override warn(warning: NodeError): void {
      warn(warning);
    }

    /** Waits at most one window to hand the lease back: by then it has run out anyway. */
    override retire(done: () => void): void {
      const timer = this.environment.clock.after(this.windowMs, done);
      super.retire(() => {
        timer.cancel();
        done();
      });
    }
  };
}
