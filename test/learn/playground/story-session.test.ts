/** Tests `StorySession`: replaying, seeking, undo, and writing the story back. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { landmarkAfter } from '../../../src/learn/playground/landmarks.ts';
import {
  formatScript,
  formatStoryComment,
  MAX_STORY_COMMANDS,
  parseScript,
} from '../../../src/learn/playground/script.ts';
import { CANNOT_SPLIT_MESSAGE, StorySession } from '../../../src/learn/playground/story-session.ts';
import { escapeStoryValue } from '../../../src/simulator/stories/escaping.ts';
import { ordinal } from '../../../src/simulator/stories/grammar.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { Random } from '../../../src/simulator/world/random.ts';
import { printable } from '../../../src/trace/printable.ts';
import { quickOrLong } from '../../support/extent.ts';
import {
  assertReplayed,
  doAll,
  END,
  playAll,
  readStoryFile,
  STORIES,
  sessionAfterCommands,
  visibleSessionState,
} from '../../support/replayed-story.ts';

/** Returns a session with a running cluster and no messages in flight. */
function quietCluster(uids = 'A B C', leases = ''): StorySession {
  return sessionAfterCommands(`cluster ${uids}${leases}`, `start ${uids}`, 'deliver all');
}

/** Characters that a value may contain, and texts that could be mistaken for something else. */
const SPECIAL_TEXTS = [
  '\u202e',
  '\0',
  '\\',
  '\\\\',
  '\\u202e',
  '\\x0',
  'a',
  ' ',
  '\t',
  '\n',
  '\u2028',
  '\ufeff',
];
SPECIAL_TEXTS.push('\ud800', '\u{e0001}', '#', '----', 'u{41}', '"', '\u00a0', '\x1b[2J', '\r');

suite('A value in a story', () => {
  const proposedValues = ({ events }: Pick<StorySession, 'events'>) =>
    events.flatMap((event) => {
      const isPropose = event.event === 'receive' && event.message.type === 'propose';
      return isPropose && event.message.type === 'propose' ? [event.message.value] : [];
    });

  test('is unchanged when the story is replayed, whatever characters the value contains', () => {
    const random = new Random('values');
    for (let round = 0; round < quickOrLong(10, 80); round += 1) {
      const value = Array.from({ length: 1 + random.below(6) }, () =>
        random.pick(SPECIAL_TEXTS),
      ).join('');
      const story = `cluster A B\n\nstart A\n\nsubmit A ${escapeStoryValue(value)}\n`;
      const replay = executeStory(story);
      assert.deepEqual(proposedValues(replay), [value]);
      assert.equal(printable(replay.text.replaceAll('\n', '')), replay.text.replaceAll('\n', ''));
      assert.deepEqual(parseScript(replay.text), parseScript(story));
      assert.equal(executeStory(replay.text).text, replay.text);
      assert.equal(playAll(StorySession.fromStory(story)).toStory(), replay.text);
    }
  });

  test('with unescaped special characters keeps its meaning when the story is printed', () => {
    const random = new Random('raw');
    for (let round = 0; round < quickOrLong(10, 80); round += 1) {
      const special = Array.from({ length: 1 + random.below(6) }, () =>
        random.pick(SPECIAL_TEXTS),
      ).join('');
      const raw = `a${special.replaceAll(/\r?\n/g, '')}z`;
      const story = `# ${raw}\n\ncluster A B\n\nstart A\n\nsubmit A ${raw}\n`;
      const printed = executeStory(story).text.split('\n').map(printable).join('\n');
      assert.deepEqual(parseScript(printed), parseScript(story));
      assert.deepEqual(proposedValues(executeStory(printed)), proposedValues(executeStory(story)));
      const session = quietCluster('A B');
      session.execute(`submit A ${raw}`);
      assert.deepEqual(proposedValues(session), proposedValues(executeStory(story)));
    }
  });
});

