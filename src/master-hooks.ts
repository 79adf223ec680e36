/**
 * `MasterHooks`: what any layer may ask about the master. The defaults describe a cluster that has
 * none, so a layer works with and without one. `MasterLeases` and `HeartbeatLeases` override them.
 */
import type { Link } from './chain.ts';
import type { Proposer, Uid } from './composable-paxos.ts';
import { Hooks } from './hooks.ts';

export abstract class MasterHooks extends Hooks {
  protected abstract get proposer(): Proposer<Link>;
  protected abstract lead(): void;

  /**
   * Starts the second phase without the first. Only the master may do so, because proposal number 1
   * is reserved for it.
   */
  protected assumeLeadership(): void {
    this.proposer.assumeLeadership();
    this.lead();
  }

  /** Whether this cluster elects a master by leases. */
  get hasLeases(): boolean {
    return false;
  }

  /** Whether this server is master now. */
  get isMaster(): boolean {
    return false;
  }

  /** The current master, if this server knows of one. */
  get master(): Uid | null {
    return null;
  }

  /** The milliseconds that remain of this server's own lease. */
  get leaseLeftMs(): number {
    return 0;
  }

  /** Called when `master` names a new server although the chain has not advanced. */
  protected onMasterChanged(): void {}

  /**
   * Steps down as master, and then calls `done`. Never calls it on a server that has no leases, is
   * stopping, or is stepping down already.
   */
  protected resign(_done: () => void): void {}

  /** Stands for election at once. Does nothing while we stop, or honour another server's lease. */
  protected stand(): void {}

  /** Whether this server may tell a client what is chosen. With leases, only the master may. */
  protected get mayAnswer(): boolean {
    return true;
  }

  /** Whether this server may answer a read from memory, because it has the newest value. */
  protected get mayReadMemory(): boolean {
    return false;
  }
}
