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
import { safeInstance } from '../../src/layers/lost-disk/rejoin-strategy.ts';
import { BreadthFirstSearch } from '../../src/simulator/explorer/breadth-first-search.ts';

/** The bounds of the model, and the variant of the protocol to check. */
export interface RejoinModelOptions {
  readonly servers: number;
  /** No server votes beyond this instance. */
  readonly instances: number;
  /** The total number of disk losses. */
  readonly losses: number;
  /** The rule to test. The default is the real `safeInstance`. */
  readonly safe?: (opened: readonly number[], quorum: number) => number | null;
  /** Deliberate bugs: a server counts itself; non-voting servers answer; stale answers count. */
  readonly asksItself?: boolean;
  readonly allAnswer?: boolean;
  readonly oldAnswersCount?: boolean;
}

interface Server {
  readonly openInstance: number;
  /** The first instance in which it may vote; null until it has learned that after a disk loss. */
  readonly votesFrom: number | null;
  /** The open instance that each server has reported since the last disk loss; 0 if none yet. */
  readonly answers: readonly number[];
  /** Answers from before the last disk loss, which may still arrive. */
  readonly staleAnswers: readonly number[];
}

interface State {
  readonly servers: readonly Server[];
  /** For each instance, a bit set of the servers that have ever voted in it. */
  readonly votes: readonly number[];
  readonly losses: number;
}

interface Step {
  readonly description: string;
  readonly to: State;
  /** The index of the server that regains its vote in this step; null if there is none. */
  readonly returningIndex: number | null;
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
export function exploreRejoin(world: RejoinModelOptions): RejoinExploration {
  const reached = new BreadthFirstSearch(
    initialState(world),
    encodeState,
    Number.POSITIVE_INFINITY,
  );
  const nextSteps = (state: State) => possibleSteps(state, world);
  let returns = 0;
  for (const state of reached) {
    for (const { description, to, returningIndex } of nextSteps(state)) {
      if (!reached.add(to) || returningIndex === null) continue;
      returns += 1;
      if (!mayVoteTwice(to, returningIndex)) continue;
      const path = reached.pathToCurrent(nextSteps).map((step) => step.description);
      return { states: reached.progress.states, returns, violation: [...path, description] };
    }
  }
  return { states: reached.progress.states, returns, violation: null };
}

function initialState({ servers, instances, losses }: RejoinModelOptions): State {
  const answers = Array(servers).fill(0);
  const server = { openInstance: 1, votesFrom: 1, answers, staleAnswers: answers };
  return { servers: Array(servers).fill(server), votes: Array(instances).fill(0), losses };
}

function canVote({ openInstance, votesFrom }: Server): boolean {
  return votesFrom !== null && openInstance >= votesFrom;
}

function mayVoteTwice({ servers, votes }: State, index: number): boolean {
  const votesFrom = servers[index]?.votesFrom ?? 1;
  return votes.slice(votesFrom - 1).some((voters) => (voters & (1 << index)) !== 0);
}

/** Encodes a state as a string, with one character for each of its small numbers. */
function encodeState({ servers, votes, losses }: State): string {
  const parts = servers.map(({ openInstance, votesFrom, answers, staleAnswers }) => {
    return [openInstance, votesFrom ?? 0, ...answers, ...staleAnswers];
  });
  return String.fromCharCode(losses, ...votes, ...parts.flat());
}

function possibleSteps(state: State, world: RejoinModelOptions): Step[] {
  const steps: Step[] = [];
  for (const [index, server] of state.servers.entries()) {
    const name = String.fromCharCode(65 + index);
    const addStep = (
      description: string,
      serverChanges: Partial<Server>,
      stateChanges: Partial<State> = {},
    ) => {
      const servers = state.servers.with(index, { ...server, ...serverChanges });
      const returningIndex = typeof serverChanges.votesFrom === 'number' ? index : null;
      steps.push({
        description: `${name} ${description}`,
        to: { ...state, servers, ...stateChanges },
        returningIndex,
      });
    };
    const { openInstance, votesFrom } = server;
    const voters = state.votes[openInstance - 1] ?? 0;
    if (canVote(server) && openInstance <= world.instances && (voters & (1 << index)) === 0) {
      const votes = state.votes.with(openInstance - 1, voters | (1 << index));
      addStep(`votes in ${openInstance}`, {}, { votes });
    }
    if (countBits(voters) >= quorumOf(world.servers)) {
      addStep(`opens ${openInstance + 1}`, { openInstance: openInstance + 1 });
    }
    if (state.losses > 0) {
      const answers = server.answers.map(() => 0);
      const staleAnswers = world.oldAnswersCount === true ? server.answers : answers;
      const wipedServer = { openInstance: 1, votesFrom: null, answers, staleAnswers };
      addStep('loses its disk', wipedServer, { losses: state.losses - 1 });
    }
    if (votesFrom === null) addAnswerSteps(state, index, world, addStep);
  }
  return steps;
}

function addAnswerSteps(
  { servers }: State,
  index: number,
  { safe = safeInstance, asksItself = false, allAnswer = false }: RejoinModelOptions,
  addStep: (description: string, serverChanges: Partial<Server>) => void,
): void {
  const server = servers[index] as Server;
  const { staleAnswers } = server;
  const receiveAnswer = (from: number, openInstance: number) => {
    if (openInstance === 0 || server.answers[from] === openInstance) return;
    const answers = server.answers.with(from, openInstance);
    const receivedAnswers = answers.filter((answer) => answer > 0);
    const votesFrom = safe(receivedAnswers, quorumOf(servers.length));
    const description = `hears ${String.fromCharCode(65 + from)}: ${openInstance}`;
    if (votesFrom === null) addStep(description, { answers });
    else addStep(`${description}, and will vote from ${votesFrom} on`, { answers, votesFrom });
  };
  for (const [from, other] of servers.entries()) {
    const canAnswer = from === index ? asksItself : allAnswer || canVote(other);
    if (canAnswer) receiveAnswer(from, other.openInstance);
    receiveAnswer(from, staleAnswers[from] ?? 0);
  }
}

function countBits(bitSet: number): number {
  let bits = 0;
  for (let remaining = bitSet; remaining !== 0; remaining &= remaining - 1) bits += 1;
  return bits;
}