suite('A story script', () => {
  test('round-trips through formatScript and parseScript, for every story', () => {
    for (const name of STORIES) {
      const script = parseScript(readStoryFile(name));
      assert.deepEqual(parseScript(formatScript(script)), script, name);
    }
  });

  test('wraps long paragraphs into comment lines', () => {
    const long = Array.from({ length: 60 }, (_, index) => `word${index}`).join(' ');
    const lines = formatStoryComment(long).split('\n');
    assert.ok(lines.length > 1 && lines.every((line) => /^# .{1,97}$/.test(line)));
    assert.equal(lines.map((line) => line.slice(2)).join(' '), long);
  });

  test('is rejected if it has no command, or too many', () => {
    assert.throws(
      () => parseScript('# only words\n'),
      /^Error: this text contains no story commands$/,
    );
    assert.throws(() => parseScript(''), /no story commands/);
    const long = 'wait 1\n\n'.repeat(MAX_STORY_COMMANDS + 1);
    assert.throws(() => parseScript(long), /too long: the limit is 10000 commands/);
  });
});

suite('StorySession', () => {
  for (const name of STORIES.filter((_, index) => index % quickOrLong(24, 6) === 0)) {
    test(`replays ${name}, and seeks backwards and forwards`, () => {
      assertReplayed(name);
    });
  }

  test('records commands as a story, and can undo a command and step forward again', () => {
    const session = quietCluster();
    session.execute('submit A hello');
    assert.equal(session.stage?.inFlight.length, 2);
    assert.deepEqual(
      session.stage?.inFlight.map(({ name }) => name),
      ['A->B prepare 1st', 'A->C prepare 1st'],
    );
    const before = visibleSessionState(session);
    session.execute('deliver A->B prepare 1st');
    const after = visibleSessionState(session);
    assert.ok(session.undo());
    assert.deepEqual({ ...visibleSessionState(session), script: [] }, { ...before, script: [] });
    assert.ok(session.hasNext && session.known.length === session.steps.length + 1);
    session.next();
    assert.deepEqual(visibleSessionState(session), after);
    assert.match(session.toStory(), /deliver A->B prepare 1st\n----\n.*B ←A {2}prepare/);
  });

  test('is left unchanged by a command that fails', () => {
    const session = quietCluster();
    const before = visibleSessionState(session);
    for (const command of ['start B Z', 'dance', 'deliver !', 'crash A at noon', 'break nothing']) {
      assert.throws(() => session.execute(command), Error);
      assert.deepEqual(visibleSessionState(session), before);
    }
    assert.throws(
      () => new StorySession().execute('start A'),
      /^Error: a story must begin with `cluster`$/,
    );
  });

  test('replaces the rest of its script with a new command, and can switch back', () => {
    const session = playAll(StorySession.fromStory(readStoryFile('02-duel.txt')));
    const end = visibleSessionState(session);
    session.goTo({ itemCount: 8, momentIndex: END });
    session.execute('submit C mine');
    assert.equal(session.script.length, 9);
    session.switchTo(end.script, end.place);
    assert.deepEqual(visibleSessionState(session), end);
    session.switchTo(end.script.slice(0, 8), end.place);
    assert.deepEqual([session.known.length, session.allEvents], [8, session.events]);
  });

  test('can seek to every intermediate state of a command, and continue from it', () => {
    const session = doAll(quietCluster(), 'submit A hello', 'deliver all');
    const { itemCount } = session.place;
    const momentCount = session.steps.at(-1)?.moments.length ?? 0;
    assert.ok(momentCount > 6, `${momentCount} moments`);
    for (let moment = 0; moment < momentCount - 1; moment += 1) {
      session.goTo({ itemCount, momentIndex: moment });
      const shown = session.stage;
      const copy = new StorySession(parseScript(session.toStory()));
      playAll(copy);
      assert.deepEqual(copy.stage, shown, `moment ${moment}`);
    }
    session.goTo({ itemCount, momentIndex: 2 });
    const { inFlight } = session.stage ?? { inFlight: [] };
    session.execute('drop all');
    assert.equal(session.stage?.inFlight.length, 0);
    assert.ok(inFlight.length > 0 && session.script.length === itemCount + 3);
  });

  test('keeps output lines, events and story consistent in the middle of a command', () => {
    const session = doAll(quietCluster(), 'submit A hello', 'deliver all');
    const { itemCount } = session.place;
    const allLines = session.lines;
    const counts = (session.steps.at(-1)?.moments ?? []).map((_, moment) => {
      session.goTo({ itemCount, momentIndex: moment });
      const replay = executeStory(session.toStory());
      assert.deepEqual(replay.events, session.events);
      const printed = session.lines.map(({ text }) => text);
      assert.deepEqual(
        replay.text.split('\n').filter((line) => printed.includes(line)),
        printed,
      );
      return printed.length;
    });
    assert.ok(new Set(counts).size > 6 && counts.at(-1) === allLines.length, counts.join());
  });

  test('has no story before the first command', () => {
    const session = StorySession.fromStory('# Words.\n\ncluster A\n');
    session.next();
    assert.throws(() => session.toStory(), { message: 'no command has been executed yet' });
  });

  test('rejects an action partway through an atomic command, and finishes that command', () => {
    const commands = ['submit A hello', 'pause B', 'deliver all', 'submit B mine'];
    const session = doAll(quietCluster(), ...commands, 'resume B');
    const end = visibleSessionState(session);
    const { itemCount } = session.place;
    assert.ok((session.steps.at(-1)?.moments.length ?? 0) > 2);
    for (const action of [
      () => session.execute('crash B'),
      () => session.toStory(),
      () => session.executedItems(),
    ]) {
      session.goTo({ itemCount, momentIndex: 0 });
      assert.ok(session.events.length < end.events.length);
      assert.throws(action, { message: CANNOT_SPLIT_MESSAGE });
      assert.deepEqual(visibleSessionState(session), end);
    }
    session.execute('crash B');
    assert.equal(executeStory(session.toStory()).text, session.toStory());
    session.undo();
    assert.deepEqual({ ...visibleSessionState(session), script: [] }, { ...end, script: [] });
  });

  test('advances time until a timer causes an event, and records a wait command', () => {
    const session = quietCluster('A B C', ' with leases');
    const events = session.moment.events;
    const step = session.waitForTimer();
    assert.match(step?.item.text ?? '', /^wait [0-9]+$/);
    assert.ok(session.moment.events > events);
    const copy = playAll(StorySession.fromStory(session.toStory()));
    assert.deepEqual(copy.events, session.events);
    assert.equal(quietCluster('A', '').waitForTimer(), null);
  });

  test('keeps only the first 1,000 states and the final state of a very long command', () => {
    const session = quietCluster('A B C', ' with leases');
    const step = session.execute('wait 3600000');
    assert.equal(step.moments.length, 1_001);
    assert.equal(session.moment.events, session.allEvents.length);
    assert.match(session.lines.at(-1)?.text ?? '', /^\([0-9]+ datagrams are in flight: no time/);
    // Two timers fire at the same instant, so no `wait` can end between them.
    const { itemCount } = session.place;
    const { moments } = step;
    const first = moments.findIndex(
      ({ cluster }, index) => cluster?.nowMs === moments[index + 1]?.cluster?.nowMs,
    );
    session.goTo({ itemCount, momentIndex: first });
    assert.throws(() => session.execute('drop all'), { message: CANNOT_SPLIT_MESSAGE });
    const { momentIndex } = session.place;
    assert.ok(momentIndex > first && momentIndex < first + 5);
    const { events } = session.moment;
    session.execute('in flight');
    assert.equal(session.moment.events, events);
  });

  test('replays earlier commands one at a time after a rewind, ahead of the next command', () => {
    const session = playAll(StorySession.fromStory(readStoryFile('02-duel.txt')));
    assert.deepEqual([...session.replayInAdvance()], []);
    session.goTo({ itemCount: 8, momentIndex: END });
    assert.deepEqual([...session.replayInAdvance()], [1, 2, 3, 4, 5, 6, 7, 8]);
    assert.deepEqual([...session.replayInAdvance()], []);
    session.execute('submit C mine');
    const copy = playAll(StorySession.fromStory(session.toStory()));
    assert.deepEqual(copy.events, session.events);
  });

  test('jumps to the next chosen value or instance, wrapping around at the end', () => {
    const session = playAll(StorySession.fromStory(readStoryFile('14-retransmission.txt')));
    session.goTo({ itemCount: 0, momentIndex: 0 });
    const visited = ['chosen', 'chosen', 'chosen', 'instance', 'instance'] as const;
    const chosenCounts = visited.map((landmark) => {
      const place = landmarkAfter(session, landmark);
      assert.ok(place !== null);
      session.goTo(place);
      return session.events.filter(({ event }) => event === 'chosen').length;
    });
    const [first, second, afterWrap] = chosenCounts;
    assert.ok(first !== undefined && second !== undefined && first < second);
    assert.equal(afterWrap, first);
    assert.equal(landmarkAfter(session, 'violation'), null);
  });

  test('shortens a wait command if a new command is given in the middle of it', () => {
    const session = quietCluster('A B C', ' with leases');
    session.execute('wait 2000');
    const { itemCount } = session.place;
    session.goTo({ itemCount, momentIndex: 0 });
    const shown = session.moment.events;
    session.execute('in flight');
    assert.equal(session.moment.events, shown);
    assert.match(session.script.at(-2)?.text ?? '', /^wait [0-9.]+$/);
  });

  test('reports the violation that an injected bug causes, both live and on replay', () => {
    const session = sessionAfterCommands(
      'cluster A B C',
      'break quorum-of-one',
      'start A B C',
      'deliver all',
    );
    doAll(session, 'submit A x', 'submit B y', 'deliver all');
    assert.ok(session.violations.some(({ invariant }) => invariant === 1));
    assert.match(session.toStory(), /^✗ violates 1\. Agreement: .+$/m);
    assert.equal(playAll(StorySession.fromStory(session.toStory())).toStory(), session.toStory());
  });

  test('shows when the state of a server is not yet durable', () => {
    const session = sessionAfterCommands(
      'cluster A B C',
      'break no-directory-sync',
      'start A B C',
      'deliver all',
    );
    session.execute('submit A x');
    const card = session.stage?.servers[0];
    assert.deepEqual(card?.promisedId, { number: 2, uid: 'A' });
    assert.equal(card?.isDurable, false);
    assert.ok(quietCluster().stage?.servers.every(({ isDurable }) => isDurable));
  });

  test('shows the membership role of each server, as that server knows it', () => {
    const formatMembership = ({ stage }: StorySession) =>
      stage?.servers.map(({ uid, membership }) => `${uid} ${membership}`).join(', ');
    const session = quietCluster('A B C D', ' with members A B C');
    assert.equal(session.stage?.hasMembers, true);
    assert.equal(formatMembership(session), 'A voting, B voting, C voting, D unknown');
    const change = (changes: string) => doAll(session, `change A c1 ${changes}`, 'deliver all');
    change('follow D');
    assert.equal(formatMembership(session), 'A voting, B voting, C voting, D unknown');
    doAll(session, 'submit A news', 'deliver all');
    assert.equal(formatMembership(session), 'A voting, B voting, C voting, D passive');
    change('remove C');
    assert.equal(formatMembership(session), 'A voting, B voting, C removed, D passive');
    assert.equal(quietCluster().stage?.hasMembers, false);
  });

  test('can delay, drop or release one of two identical messages without the other', () => {
    const session = doAll(quietCluster(), 'submit A x', 'repeat A->B prepare');
    const names = () => session.stage?.inFlight.map(({ name }) => name);
    assert.deepEqual(names(), ['A->B prepare 1st', 'A->C prepare 1st', 'A->B prepare 2nd']);
    session.execute('hold back A->B prepare 2nd');
    assert.deepEqual(
      session.stage?.heldBack.map(({ name }) => name),
      ['A->B prepare 1st'],
    );
    session.execute('drop A->B prepare 1st');
    assert.deepEqual(names(), ['A->C prepare 1st']);
    session.execute('bring back A->B prepare 1st');
    assert.deepEqual(names(), ['A->C prepare 1st', 'A->B prepare 1st']);
    assert.deepEqual(
      [1, 2, 3, 4, 11, 12, 21, 112].map(ordinal).join(' '),
      '1st 2nd 3rd 4th 11th 12th 21st 112th',
    );
  });
});
