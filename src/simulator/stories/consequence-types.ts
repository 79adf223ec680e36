/** The description of what went wrong in a run. `consequence.ts` picks one for the verdict. */
import type { Uid } from '../../composable-paxos.ts';
import type { Line } from './output-line.ts';

/** A server at which a consequence shows, and a few words on what it has done or lacks. */
export interface HarmedServer {
  readonly uid: Uid;
  readonly note: string;
}

export interface Consequence {
  readonly sentence: string;
  /** The output that shows it. */
  readonly at: Line;
  /** The invariant whose violation the sentence describes, if there is one. */
  readonly invariant?: number;
  /** Empty if the harm is in the chosen values, and no server shows it yet. */
  readonly servers: readonly HarmedServer[];
  /** True if a server has only broken a rule, and the story does not go on to show the harm. */
  readonly isRuleOnly?: boolean;
  /** True if the servers stay behind, even when the story goes on without faults. */
  readonly isStuck?: boolean;
}
