/**
 * `ExtensionHooks`: the hooks for what surrounds the protocol: a graceful shutdown, status reports,
 * and layers that change the set of servers or keep a log.
 */
import { applyLink, type ChainState, type Link } from './chain.ts';
import type { Uid } from './composable-paxos.ts';
import { MasterHooks } from './master-hooks.ts';
import type { KnownServers } from './validation/shapes.ts';

export abstract class ExtensionHooks extends MasterHooks {
  abstract get chain(): ChainState;
  protected abstract enter(instanceNumber: number, chain: ChainState, link: Link | null): void;

  /** Begins a graceful shutdown: finishes pending work, then calls `done`. `stop` comes after. */
  retire(done: () => void): void {
    done();
  }

  /** The number of client writes and reads that are pending at this server. */
  get waitingCount(): number {
    return 0;
  }

  /** The servers that get our broadcasts, ourselves included. With `--members`, not all vote. */
  get listeners(): readonly Uid[] {
    return this.uids;
  }

  override get peers(): readonly Uid[] {
    return this.listeners.filter((other) => other !== this.uid);
  }

  /** The server names that are valid in a message or a saved state. `--members` allows more. */
  get knownServers(): KnownServers {
    return this.uids;
  }

  /** Applies chosen links that a peer has sent from its log, one for each instance. */
  protected applyChosenLinks(links: readonly Link[]): void {
    for (const link of links) {
      const { instanceNumber, chain } = this;
      this.enter(instanceNumber + 1, applyLink(chain, link, instanceNumber), link);
    }
    this.pursue();
  }
}
