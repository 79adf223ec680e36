/** Tests the playground without a browser: autoplay, command completion, URLs and goals. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { suite, test } from 'node:test';
import { deflateRawSync } from 'node:zlib';
import { listFiles } from '../../../src/io/cli/list-files.ts';
import {
  Autopilot,
  findStopEvent,
  STOP_CONDITIONS,
} from '../../../src/learn/playground/autopilot.ts';
import {
  clusterSetupCommands,
  parseClusterSettings,
} from '../../../src/learn/playground/cluster-settings.ts';
import { availableCommands } from '../../../src/learn/playground/completion.ts';
import { compressText } from '../../../src/learn/playground/compression.ts';
import { trySeed } from '../../../src/learn/playground/find-violation.ts';
import { GOALS } from '../../../src/learn/playground/goals.ts';
import { buildScene } from '../../../src/learn/playground/scene-of-run.ts';
import { formatScript, parseScript } from '../../../src/learn/playground/script.ts';
import { parseFragment } from '../../../src/learn/playground/share.ts';
import { StorySession } from '../../../src/learn/playground/story-session.ts';
import { ALL_BUGS, findBug } from '../../../src/simulator/bugs/all.ts';
import { COMMANDS, executeStory } from '../../../src/simulator/stories/story.ts';
import { Random } from '../../../src/simulator/world/random.ts';
import { quickOrLong, quickSample } from '../../support/extent.ts';
import { encodeStoryFragment } from '../../support/playground-state.ts';
import { projectUrl } from '../../support/project.ts';
import { doAll, playAll, sessionAfterCommands } from '../../support/replayed-story.ts';
import { NEAR_MISSES, SOLUTIONS } from '../../support/solutions.ts';

/** A seed whose violation needs a permanent fault, so it cannot be turned into a story. */
const SEED_WITHOUT_STORY = 33;
const DIRECTORY = projectUrl('test/stories/');
const STORIES = listFiles(DIRECTORY, '.txt');

function runAutopilot(autopilot: Autopilot, session: StorySession, steps: number): void {
  for (let step = 0; step < steps && session.stage !== null; step += 1) {
    for (const command of autopilot.next(session.stage)) session.execute(command);
  }
}

test('the playground can start a cluster for every bug in its menu', () => {
  const plain = { servers: 3, store: false, leaderless: false, leases: false, members: false };
  for (const broken of ALL_BUGS) {
    const [cluster = '', injection = ''] = clusterSetupCommands({ ...plain, seed: null, broken });
    assert.doesNotThrow(() => executeStory(`${cluster}\n\n${injection}\n`), broken.name);
  }
});

test('with heartbeats, the playground offers their bugs and shows no ten-second lease', () => {
  const election = ['start A B C', 'wait 200', 'deliver all', 'wait 300', 'deliver all'];
  const session = sessionAfterCommands('cluster A B C with heartbeats', ...election);
  const bugs = availableCommands(session.stage).filter((command) => command.startsWith('break '));
  assert.ok(bugs.includes('break grants-after-promise'), bugs.join());
  const servers = buildScene(session, null)?.servers ?? [];
  assert.equal(servers.filter(({ role }) => role === 'master').length, 1);
  assert.doesNotMatch(servers.flatMap(({ notes }) => notes).join(), /lease/);
});

test('the playground shows the unfinished instances that each EPaxos server knows of', () => {
  const session = sessionAfterCommands(
    'cluster A B C without a leader',
    'start A B C',
    'request A c1 set a 1',
  );
  const open = () => session.stage?.servers.map(({ unchosenInstances }) => unchosenInstances);
  assert.deepEqual(open(), [[1], [], []]);
  session.execute('deliver all');
  assert.deepEqual(open(), [[], [], []]);
});

