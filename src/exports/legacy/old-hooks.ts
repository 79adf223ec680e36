/**
 * Declares the types of the deprecated hook names, for programs that import the package. A *hook*
 * is a method or getter of the server that its mixin layers override. `hook-aliases.ts` defines the
 * aliases at run time.
 */
import type { Roster } from '../../beyond/store/members-link.ts';
import type { ClientLink, LinkId } from '../../chain.ts';
import type { KnownServers } from '../../checks/shapes.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { PeerMessage } from '../../messages.ts';
import { addAliases, addRemovedGetters, reserveOldNames } from './hook-aliases.ts';

export { RENAMED } from './hook-aliases.ts';

// From now on, a subclass that defines a method with a deprecated name overrides the renamed hook.
reserveOldNames();

/** The deprecated hook names, which a mixin may still call and override. */
export declare class OldHooks {
  /** The cluster's members; null unless the replica supports membership changes. */
  get members(): Roster | null;
  /** Refuses a client's value. @deprecated Use `turnAway`. */
  protected refuse(value: string, why: string): void;
  /** Called when an acceptor has refused the current round. @deprecated Use `preempted`. */
  protected refused(): void;
  /** The servers that receive broadcasts. @deprecated Use `listeners`. */
  get everybody(): readonly Uid[];
  /** The server names that are valid in a message. @deprecated Use `knownServers`. */
  get names(): KnownServers;
  /** Whether this server is receiving the state that it missed. @deprecated Use `isCatchingUp`. */
  protected get isBeingTold(): boolean;
  /** Whether a number in the message is implausibly high. @deprecated Use `isImplausible`. */
  protected leapsTooFar(message: PeerMessage): boolean;
  /** Returns why a queued request must be dropped, or null. @deprecated Use `reasonToDrop`. */
  protected whyLetGo(link: ClientLink): string | null;
  /** Counts the queued updates that were just chosen. @deprecated Use `countDone`. */
  protected inChain(latestId: LinkId): number;
  /** The servers in the configuration file. @deprecated Use `configuredServers`. */
  protected get founders(): readonly Uid[];
}

/**
 * A base class whose subclasses have each renamed hook under both names.
 * @deprecated Extend `ReplicatedValue`.
 */
export const WithOldHooks = class {
  constructor() {
    addAliases(new.target.prototype);
  }
} as unknown as typeof OldHooks;
// Defines the getters `members` and `founders`, which only mixins for earlier releases read.
addRemovedGetters(WithOldHooks.prototype);
