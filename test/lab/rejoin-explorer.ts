/**
 * A model checker for the rejoin protocol: can a server that has lost its disk ever vote again in
 * an instance in which it has voted before?
 *
 * This is a *model*, not the real classes. It keeps only the parts of a server that the argument in
 * `rejoin-strategy.ts` uses: which instance it has open, where it has voted, and which servers have
 * answered it. A vote stands for a promise and an acceptance at once; the value does not matter.
 * The real `safeInstance` decides. The model allows more than the protocol does (votes need no
 * proposer here, and a majority may lose its disks), so what holds here holds there.
 *
 * The steps: a server votes in its open instance, durably. It learns that a quorum has voted in it,
 * and opens the next one. It loses its disk. After that, another server answers it. A crash is no
 * step of its own: a server that forgets what was only in memory is like one that has not learned
 * it yet.
 */
import { quorumOf } from '../../src/composable-paxos.ts';
import { Reached } from '../../src/learn/simulation/explorer/reached.ts';
import { safeInstance } from '../../src/trouble/rejoin-strategy.ts';

export interface RejoinWorld {
  readonly servers: number;
  /** No server votes beyond this instance. */
  readonly instances: number;
  /** How many disks are lost in all. */
  readonly losses: number;
  /** The rule to test. The default is the real `safeInstance`. */
  readonly safe?: (opened: readonly number[], quorum: number) => number | null;
  /** Deliberate bugs: a server counts itself; non-voting servers answer; stale answers count. */
  readonly asksItself?: boolean;
  readonly allAnswer?: boolean;
  readonly oldAnswersCount?: boolean;
}

interface Server {
  readonly open: number;
  /** As in a state file. */
  readonly votesFrom: number | null;
  /** Each server's answer since this one last lost its disk; 0 if there is none yet. */
  readonly opened: readonly number[];
  /** Answers from before the last disk loss, which may still arrive. */
  readonly late: readonly number[];
}

interface State {
  readonly servers: readonly Server[];
  /** For each instance, a bit set of the servers that have ever voted in it. */
  readonly votes: readonly number[];
  readonly losses: number;
}

interface Step {
  readonly what: string;
  readonly to: State;
  /** The server that learns in this step where it may vote; null if there is none. */
  readonly returns: number | null;
}

export interface RejoinExploration {
  /** The number of different states, up to the first violation if there is one. */
  readonly states: number;
  /** The number of steps in which a server learned where it may vote again. */
  readonly returns: number;
  /** A shortest path to a state in which a server may vote twice; null if there is none. */
  readonly violation: readonly string[] | null;
}

/** Explores all reachable states, breadth first. */
export function exploreRejoin(world: RejoinWorld): RejoinExploration {
  const reached = new Reached(firstState(world), keyOf, Number.POSITIVE_INFINITY);
  const stepsOf = (state: State) => stepsFrom(state, world);
  let returns = 0;
  for (const state of reached) {
    for (const { what, to, returns: index } of stepsOf(state)) {
      if (!reached.add(to) || index === null) continue;
      returns += 1;
      if (!mayVoteTwice(to, index)) continue;
      const way = reached.way(stepsOf).map((step) => step.what);
      return { states: reached.progress.states, returns, violation: [...way, what] };
    }
  }
  return { states: reached.progress.states, returns, violation: null };
}

function firstState({ servers, instances, losses }: RejoinWorld): State {
  const opened = Array(servers).fill(0);
  const server = { open: 1, votesFrom: 1, opened, late: opened };
  return { servers: Array(servers).fill(server), votes: Array(instances).fill(0), losses };
}

function hasVote({ open, votesFrom }: Server): boolean {
  return votesFrom !== null && open >= votesFrom;
}

function mayVoteTwice({ servers, votes }: State, index: number): boolean {
  const votesFrom = servers[index]?.votesFrom ?? 1;
  return votes.slice(votesFrom - 1).some((voters) => (voters & (1 << index)) !== 0);
}

/** Encodes a state as a string, with one character for each of its small numbers. */
function keyOf({ servers, votes, losses }: State): string {
  const parts = servers.map(({ open, votesFrom, opened, late }) => {
    return [open, votesFrom ?? 0, ...opened, ...late];
  });
  return String.fromCharCode(losses, ...votes, ...parts.flat());
}

function stepsFrom(state: State, world: RejoinWorld): Step[] {
  const steps: Step[] = [];
  for (const [index, server] of state.servers.entries()) {
    const name = String.fromCharCode(65 + index);
    const become = (what: string, changed: Partial<Server>, rest: Partial<State> = {}) => {
      const servers = state.servers.with(index, { ...server, ...changed });
      const returns = typeof changed.votesFrom === 'number' ? index : null;
      steps.push({ what: `${name} ${what}`, to: { ...state, servers, ...rest }, returns });
    };
    const { open, votesFrom } = server;
    const voters = state.votes[open - 1] ?? 0;
    if (hasVote(server) && open <= world.instances && (voters & (1 << index)) === 0) {
      const votes = state.votes.with(open - 1, voters | (1 << index));
      become(`votes in ${open}`, {}, { votes });
    }
    if (bitsIn(voters) >= quorumOf(world.servers)) become(`opens ${open + 1}`, { open: open + 1 });
    if (state.losses > 0) {
      const opened = server.opened.map(() => 0);
      const late = world.oldAnswersCount === true ? server.opened : opened;
      const lost = { open: 1, votesFrom: null, opened, late };
      become('loses its disk', lost, { losses: state.losses - 1 });
    }
    if (votesFrom === null) hearAnswers(state, index, world, become);
  }
  return steps;
}

function hearAnswers(
  { servers }: State,
  index: number,
  { safe = safeInstance, asksItself = false, allAnswer = false }: RejoinWorld,
  become: (what: string, changed: Partial<Server>) => void,
): void {
  const { opened: before, late } = servers[index] as Server;
  const hear = (from: number, open: number) => {
    if (open === 0 || before[from] === open) return;
    const opened = before.with(from, open);
    const known = opened.filter((one) => one > 0);
    const votesFrom = safe(known, quorumOf(servers.length));
    const said = `hears ${String.fromCharCode(65 + from)}: ${open}`;
    if (votesFrom === null) become(said, { opened });
    else become(`${said}, and will vote from ${votesFrom} on`, { opened, votesFrom });
  };
  for (const [from, other] of servers.entries()) {
    const isAsked = from === index ? asksItself : allAnswer || hasVote(other);
    if (isAsked) hear(from, other.open);
    hear(from, late[from] ?? 0);
  }
}

function bitsIn(set: number): number {
  let bits = 0;
  for (let left = set; left !== 0; left &= left - 1) bits += 1;
  return bits;
}
