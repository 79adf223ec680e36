/** Tests the runs that the live log shows by itself. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { drawLiveGrid } from '../../../../src/learn/textbook/live/live-grid.ts';
import { RULE_NAMES, RULES } from '../../../../src/learn/textbook/live/rules.ts';
import { parseSavedRun } from '../../../../src/learn/textbook/live/saved-run.ts';
import {
  MOMENTS,
  OPENING_NAME,
  runOfScript,
  withoutRule,
} from '../../../../src/learn/textbook/live/scripts.ts';
import { LiveSession } from '../../../../src/learn/textbook/live/session.ts';
import { BREAK_IT } from '../../../../src/programs/book/break-it.ts';
import { BREAK_IT_LISTINGS } from '../../../support/book.ts';
import { projectUrl } from '../../../support/project.ts';
import { LOG } from '../load-broken.ts';
import { loadBrokenServers } from './support.ts';

const FRAME_MS = 16;

async function playToPoint(name: string, serverCount: 3 | 5 = 3): Promise<LiveSession> {
  const broken = await loadBrokenServers();
  const script = runOfScript(name, serverCount, broken);
  return new LiveSession({ ...script, nowMs: script.pauseAtMs ?? assert.fail() }, broken);
}

for (const serverCount of [3, 5] as const) {
  test(`the opening of ${serverCount} servers fills a gap within 40 seconds, despite commands`, async () => {
    const broken = await loadBrokenServers();
    const opening = runOfScript(OPENING_NAME, serverCount, broken);
    for (const commandCount of [0, 1, 3]) {
      const session = new LiveSession(opening, broken);
      for (let count = 0; count < commandCount; count += 1) {
        session.insert({ verb: 'submit', uid: 'A', value: 'you' });
      }
      for (let ms = 0; session.run.commentary.latest.topic !== 'no-op'; ms += FRAME_MS) {
        assert.ok(ms < 40_000, session.run.commentary.latest.sentence);
        session.play(FRAME_MS);
      }
      const { leader, commentary } = session.run;
      assert.deepEqual([leader, commentary.latest.slot], ['B', 8 + commandCount]);
    }
  });

  test(`each classic moment of ${serverCount} servers pauses at its point`, async () => {
    const points = [];
    for (const name of Object.keys(MOMENTS)) {
      const { commentary, checks } = (await playToPoint(name, serverCount)).run;
      const { topic, uid } = commentary.latest;
      points.push([topic, uid, checks.ledger.valuesIn(8).length]);
    }
    assert.deepEqual(points, [
      ['no-op', 'B', 0],
      ['leftover', 'A', 1],
      ['outbid', 'C', 0],
    ]);
  });
}

test('the rules that the live log can remove are the "Break it" edits of its chapters', () => {
  assert.deepEqual(
    Object.values(RULES)
      .map(({ title, edit }) => `${title}. ${BREAK_IT}${edit}`)
      .sort(),
    BREAK_IT_LISTINGS.filter(({ text }) => text.includes(LOG))
      .map(({ title }) => title)
      .sort(),
  );
});

for (const rule of RULE_NAMES) {
  test(`the run without the rule ${rule} ends in harm, and the same moves with it do not`, async () => {
    const session = await playToPoint(withoutRule(rule));
    const { topic, sentence } = session.run.commentary.latest;
    assert.equal(topic, 'harm');
    assert.match(sentence, rule === 'no-op' ? /stuck/ : /disagree/);

    const restored = { ...session.saved, without: null, nowMs: 2 * session.run.nowMs };
    const { notes } = new LiveSession(restored, await loadBrokenServers()).run.commentary;
    assert.deepEqual(
      notes.filter(({ topic }) => /misstep|violation|harm/.test(topic)),
      [],
    );
  });
}

/** Returns each server's cell in a slot, as text. A cross marks a conflict. */
function columnOf({ run }: LiveSession, slot: number): string[] {
  const rows = drawLiveGrid(run, run.lastSlot, false).rows.filter(({ isServer }) => isServer);
  return rows.map(({ cells }) => {
    const { kind, values, note } = cells[slot - 1] ?? assert.fail();
    return `${kind === 'conflict' ? '✗ ' : ''}${values} ${note}`;
  });
}

test('the grid shows a vote that differs from what its server has learned as both', async () => {
  const session = await playToPoint(withoutRule('one-promise'));
  assert.deepEqual(columnOf(session, 2), ['✗ pear 1.A ★', '✗ fig ★ pear', '✗ fig 2.C ★']);
});

test('the grid shows the order of applying, once a server has left that of the slots', async () => {
  const session = await playToPoint(withoutRule('slot-order'));
  assert.deepEqual(columnOf(session, 1), ['✗ plum 2nd ★', 'plum 1st ★', 'plum 1st ★']);
});

test('a stuck log stays the alarm after a move, until a leader proposes in the gap', async () => {
  const session = await playToPoint(withoutRule('no-op'));
  const play = (action: Parameters<LiveSession['act']>[0]) => {
    session.act(action);
    session.seek(session.run.nowMs + 600);
    return session.run.commentary.alarm?.sentence ?? 'none';
  };
  assert.match(play({ verb: 'submit', uid: 'B', value: 'fig' }), /stuck/);
  assert.match(play({ verb: 'restart', uid: 'A' }), /stuck/);
  assert.equal(play({ verb: 'elect', uid: 'A' }), 'none');
});

test('a disagreement stays the alarm, in the past tense once a witness has died', async () => {
  const session = await playToPoint(withoutRule('adopt'));
  session.act({ verb: 'kill', uid: 'A' });
  assert.match(session.run.commentary.alarm?.sentence ?? '', /disagreed about slot 1: A had/);
});

test('a server that contradicts its earlier process is said to have restarted', async () => {
  const text =
    'v1/servers:3/without:adopt/0:elect:A/500:client:off/1000:kill:A/1100:restart:A/1200:elect:A/at:2000ms';
  const { run } = new LiveSession(parseSavedRun(text), await loadBrokenServers());
  assert.match(run.commentary.alarm?.sentence ?? '', /A had learned .*, and A, after a restart,/);
});

test('every script that the manual lists exists', async () => {
  const manual = readFileSync(projectUrl('src/docs/playground.adoc'), 'utf8');
  const names = [...manual.matchAll(/`#live=([\w-]+)`/g)].map(([, name = '']) => name);
  assert.ok(names.length > 3);
  for (const name of names) await playToPoint(name);
});

test('runOfScript refuses an unknown name', async () => {
  const broken = await loadBrokenServers();
  for (const name of ['adopt', 'without-all', 'constructor']) {
    assert.throws(() => runOfScript(name, 3, broken), /no run named/);
  }
});
