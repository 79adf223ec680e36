/** Tests that the servers' output confirms what the lessons say, and their answers. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { suite, test } from 'node:test';
import { GOALS } from '../../../src/learn/playground/goals.ts';
import { checkLesson, type Page } from '../../../src/learn/playground/lesson.ts';
import { formatStepLabel } from '../../../src/learn/playground/lesson-commands.ts';
import { LESSON_FOLLOW_UPS, lessonSlug } from '../../../src/learn/playground/lesson-follow-ups.ts';
import { openLesson } from '../../../src/learn/playground/places.ts';
import type { Playground } from '../../../src/learn/playground/playground.ts';
import { quorumAttempts } from '../../../src/learn/playground/quorum-attempts.ts';
import { formatScript, parseScript } from '../../../src/learn/playground/script.ts';
import { parseFragment } from '../../../src/learn/playground/share.ts';
import { buildSketch } from '../../../src/learn/playground/sketch.ts';
import { fitSlots } from '../../../src/learn/playground/stage/chosen-strip.ts';
import {
  possibleQuorums,
  type Scene,
  type SceneServer,
  serversInBothGroups,
} from '../../../src/learn/playground/stage/scene.ts';
import { findLessonProblems } from '../../../src/programs/book/build-playground.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { CATALOGUE } from '../../support/playground-state.ts';
import { projectUrl } from '../../support/project.ts';
import { adviseOnWaits } from '../../tools/rewrite/waits.ts';

const VERSION_1_DIRECTORY = projectUrl('test/stored-data/1.0/');
const LESSONS = CATALOGUE.lessons.map(({ name, text }) => ({ name, story: text }));

function openAt(story: string, step: number): Playground {
  return openLesson([{ name: 'any', text: story }], 'any', step);
}

/** The lessons whose statements are checked. Any other already fails the first test below. */
const FITTING_LESSONS = LESSONS.filter(({ story }) => openAt(story, 99).notice === '');

function loadLesson(name: string, step: number): Playground {
  return openAt(LESSONS.find((lesson) => lessonSlug(lesson.name) === name)?.story ?? '', step);
}

/** Presses through a lesson, and yields it at each step, with its page. */
function* stepsOf(story: string): Generator<[Playground, Page]> {
  const playground = openAt(story, 0);
  for (; ; playground.press()) {
    yield [playground, playground.lesson?.pageAt(playground.step) ?? assert.fail()];
    if (playground.progress === 'reached') return;
  }
}

function currentScene(playground: Playground): Scene {
  return playground.sceneWith(playground.nextMessage) ?? assert.fail('no cluster');
}

/** Formats a server's chain, for example `#1 ★ bread | #2 milk 2.A`. */
function formatChain({ chain }: SceneServer): string {
  const instances = chain.map(({ number, isChosen, value, id }) =>
    [`#${number}`, isChosen ? '★' : '', value, id].filter((word) => word !== '').join(' '),
  );
  return instances.join(' | ');
}

test('every lesson fits its run', () => {
  const fits = (story: string) => {
    checkLesson(story);
    return true;
  };
  const advice = LESSONS.filter((lesson) => !FITTING_LESSONS.includes(lesson)).map(({ name }) => {
    const path = `test/stories/lessons/${name}.txt`;
    return `${path}: ${adviseOnWaits(path, fits)}`;
  });
  const problems = findLessonProblems();
  assert.ok(problems.length === 0, [...problems, ...advice].join('\n'));
});

