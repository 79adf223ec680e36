/** A server's turns, and all that it has opened. If a turn throws, everything is released. */

import type { Uid } from '../../composable-paxos.ts';
import { type Sink, Turns } from '../turns.ts';

/** A socket, a file or a lock. */
interface Resource {
  /** Called after a turn has failed, before anything is closed. Its errors are ignored. */
  salvage?(): void;
  close?(): void;
}

export class Lifetime {
  readonly turns: Turns;
  readonly #resources: Resource[] = [];
  #failure: { readonly error: unknown } | null = null;
  /** The result of `onFailure`. */
  #failureHandled: unknown;
  #hasEnded = false;

  /** `onFailure` is called at most once, when a turn has thrown and everything is released. */
  constructor(uid: Uid, sinks: readonly Sink[], onFailure: (error: unknown) => unknown) {
    this.turns = new Turns(uid, sinks, (error) => {
      this.#failure = { error };
      try {
        for (const resource of this.#resources) resource.salvage?.();
      } catch {
        // The first error is the one to report.
      }
      this.end();
      this.#failureHandled = onFailure(error);
    });
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Registers a resource for `end`. Throws if a turn has failed while it was opened. */
  own<Owned extends Resource>(resource: Owned): Owned {
    this.#resources.push(resource);
    this.throwIfFailed();
    return resource;
  }

  throwIfFailed(): void {
    if (this.#failure !== null) throw this.#failure.error;
  }

  /** Stops the turns, and closes the resources in reverse order, so the lock outlasts the files. */
  end(): void {
    this.#hasEnded = true;
    this.turns.end();
    for (const resource of this.#resources.splice(0).reverse()) resource.close?.();
  }

  /** Like `end`, for a start that has failed. If a turn was the cause, awaits `onFailure`. */
  async abort(): Promise<void> {
    this.end();
    await this.#failureHandled;
  }
}