suite('Playground autoplay', () => {
  test('is deterministic for a seed, and its commands replay as a story', () => {
    const play = (seed: number) => {
      const session = sessionAfterCommands(
        'cluster A B C with leases',
        'start A B C',
        'submit A hello',
      );
      runAutopilot(new Autopilot(seed), session, 120);
      return session;
    };
    const first = play(1);
    const repeated = play(1);
    const other = play(2);
    assert.deepEqual(first.script, repeated.script);
    assert.notDeepEqual(first.script, other.script);
    assert.ok(first.events.some(({ event }) => event === 'chosen'));
    assert.deepEqual(playAll(StorySession.fromStory(first.toStory())).events, first.events);
  });

  test('delivers every message within the maximum delay', () => {
    const session = sessionAfterCommands('cluster A B C', 'start A B C');
    const autopilot = new Autopilot('delays');
    const sentMs = new Map<string, number>();
    for (let step = 0; step < 60; step += 1) {
      const { inFlight = [], nowMs = 0 } = session.stage ?? {};
      const keys = inFlight.map(({ from, to, seq }) => `${from}${to}${seq}`);
      for (const key of keys) sentMs.set(key, sentMs.get(key) ?? nowMs);
      for (const key of keys) assert.ok(nowMs - (sentMs.get(key) ?? 0) <= 80);
      if (step === 20) session.execute('submit B x');
      runAutopilot(autopilot, session, 1);
    }
    assert.ok(sentMs.size > 10);
  });

  test('repeats the same run for a seed after an undo', () => {
    const session = sessionAfterCommands(
      'cluster A B C seed 7',
      'start A B C',
      'deliver all',
      'submit A hello',
    );
    const place = session.place;
    const play = () => {
      runAutopilot(new Autopilot('7'), session, 30);
      return session.script;
    };
    const first = play();
    session.goTo(place);
    session.execute('drop A->C prepare');
    session.undo();
    const repeated = play();
    assert.deepEqual(repeated, first);
  });

  test('keeps the seed and the cluster settings in the story', () => {
    const plain = { servers: 3, store: false, leaderless: false, leases: false, members: false };
    const choices = [
      { ...plain, seed: null, broken: null },
      { ...plain, servers: 5, leases: true, seed: '7', broken: null },
      { ...plain, store: true, members: true, seed: '12', broken: null },
      { ...plain, store: true, leaderless: true, seed: null, broken: null },
      ...['quorum-of-one', 'said-before-sync', 'lease-ends-with-member', 'applies-twice'].map(
        (name) => {
          const broken = findBug(name);
          assert.ok(broken !== null);
          const { servers, store = false, leases, members = false } = broken;
          return { servers, store, leaderless: false, leases, members, seed: null, broken };
        },
      ),
    ];
    for (const choice of choices) {
      const session = sessionAfterCommands(...clusterSetupCommands(choice));
      assert.deepEqual(parseClusterSettings(session.script), choice);
      assert.ok(session.stage?.servers.every(({ condition }) => condition === 'running'));
      assert.equal(session.stage?.hasMembers, choice.members);
    }
    assert.match(clusterSetupCommands(choices[1] as (typeof choices)[0])[0] ?? '', / seed 7$/);
  });

  test('issues no command if there is nothing to do', () => {
    assert.deepEqual(
      new Autopilot(1).next(sessionAfterCommands('cluster A B C').stage as never),
      [],
    );
  });

  test('can stop at a selected kind of event', () => {
    const session = sessionAfterCommands('cluster A B C with leases', 'start A B C');
    runAutopilot(new Autopilot(3), session, 100);
    assert.equal(findStopEvent(session.events, new Set(['master']))?.stop, 'master');
    assert.equal(findStopEvent(session.events, new Set()), null);
    assert.ok(STOP_CONDITIONS.length === 4);
  });
});

suite('Command completion', () => {
  const KINDS = ['of stores with leases', 'with members A B C', 'with journals', 'with leases'];
  const STATES = [['submit A hello', 'keep A->C prepare'], ['crash A'], ['pause B'], ['sleep C']];
  // The commands for a server's condition do not depend on the kind of cluster.
  const sessions = KINDS.flatMap((kind, index) =>
    STATES.slice(0, index === 0 ? STATES.length : 1).map((commands) =>
      sessionAfterCommands(`cluster A B C ${kind}`, 'start A B C', 'cut A->B', ...commands),
    ),
  );

  test('offers only commands that can be executed', () => {
    for (const session of sessions) {
      const { place, stage } = session;
      // Servers in the same condition are equivalent, so trying one of them is enough.
      const conditionOf = (uid: string) =>
        stage?.servers.find((card) => card.uid === uid)?.condition ?? uid;
      const normalize = (command: string) => command.replace(/\b[A-C]\b/g, conditionOf);
      const commands = new Map(
        availableCommands(stage).map((command) => [normalize(command), command]),
      );
      for (const command of quickSample(commands.values(), 7)) {
        session.execute(command.replace('…', 'hello'));
        session.goTo(place);
      }
    }
  });

  test('covers every story command', () => {
    const offered = [null, ...sessions.map(({ stage }) => stage)].flatMap(availableCommands);
    const usages = COMMANDS.flatMap(([usage]) => usage.replace(' / plain', '').split(' / '));
    const verbs = usages
      .map((usage) => /^[a-z-]+(?: [a-z]+)*/.exec(usage)?.[0] ?? '')
      .map((verb) => verb.replace(/ (?:hello|all)$/, ''));
    assert.ok(verbs.length > 40);
    const missing = verbs.filter((verb) => !offered.some((command) => command.startsWith(verb)));
    assert.deepEqual(missing, []);
  });
});