suite('The playground lesson', () => {
  for (const { name, story } of LESSONS) {
    test(`test/stories/lessons/${name}.txt is written back as it was read`, () => {
      assert.deepEqual(parseScript(formatScript(parseScript(story))), parseScript(story));
    });

    test(`${name} has a unique heading and a specific button label at every step`, () => {
      const headings = new Set<string>();
      for (const [{ lesson, step, progress }, { heading, paragraphs }] of stepsOf(story)) {
        assert.equal(headings.add(heading).size, step + 1, heading);
        assert.ok(paragraphs.length > 0, heading);
        const commands = lesson?.commandsAfter(step) ?? [];
        const message = `STEP_LABELS has no label for ${commands.join(', ')}`;
        assert.ok(progress === 'reached' || formatStepLabel(commands) !== 'Go on', message);
      }
    });

    test(`${name} links to its own goal and to a section of the book`, () => {
      const followUp = LESSON_FOLLOW_UPS[lessonSlug(name)];
      assert.ok(followUp !== undefined, `the lesson ${lessonSlug(name)} has no follow-up entry`);
      assert.ok(GOALS.some((goal) => goal.name === followUp.goal));
      const withSameGoal = Object.values(LESSON_FOLLOW_UPS).filter(
        ({ goal }) => goal === followUp.goal,
      );
      assert.equal(withSameGoal.length, 1, `another lesson has the goal ${followUp.goal}`);
      const [page = '', id] = followUp.section.split('#');
      const text = readFileSync(projectUrl(`${page}`), 'utf8');
      const [, heading] = text.split(`[#${id}]\n`);
      assert.ok(heading?.split('\n')[0]?.endsWith(followUp.heading), followUp.section);
    });
  }

  test('is listed in the book with its URL', () => {
    const chapter = readFileSync(projectUrl('src/docs/playground.adoc'), 'utf8');
    const listed = [...chapter.matchAll(/`#lesson=([\w-]+)`/g)].map(([, name]) => name);
    assert.deepEqual(listed, Object.keys(LESSON_FOLLOW_UPS));
  });

  test('has an entry in LESSON_FOLLOW_UPS, in the same order as the lesson files', () => {
    assert.deepEqual(
      LESSONS.map(({ name }) => lessonSlug(name)),
      Object.keys(LESSON_FOLLOW_UPS),
    );
  });
});

suite('The lesson "orphan"', () => {
  test('asks its quiz question before a step, and shows the solution after that step', () => {
    const playground = loadLesson('orphan', 4);
    const lesson = playground.lesson ?? assert.fail();
    const { asked } = lesson.pageAt(4);
    assert.equal(asked?.text, 'What will C propose?');
    const before = lesson.verdictAt(4);
    assert.equal(before, null);
    assert.equal(playground.mainButtonLabel, 'Show me');
    lesson.answers.set(4, 0);
    playground.press();
    const [chosen, right] = asked?.answers ?? [];
    assert.deepEqual(lesson.verdictAt(playground.step), { chosen, right });
    playground.undo();
    assert.deepEqual([playground.step, playground.mainButtonLabel], [4, 'Deliver the promise']);
  });

  test('shows the promises, the saved state of a crashed server, and the next message', () => {
    const lesson = loadLesson('orphan', 4);
    const { stage, events } = lesson.session;
    assert.ok(stage !== null);
    const next = lesson.nextMessage;
    assert.equal(next?.name, 'B->C promise 1st');
    const scene = currentScene(lesson);
    const [a, b, c] = scene.servers;
    assert.deepEqual(scene.servers.map(formatChain), ['#1 orphan 2.A', '#1 orphan 2.A', '#1']);
    assert.deepEqual([a?.headline, a?.notes], ['crashed', ['as saved on its disk']]);
    assert.deepEqual([b?.headline, b?.notes], ['has promised', ['promised 2.C']]);
    assert.deepEqual([c?.votes?.by, c?.votes?.missing], [['C'], 1]);
    const { rows, lines } = buildSketch(events, next);
    assert.deepEqual(
      rows.flatMap(({ uid, caption }) => (caption === '' ? [] : [`${uid} ${caption}`])),
      ['B accepts “orphan”', 'A ✗ crashes'],
    );
    assert.deepEqual(lines.at(-1), {
      type: 'promise',
      from: 'B',
      to: 'C',
      owner: 'C',
      fromRow: rows.length - 1,
      toRow: null,
    });
  });
});

/**
 * Claims that lesson texts make about a server, each with a check against the stage at that step. A
 * pattern's first group captures one or two server names, and its second group a value.
 */
