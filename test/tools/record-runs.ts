/**
 * Prints runs as the playground's Play makes them, as URLs. `record-release.ts` stores them for
 * `test/stored-data/shared-runs.test.ts`.
 */
import { Autopilot } from '../../src/learn/playground/autopilot.ts';
import { formatScript } from '../../src/learn/playground/script.ts';
import { StorySession } from '../../src/learn/playground/story-session.ts';
import { Random } from '../../src/simulator/world/random.ts';
import { listDecisions } from '../support/decisions-of-run.ts';
import { encodeStoryFragment } from '../support/playground-state.ts';

/** The options of each cluster, its number of runs, and the chance that a move submits a value. */
const KINDS = [
  ['', 12, 0.3],
  [' of stores', 3, 0.3],
  [' with leases', 3, 0.05],
  [' with heartbeats', 2, 0.05],
  [' without a leader', 2, 0.1],
] as const;
const MOVES = 220;
const VALUES = 6;
const LOSS = 0.05;

function play(options: string, seed: number, eagerness: number): StorySession {
  const random = new Random(seed, options);
  const autopilot = new Autopilot(seed);
  const session = new StorySession();
  for (const command of [`cluster A B C${options}`, 'start A B C']) session.execute(command);
  for (let move = 0, values = 0; move < MOVES && session.stage !== null; move += 1) {
    const { stage } = session;
    if (values < VALUES && random.between(0, 1) < eagerness) {
      values += 1;
      session.execute(`submit ${random.pick(['A', 'B', 'C'])} set k ${values}`);
    } else if (stage.inFlight.length > 0 && random.between(0, 1) < LOSS) {
      session.execute(`drop ${random.pick(stage.inFlight).name}`);
    } else {
      for (const command of autopilot.next(stage)) session.execute(command);
    }
  }
  return session;
}

for (const [options, runs, eagerness] of KINDS) {
  for (let seed = 1; seed <= runs; seed += 1) {
    const session = play(options, seed, eagerness);
    const fragment = await encodeStoryFragment(formatScript(session.script));
    console.log(JSON.stringify({ fragment, decisions: listDecisions(session) }));
  }
}