suite('A playground URL', () => {
  for (const name of quickSample(STORIES, 10)) {
    test(`round-trips the story ${name}`, async () => {
      const text = formatScript(parseScript(readFileSync(new URL(name, DIRECTORY), 'utf8')));
      const fragment = await encodeStoryFragment(text);
      assert.deepEqual(await parseFragment(fragment), { kind: 'story', text });
      assert.ok(fragment.length < 2_500);
    });
  }

  test('fits a story of 200 commands into 8,000 characters', async () => {
    const random = new Random('commands');
    const commands = Array.from({ length: 200 }, () => {
      const from = random.pick([...'ABCDE']);
      const to = random.pick([...'ABCDE']);
      const types = ['prepare', 'promise', 'accept', 'accepted', 'nack'];
      const verb = random.pick(['deliver', 'drop', 'hold back', 'repeat']);
      return `${verb} ${from}->${to} ${random.pick(types)} ${1 + random.below(9)}th`;
    });
    assert.ok((await encodeStoryFragment(commands.join('\n\n'))).length < 8_000);
  });

  test('can name an exercise, a goal, a lesson or a position in a story', async () => {
    assert.deepEqual(await parseFragment('break=quorum-of-one'), {
      kind: 'break',
      name: 'quorum-of-one',
    });
    assert.deepEqual(await parseFragment('goal=first-value'), {
      kind: 'goal',
      name: 'first-value',
    });
    assert.deepEqual(await parseFragment('at=02-duel'), {
      kind: 'at',
      name: '02-duel',
      item: null,
    });
    assert.deepEqual(await parseFragment('at=02-duel:12'), {
      kind: 'at',
      name: '02-duel',
      item: 12,
    });
    assert.deepEqual(await parseFragment('exercise=refused'), {
      kind: 'exercise',
      name: 'refused',
    });
    assert.deepEqual(await parseFragment('play'), { kind: 'play' });
    assert.deepEqual(await parseFragment('free'), { kind: 'free' });
    assert.equal(await parseFragment(''), null);
    // Chat programs and mail filters percent-encode URLs, sometimes repeatedly.
    const lesson = { kind: 'lesson', name: 'orphan', pressed: 3 };
    for (const fragment of [
      'lesson=orphan:3',
      'lesson%3Dorphan%3a3',
      'lesson%253Dorphan%25253A3',
    ]) {
      assert.deepEqual(await parseFragment(fragment), lesson);
    }
  });

  // The compressed story has no checksum, so some changes go unnoticed.
  test('gives a story or a clean error if one character is changed', async () => {
    const valid = await encodeStoryFragment('cluster A B C\n\nstart A B C\n');
    const random = new Random('hostile');
    for (let i = 0; i < quickOrLong(20, 200); i += 1) {
      const index = 6 + random.below(valid.length - 6);
      const character = random.pick([...'AZaz09-_']);
      const changed = `${valid.slice(0, index)}${character}${valid.slice(index + 1)}`;
      await parseFragment(changed).then(
        (route) => assert.equal(route?.kind, 'story'),
        (error: Error) => assert.match(error.message, /cut off or damaged/),
      );
    }
  });

  test('is rejected with a message if it is truncated, malformed, hostile or huge', async () => {
    const valid = await encodeStoryFragment('cluster A B C\n\nstart A B C\n');
    for (let length = 7; length < valid.length; length += 1) {
      await assert.rejects(parseFragment(valid.slice(0, length)), /cut off or damaged/);
    }
    for (const invalid of [
      'story=',
      'story=<script>',
      'goal=../../x y',
      'at=02-duel:x',
      'at=a:1:2',
      'nonsense',
      '%00',
      'break=',
    ]) {
      await assert.rejects(parseFragment(invalid), /^Error: the (?:URL|story) in the address bar/);
    }
    for (const json of ['', 'null', '{"view":"exercise","story":"cluster A","moveStarts":[2,1]}']) {
      await assert.rejects(parseFragment(`run=${await compressText(json)}`), /run that is damaged/);
    }
    await assert.rejects(parseFragment('lie=AZ'), /cut off or damaged/);
    const bomb = deflateRawSync(Buffer.alloc(50_000_000, 'a')).toString('base64url');
    await assert.rejects(parseFragment(`story=${bomb}`), /exceeds the limit of/);
  });
});

