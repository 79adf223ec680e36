/**
 * Runs a user's protocol in the explorer, on the real server code. Its steps are single messages,
 * so it also finds failures that need a duplicate, or a prepare that reaches only some servers.
 */
import type { Link } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { InstanceMessage } from '../../messages.ts';
import { CORRECT_RULES, type Rules } from '../simulation/broken/roles.ts';
import { type Exploration, Explorer } from '../simulation/explorer/explorer.ts';
import { messageText } from '../simulation/explorer/format.ts';
import { ExploredServer, type Turn } from '../simulation/explorer/server.ts';
import { type Protocol, SERVERS } from './checker.ts';
import { memoryToSave, rolesOf } from './roles.ts';
import { MAX_STATES } from './scenarios.ts';

const PROPOSERS = 2;
const AGREEMENT = 1;

/**
 * Explores two rounds with three servers, whose quorums must be majorities. The explorer's disks
 * hold only the standard fields, so it tries a crash only if those contain the whole memory.
 */
export function exploreMessages(protocol: Protocol): Exploration & { hasCrashes: boolean } {
  const rules = rulesOf(protocol);
  const instances: ReturnType<Rules['createInstance']>[] = [];
  const withoutCrashes = explore(0, {
    ...rules,
    createInstance: (...args) => {
      const instance = rules.createInstance(...args);
      instances.push(instance);
      return instance;
    },
  });
  const needsMore = instances.some(({ acceptor }) => memoryToSave(acceptor.state, SERVERS));
  if (needsMore || !withoutCrashes.isComplete) return { ...withoutCrashes, hasCrashes: false };
  return { ...explore(1, rules), hasCrashes: true };
}

function rulesOf(protocol: Protocol): Rules {
  return {
    ...CORRECT_RULES,
    createInstance: (uid, _quorum, restored) => rolesOf<Link>(protocol, uid, SERVERS, restored),
  };
}

function explore(crashes: number, rules: Rules): Exploration {
  const exploration = new Explorer({
    servers: SERVERS.length,
    proposers: PROPOSERS,
    proposals: 1,
    crashes,
    maxStates: MAX_STATES,
    invariants: [AGREEMENT],
    rules,
  }).explore();
  let step = exploration.next();
  while (step.done !== true) step = exploration.next();
  return step.value;
}

/** Calls the protocol as the explorer's schedule does. Yields after each step. */
export function* replayMessages(
  protocol: Protocol,
  schedule: readonly (readonly string[])[],
): Generator<void> {
  const servers = new Map(
    SERVERS.map((uid, index) => {
      const rounds = index < PROPOSERS ? 1 : 0;
      const server = new ExploredServer(uid, SERVERS, rulesOf(protocol), rounds, false);
      return [uid, { server, state: server.initialState() }];
    }),
  );
  // The explorer reports a step only as text, so each message is filed under that text.
  const sent = new Map<string, { from: Uid; message: InstanceMessage }>();
  for (const lines of schedule) {
    const [event = ''] = lines;
    const [uid = ''] = event.split(' ');
    const entry = servers.get(uid);
    if (entry === undefined) throw new Error(`the step "${event}" names no server`);
    const { server, state } = entry;
    const received = sent.get(event);
    let turn: Turn = { effects: [], after: state };
    if (received !== undefined) turn = server.receive(state, received.from, received.message);
    else if (event.endsWith('starts a round')) turn = server.startRound(state);

    const crashes = lines.at(-1)?.endsWith('crashes and restarts') === true;
    const effects = crashes ? turn.effects.slice(0, lines.length - 2) : turn.effects;
    let { disk } = state;
    for (const effect of effects) {
      if (effect.kind === 'save') {
        disk = effect.state;
        continue;
      }
      const { message } = effect;
      for (const to of effect.to) {
        sent.set(`${to} receives ${messageText(message)} from ${uid}`, { from: uid, message });
      }
    }
    entry.state = (crashes ? server.restarted(disk, turn.after.roundsLeft) : null) ?? turn.after;
    yield;
  }
}
