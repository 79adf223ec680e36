/** The student's processes, one for each server. Several runs can use them, one after the other. */
import type { Uid } from '../../composable-paxos.ts';
import type { Program } from './lockstep.ts';

export type Launch = (uid: Uid) => Program;

export class Programs {
  readonly #launch: Launch;
  readonly #running = new Map<Uid, Program>();

  constructor(launch: Launch) {
    this.#launch = launch;
  }

  /** Returns a server's process. Launches one if it has none. */
  get(uid: Uid): Program {
    const program = this.#running.get(uid) ?? this.#launch(uid);
    this.#running.set(uid, program);
    return program;
  }

  /** Ends a server's process, and returns the end of its stderr. */
  async stop(uid: Uid): Promise<string> {
    const program = this.#running.get(uid);
    this.#running.delete(uid);
    return (await program?.stop()) ?? '';
  }

  async stopAll(): Promise<void> {
    await Promise.all([...this.#running.keys()].map((uid) => this.stop(uid)));
  }
}
