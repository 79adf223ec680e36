/**
 * Broken on purpose: the list of Multi-Paxos replicas that each have one deliberate bug.
 *
 * The bugs of `roles.ts` concern a single Paxos instance. The others are in `layers/`, and most of
 * them override one hook of the correct replica.
 */
import type { Link } from '../../chain.ts';
import type { AcceptorState, Uid } from '../../composable-paxos.ts';
import type { Environment } from '../../environment.ts';
import { FAULT } from '../schedules/fault-names.ts';
import type { ReplicaClass } from '../world/machine.ts';
import { PlainReplica } from '../world/replicas.ts';
import { BASIC_CLUSTER, type Bug, defineBugs } from './bug.ts';
import { CLIENT_BUGS } from './layers/clients.ts';
import { LEASE_BUGS } from './layers/leases.ts';
import { PROGRESS_BUGS } from './layers/progress.ts';
import { RARE_FAULT_BUGS } from './layers/rare-faults.ts';
import { BROKEN_RULES, type Rules } from './roles.ts';

/**
 * Returns a subclass of the correct replica that takes its proposer, acceptor, learner and
 * environment from `rules`.
 */
export function withRules(Base: ReplicaClass, rules: Rules): ReplicaClass {
  return class BrokenRules extends Base {
    constructor(uid: Uid, uids: readonly Uid[], environment: Environment) {
      super(uid, uids, rules.environment(environment));
    }

    protected override createInstance(restored: AcceptorState<Link>) {
      return rules.createInstance(this.uid, this.quorum, restored);
    }
  };
}

/**
 * The settings that expose some bugs of `roles.ts`. The bug `first-value` has an effect only if
 * two promises report different accepted values, the older one first. Three acceptors suffice for
 * that, but it is more likely to happen in a random run with seven.
 */
const EXPOSED_BY: Readonly<Record<string, Partial<Bug>>> = {
  'first-value': { servers: 7, faults: [FAULT.messageLoss, FAULT.highLatency, FAULT.duplication] },
  'careless-acceptor': { shownBy: 'accept', faults: [FAULT.messageLoss, FAULT.highLatency] },
  // No crashes: a restart would reject the state file, and expose the bug in another way.
  'lax-acceptor': { faults: [FAULT.messageLoss, FAULT.highLatency] },
};

const ROLE_BUGS = BROKEN_RULES.flatMap((rules) => {
  const { name, description, inRuns } = rules;
  const invariants = [inRuns ?? rules.invariant];
  const replicaClass = withRules(PlainReplica, rules);
  const definition = { description, invariants, replicaClass, ...EXPOSED_BY[name] };
  return defineBugs(BASIC_CLUSTER, { [name]: definition });
});

/** All bugs of the server that replicates a single value. */
export const BASIC_SERVER_BUGS: readonly Bug[] = [
  ...ROLE_BUGS,
  ...LEASE_BUGS,
  ...PROGRESS_BUGS,
  ...CLIENT_BUGS,
  ...RARE_FAULT_BUGS,
];