suite('The search for a violation', () => {
  test('also reports a violation that cannot be turned into a story', () => {
    const rule = findBug('repetition-is-news');
    assert.ok(rule !== null);
    const found = trySeed(rule, SEED_WITHOUT_STORY);
    assert.deepEqual([found?.invariant, found?.story], [10, null]);
  });

  test('returns nothing for a seed that violates no invariant', () => {
    const rule = findBug('promises-to-anybody');
    assert.ok(rule !== null);
    assert.ok([1, 2, 3, 4, 5].some((seed) => trySeed(rule, seed) === null));
  });
});

suite('The cluster of a story', () => {
  test('accepts a clock rate per server, and the fastest clock fires its timer first', () => {
    const clocks = 'clocks A 0.25 C 2';
    const commands = ['start A B C', 'deliver all', 'wait 1500', 'deliver all'];
    const session = sessionAfterCommands(`cluster A B C with leases ${clocks}`, ...commands);
    const timers = session.events.filter(({ event }) => event === 'timer');
    assert.equal(timers[0]?.server, 'C'); // the fastest clock fires first
    assert.deepEqual(session.violations, []);
  });

  test('rejects invalid clock rates, and injected bugs that do not apply to the cluster', () => {
    const invalidCases: [readonly string[], RegExp][] = [
      [['cluster A B clocks C 2'], /: there is no server C in the cluster$/],
      [['cluster A B clocks A 0'], /^invalid clock rate for server A: expected 0\.1 to 10, got 0$/],
      [['cluster A B clocks A ..'], /got \.\.$/],
      [['cluster A B clocks'], /is not a story command/],
      [['cluster A B', 'break applies-twice'], /in a cluster of stores without leases only$/],
      [['cluster A B of stores', 'break first-value'], /of servers without leases only$/],
    ];
    for (const [commands, expectedError] of invalidCases)
      assert.throws(() => sessionAfterCommands(...commands), { message: expectedError });
  });
});

suite('Playground goals', () => {
  const startGoal = (name: string) => {
    const goal = GOALS.find((candidate) => candidate.name === name);
    assert.ok(goal !== undefined, name);
    return { goal, session: playAll(StorySession.fromStory(goal.story)) };
  };

  test('are sorted by difficulty, and have unique names, hints and solutions', () => {
    assert.ok(GOALS.length >= 12);
    assert.equal(new Set(GOALS.map(({ name }) => name)).size, GOALS.length);
    const levels = GOALS.map(({ level }) => level);
    assert.deepEqual(levels, levels.toSorted());
    for (const { hints, task, lesson } of GOALS) {
      assert.ok(hints.length >= 2 && task !== '' && lesson !== '');
    }
    const solved = SOLUTIONS.map(({ goal }) => goal);
    assert.deepEqual(solved.toSorted(), GOALS.map(({ name }) => name).toSorted());
  });

  for (const solution of SOLUTIONS) {
    test(`the goal "${solution.goal}" is reached only by its solution’s last command`, () => {
      const { goal, session } = startGoal(solution.goal);
      for (const command of solution.commands) {
        assert.equal(goal.isReached(session), false, `before ${command}`);
        session.execute(command);
      }
      assert.equal(goal.isReached(session), true, session.toStory());
    });
  }

  for (const miss of quickSample(NEAR_MISSES, 4)) {
    test(`the goal "${miss.goal}" is not reached if ${miss.why}`, () => {
      const { goal, session } = startGoal(miss.goal);
      assert.equal(goal.isReached(doAll(session, ...miss.commands)), false, session.toStory());
    });
  }
});
