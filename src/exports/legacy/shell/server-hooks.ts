/**
 * Backward compatibility for subclasses of `PlainServer`, the class that runs a server process. Its
 * hooks were renamed after version 1.2. This module lets a subclass still override the old names.
 */
import type { Messenger } from '../../../environment.ts';
import type { Constructor } from '../../../replicated-value.ts';
import type { Address } from '../../../shell/config/cluster.ts';
import type { UdpMessenger } from '../../../shell/net/udp-messenger.ts';
import type { ClusterMembers, ReplicaClass } from '../../../shell/plain-server.ts';
import type { Turns as EventRunner, Sink as TraceSink } from '../../../shell/runtime/turns.ts';
import type { StateFile } from '../../../shell/storage/state-directory.ts';
import { findMember, overridesByOldName } from '../alias-members.ts';

/** The current name of each renamed hook, by its old name. */
const RENAMED = {
  place: 'ownAddress',
  sinks: 'createSinks',
  network: 'openMessenger',
  file: 'stateFile',
  whoTheOthersAre: 'findMembers',
  wrapped: 'wrapReplica',
  around: 'wrapMessenger',
  starts: 'beforeStart',
  retires: 'beforeShutdown',
  stops: 'beforeExit',
};

/** The types of the old hooks. */
export declare class OldServerHooks {
  /** @deprecated Use `ownAddress`. */
  protected get place(): Address;
  /** @deprecated Use `createSinks`. */
  protected sinks(): Promise<TraceSink[]>;
  /** @deprecated Use `openMessenger`. */
  protected network(eventRunner: EventRunner): Promise<UdpMessenger>;
  /** @deprecated Use `stateFile`. */
  protected get file(): StateFile;
  /** @deprecated Use `findMembers`. */
  protected whoTheOthersAre(file: StateFile, listenAddress: Address): Promise<ClusterMembers>;
  /** @deprecated Use `wrapReplica`. */
  protected wrapped(Replica: ReplicaClass): Promise<ReplicaClass>;
  /** @deprecated Use `wrapMessenger`. */
  protected around(messenger: Messenger): Messenger;
  /** @deprecated Use `beforeStart`. */
  protected starts(): void;
  /** @deprecated Use `beforeShutdown`. */
  protected retires(): void;
  /** @deprecated Use `beforeExit`. */
  protected stops(): void;
}

/**
 * Returns a subclass in which each hook's current name forwards to its old name, and the old name
 * holds the implementation from `Base`. A further subclass can thus override a hook under either
 * name.
 */
export function withOldHooks(Base: Constructor<object>): unknown {
  const { prototype } = class extends Base {};
  for (const [oldName, name] of Object.entries(RENAMED)) {
    const hook = findMember(Base.prototype, name) as PropertyDescriptor;
    Object.defineProperty(prototype, oldName, hook);
    const implementationIn = (server: object): (() => unknown) => {
      const member = findMember(server, oldName) ?? hook;
      const isInherited = member.get === hook.get && member.value === hook.value;
      const chosen =
        !isInherited && overridesByOldName(server, hook, oldName, name) ? member : hook;
      return chosen.get ?? chosen.value;
    };
    function forward(this: object, ...args: []): unknown {
      return implementationIn(this).apply(this, args);
    }
    const forwarder = hook.get === undefined ? { value: forward } : { get: forward };
    Object.defineProperty(prototype, name, { ...hook, ...forwarder });
  }
  return prototype.constructor;
}