const CLAIMS: readonly (readonly [
  claim: RegExp,
  isTrue: (server: SceneServer, value: string) => boolean,
])[] = [
  [
    /\b([A-C](?: and [A-C])?) (?:accepts|has accepted|have accepted|have both saved) "(\w+)"/g,
    ({ chain }, value) => chain.some((instance) => instance.value === value),
  ],
  [
    /(?<!that )\b([A-C]) has accepted (nothing)/g,
    ({ chain }) => chain.at(-1)?.isChosen === false && chain.at(-1)?.value === '',
  ],
  [
    /\b([A-C]) is sure of "(\w+)"/g,
    ({ chain }, value) => chain.some((instance) => instance.isChosen && instance.value === value),
  ],
  [
    /\b([A-C] and [A-C]) have closed #1 and opened #2/g,
    ({ chain }) => chain[0]?.isChosen === true && chain.at(-1)?.number === 2,
  ],
  [
    /\b([A-C]) (?:leads|has two promises)/g,
    ({ headline, role }) => headline === 'asks to accept' && role === 'busy',
  ],
  [/\b([A-C]) steps down/g, ({ role }) => role === 'calm'],
  [/(?<!")\b([A-C]) is master/g, ({ role, leaseLeft }) => role === 'master' && leaseLeft > 0],
  [
    /\b([A-C]) (?:crashes|has crashed|is (?:still )?down|stays down|is dead)(?! and com)/g,
    ({ condition }) => condition === 'down',
  ],
  [/\b([A-C]) (?:is back|crashes and comes back)/g, ({ condition }) => condition === 'running'],
];
/** The minimum number of matches, so that the test fails if the patterns go stale. */
const MIN_CLAIMS_PER_LESSON = 2;

test('every statement about a server in the text of a lesson matches its simulated state', () => {
  let claims = 0;
  for (const { name, story } of FITTING_LESSONS) {
    for (const [lesson, page] of stepsOf(story)) {
      const { heading, paragraphs } = page;
      const { servers } = currentScene(lesson);
      for (const [pattern, isTrue] of CLAIMS) {
        for (const [claim, uids = '', value = ''] of [heading, ...paragraphs]
          .join('. ')
          .matchAll(pattern)) {
          claims += 1;
          for (const server of servers.filter(({ uid }) => uids.split(' and ').includes(uid))) {
            assert.ok(
              isTrue(server, value),
              `${name}:${lesson.step}: ${claim}: ${formatChain(server)}`,
            );
          }
        }
      }
    }
  }
  assert.ok(claims >= MIN_CLAIMS_PER_LESSON * FITTING_LESSONS.length, `${claims}`);
});

suite('The list of chosen values in a lesson', () => {
  /** Formats the strip as `pear | apple | `. A collision is `apple banana`. */
  function stripAt(name: string, pressed = Number.POSITIVE_INFINITY): string {
    const lesson = loadLesson(name, pressed);
    const { chosen } = currentScene(lesson);
    return chosen.map(({ values }) => values.join(' ')).join(' | ');
  }

  test('shows a value as soon as a quorum has accepted it', () => {
    const strips = [2, 3, 4].map((pressed) => stripAt('first-round', pressed));
    assert.deepEqual(strips, ['', 'hello', 'hello | ']);
  });

  test('shows the whole chain', () => {
    assert.equal(stripAt('two-at-once'), 'pear | apple | ');
    assert.equal(stripAt('the-next-value'), 'one | two | ');
    assert.equal(stripAt('a-server-that-was-away'), 'one | two | three | ');
  });

  test('shows two values for one instance only if they differ', () => {
    assert.equal(stripAt('a-forgotten-promise', 5), 'apple banana');
    assert.equal(stripAt('orphan', 6), 'orphan');
  });

  test('has every value that a lesson calls chosen', () => {
    for (const { name, story } of FITTING_LESSONS) {
      for (const [lesson, page] of stepsOf(story)) {
        const text = [page.heading, ...page.paragraphs].join(' ');
        const values = currentScene(lesson).chosen.flatMap((slot) => slot.values);
        for (const [, value = ''] of text.matchAll(/"([\w ]+)" (?:is|stays) chosen/g)) {
          assert.ok(values.includes(value), `${name}:${lesson.step}: ${value}`);
        }
      }
    }
  });

  test('keeps only conflicting and recent values if not all values fit', () => {
    const slots = [['a', 'b'], ['c'], ['d'], ['e'], []].map((values, index) => ({
      number: index + 1,
      values,
    }));
    const numbers = (widthEm: number) => fitSlots(slots, widthEm).map(({ number }) => number);
    assert.deepEqual([1, 26, 100].map(numbers), [[1], [1, 4], [1, 2, 3, 4, 5]]);
  });

  test('keeps a repeat and its original before more recent values', () => {
    const slots = [1, 2, 3, 4].map((number) => ({
      number,
      values: ['a'],
      ...(number === 3 && { repeatOf: 1 }),
    }));
    const numbers = (widthEm: number) => fitSlots(slots, widthEm).map(({ number }) => number);
    assert.deepEqual([1, 26].map(numbers), [[3], [1, 3]]);
  });
});

suite('The groups of servers that a lesson highlights', () => {
  /** Returns the groups, such as `accepted “hello”: A B`, then the servers that they share. */
  function groupsAt(name: string, pressed: number): readonly string[] {
    const lesson = loadLesson(name, pressed);
    const scene = currentScene(lesson);
    const groups = scene.groups.map(({ label, uids }) => `${label}: ${uids.toSorted().join(' ')}`);
    return [...groups, serversInBothGroups(scene).join(' ')];
  }

  test('show that any two quorums share a server', () => {
    const hello = 'accepted “hello”: A B';
    assert.deepEqual(groupsAt('why-it-stays-chosen', 1), [hello, 'promised 2.C: A C', 'A']);
    assert.deepEqual(groupsAt('why-it-stays-chosen', 4), [hello, 'promised 3.C: B C', 'B']);
    assert.deepEqual(groupsAt('why-it-stays-chosen', 7), [hello, 'promised 4.B: A B', 'A B']);
  });

  test('show that every quorum has a server that knows the chosen value', () => {
    const lesson = loadLesson('why-it-stays-chosen', 4);
    const quorums = possibleQuorums(currentScene(lesson)).map(({ uids, knowingUids, isNow }) => [
      uids.join(''),
      knowingUids.join(''),
      isNow,
    ]);
    assert.deepEqual(quorums, [
      ['AB', 'AB', false],
      ['AC', 'A', false],
      ['BC', 'B', true],
    ]);
  });

  test('show the values held by a quorum only after a proposer has queried it', () => {
    const resultsAt = (pressed: number) => {
      const lesson = loadLesson('why-it-stays-chosen', pressed);
      const attempts = quorumAttempts(currentScene(lesson), lesson.session.events);
      return attempts.map(({ result }) => result);
    };
    assert.deepEqual(resultsAt(1), ['not tried yet', 'being tried', 'not tried yet']);
    assert.deepEqual(resultsAt(4), ['not tried yet', 'A reports “hello”', 'being tried']);
    assert.deepEqual(resultsAt(9), [
      'both report “hello”',
      'A reports “hello”',
      'B reports “hello”',
    ]);
  });

  test('show how two values are chosen if a promise is forgotten', () => {
    const groups = ['accepted “apple”: A C', 'accepted “banana”: B C', 'C'];
    assert.deepEqual(groupsAt('a-forgotten-promise', 6), groups);
  });

  test('stay highlighted until a server takes part in the next instance', () => {
    assert.deepEqual(groupsAt('orphan', 7), ['accepted “orphan”: A B C', '']);
    assert.deepEqual(groupsAt('the-next-value', 1), ['promised 2.B: B', '']);
  });
});

suite('The lesson "nobody-leads"', () => {
  const serversAt = (pressed: number) => {
    return currentScene(loadLesson('nobody-leads', pressed)).servers;
  };

  test('shows the pending commands, and which servers have replied', () => {
    const [a, b, c] = serversAt(8);
    assert.ok(a !== undefined && b !== undefined && c !== undefined);
    assert.match(formatChain(a), /\| #4 ★ set lamp on \| #5 set lamp off$/);
    assert.match(formatChain(c), /\| #4 set lamp on \| #5 set lamp off$/);
    assert.deepEqual(b.votes, { label: '#5 answered by', by: ['B'], servers: 3, missing: 1 });
    const [, laterB] = serversAt(9);
    const votes = { label: '#5 accepted after #4 by', by: ['B'], servers: 3, missing: 1 };
    assert.deepEqual(laterB?.votes, votes);
    assert.deepEqual([b.headline, laterB?.headline], ['pre-accepting', 'asks to accept']);
  });

  test('ends with the same command order on every server', () => {
    const order = '#2 ★ set fan 3 | #4 ★ set lamp on | #5 ★ set lamp off';
    assert.deepEqual(serversAt(99).map(formatChain), [order, order, order]);
  });
});

suite('Lesson validation', () => {
  const question = ['# ? Who?', '# - A => No.', '# + B => Yes.', '# ! start #1'];
  const buildStory = (...lines: readonly string[]) =>
    ['# story format 2', '', 'cluster A B', '', ...lines, '', 'start A B', ''].join('\n');

  test('accepts a valid lesson', () => checkLesson(buildStory(...question)));

  const invalidLessons: readonly (readonly [RegExp, readonly string[]])[] = [
    [
      /^line 5: the question "Who\?" has no right answer/,
      ['# ? Who?', '# - A => No.', '# - B => No.'],
    ],
    [/^line 5: .* has 2 right answers/, ['# ? Who?', '# + A => Yes.', '# + B => Yes.']],
    [/^line 5: .* needs at least two answers/, ['# ? Who?', '# + A => Yes.']],
    [/^line 5: .* has no explanation for the answer "A"/, ['# ? Who?', '# + A', '# - B => No.']],
    [/^line 5: .* has no proof/, question.slice(0, 3)],
    [
      /^line 5: the step after the question does not print "never"$/,
      [...question.slice(0, 3), '# ! never'],
    ],
    [/^line 10: this step has a question already/, [...question, '#', ...question]],
    [
      /^line 5: "deliver A->B accept" matches no message or running server$/,
      ['deliver A->B accept'],
    ],
  ];
  const readable = ({ source }: RegExp) => source.replaceAll('.*', '…').replace(/[$^\\]/g, '');
  for (const [message, lines] of invalidLessons) {
    test(`rejects an invalid lesson with the error: ${readable(message)}`, () => {
      assert.throws(() => checkLesson(buildStory(...lines)), { message });
    });
  }

  test('rejects a question that comes before the cluster line', () => {
    const story = ['# story format 2', '', ...question, '', 'cluster A B', '', 'start A B', ''];
    assert.throws(() => checkLesson(story.join('\n')), {
      message: /^line 3: a question must come/,
    });
  });

  test('rejects a newer story format, and suggests a newer version', () => {
    const story = '# story format 3\n\ncluster A B\n';
    assert.throws(() => parseScript(story), {
      message: /^this story is of format 3, .* use a newer version/,
    });
  });
});

suite('A lesson whose run has changed', () => {
  const misfitsOf = (...middle: readonly string[]) => {
    const blocks = ['# story format 2', 'cluster A B', '# One.', 'start A', '# Two.', ...middle];
    const playground = openAt([...blocks, '# Three.'].join('\n\n'), 2);
    return [2, 1, 0].map(() => {
      const [, misfit = null] = /edited code: (.*)/.exec(playground.notice) ?? [];
      playground.undo();
      return misfit;
    });
  };
  const question = '# ? Who?\n# - A => No.\n# + B => Yes.\n# ! never';

  for (const [cause, middle, expected] of [
    ['a missing message', ['deliver A->B accept'], /^"deliver A->B accept" matches no message/],
    ['a missing proof', [question, 'start B'], /does not print "never"/],
    ['a command that throws', ['start Z'], /^"start Z" fails: /],
  ] as const) {
    test(`reports ${cause} at that step, and not before`, () => {
      const [last, ...earlier] = misfitsOf(...middle);
      assert.match(last ?? '', expected);
      assert.deepEqual(earlier, [null, null]);
    });
  }
});

suite('Playground data written by version 1.0', () => {
  const story = readFileSync(new URL('story.txt', VERSION_1_DIRECTORY), 'utf8');

  test('a story opens, and its prose is not parsed as a question', () => {
    assert.deepEqual(parseScript(executeStory(story).text), parseScript(story));
    const [heading, paragraph] = parseScript(story);
    assert.deepEqual(heading, { kind: 'paragraph', text: "A heading of somebody's own" });
    assert.ok(paragraph !== undefined && !('question' in paragraph));
  });

  test('a shared URL opens as the same story', async () => {
    const url = readFileSync(new URL('playground-address.txt', VERSION_1_DIRECTORY), 'utf8').trim();
    const route = await parseFragment(url.slice(1));
    assert.ok(route?.kind === 'story');
    assert.deepEqual(parseScript(route.text), parseScript(story));
  });
});
