/**
 * Tells `tsc` in a checkout the old names of the hooks of `server.ts`, so that a member of a new
 * layer that collides with one is a compile error. Nothing imports this file: the package generates
 * the types of all old names.
 */
import type { ClientLink, Link, RequestId, RequestStatus } from '../../chain.ts';
import type { MasterTermReport } from '../../client/messages.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Refusal } from '../../contracts.ts';

declare class OldNames {
  /** @deprecated Use `activeLeaseHolder`. */
  protected get binding(): Uid | null;
  /** @deprecated Use `applyChosenLinks`. */
  protected close(links: readonly Link[]): void;
  /** @deprecated Use `dropQueuedLinks`. */
  protected giveUp(why: string): void;
  /** @deprecated Use `isAllowedToVote`. */
  get votes(): boolean;
  /** @deprecated Use `masterTerm`. */
  get reign(): MasterTermReport | null;
  /** @deprecated Use `onQueuedLinkChosen`. */
  protected done(link: ClientLink): void;
  /** @deprecated Use `queuedLinks`. */
  protected get line(): readonly ClientLink[];
  /** @deprecated Use `reasonToRefuse`. */
  protected whyNot(): Refusal | null;
  /** @deprecated Use `requestStatus`. */
  protected standingOf(request: RequestId): RequestStatus;
  /** @deprecated Use `sendCatchUp`. */
  protected tell(peer: Uid, peerInstance: number): void;
  /** @deprecated Use `setVotesFrom`. */
  protected voteFrom(instanceNumber: number): void;
  /** @deprecated Use `startHonouringLease`. */
  protected bind(): void;
  /** @deprecated Use `waitingCount`. */
  get waiting(): number;
}

declare module '../../hooks.ts' {
  interface Hooks extends OldNames {}
}
