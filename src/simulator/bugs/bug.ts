/** What a deliberate bug consists of, and how the files of this folder define theirs. */
import type { Kind } from '../../store/modes.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import type { Variant } from '../run.ts';
import type { Fault } from '../schedules/fault-names.ts';
import type { SkippableStep } from '../world/disk.ts';
import type { ReplicaClass } from '../world/machine.ts';
import { PlainReplica } from '../world/replicas.ts';

/** The simulator needs fewer runs than this, each with its own seed, to detect a bug. */
export const MAX_SEEDS_PER_BUG = 3_000;

/** A deliberate bug, the configuration that exposes it, and the violations to expect. */
export interface Bug extends Variant {
  readonly name: string;
  /** The description of the bug, in one sentence. */
  readonly description: string;
  /** The bug must cause a violation of one of these invariants. */
  readonly invariants: readonly number[];
  /** The number of servers to simulate. */
  readonly servers: number;
  /** The faults that expose it; null if any mix does. */
  readonly faults: readonly Fault[] | null;
  /** The message that the description is about, if another one can violate the invariant too. */
  readonly shownBy?: 'accept';
  /** The seed to start from, if the earlier ones do not expose the bug. The default is 1. */
  readonly firstSeed?: number;
  readonly replicaClass: ReplicaClass;
  /** The steps that the server leaves out when it saves or loads its state, such as an fsync. */
  readonly skippedSaveSteps: readonly SkippableStep[];
}

/** The definition of a bug, whose name is its key in the table. */
type BugDefinition = Pick<Bug, 'description' | 'invariants'> & Partial<Bug>;

/** Whether a server with a journal can have this bug. A journal always has its checksums. */
export function worksWithJournal({ skippedSaveSteps }: Bug): boolean {
  return !skippedSaveSteps.includes('checksum');
}

/** An empty list of optional features. Such a cluster replicates a single value. */
export const BASIC_CLUSTER: readonly (keyof Kind)[] = [];

/**
 * Builds the bugs for a cluster with these features. Each key is the name by which `--break`
 * selects the bug. The defaults are three servers and any faults. A bug that makes two masters gets
 * lease reads, because only then can it harm a client.
 */
export function defineBugs(
  features: readonly (keyof Kind)[],
  definitions: Readonly<Record<string, BugDefinition>>,
): Bug[] {
  const defaults = { leases: false, servers: 3, faults: null, skippedSaveSteps: [] };
  const featureFlags = Object.fromEntries(features.map((feature) => [feature, true]));
  return Object.entries(definitions).map(([name, definition]) => {
    const { replicaClass = PlainReplica } = definition;
    const leaseReads = definition.invariants.includes(INVARIANT.oneMaster);
    const bug = { ...defaults, ...featureFlags, leaseReads, name, ...definition, replicaClass };
    return { ...bug, broken: () => replicaClass };
  });
}
