/** Lets a random reader loose on the live log, and checks what the page tells that reader. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatCommand } from '../../../../src/learn/textbook/harm.ts';
import { type Action, parseAction } from '../../../../src/learn/textbook/live/action.ts';
import type { LiveRun } from '../../../../src/learn/textbook/live/live-run.ts';
import type { Note } from '../../../../src/learn/textbook/live/notes.ts';
import { formatSavedRun, parseSavedRun } from '../../../../src/learn/textbook/live/saved-run.ts';
import { LiveSession } from '../../../../src/learn/textbook/live/session.ts';
import { slotOf } from '../../../../src/learn/textbook/live/traffic.ts';
import { NO_OP } from '../../../../src/learn/textbook/textbook-log.ts';
import { Random } from '../../../../src/simulator/world/random.ts';
import { sample, seeds } from '../../../support/seeds.ts';
import { loadBrokenServers, stateOf } from './support.ts';

const MOVES_PER_RUN = 40;
const ALWAYS_REACHED = [
  'no-op',
  'gap',
  'gap closed',
  'leftover',
  'behind',
  'replaced',
  'outbid',
  'answer',
];

function pickAction(random: Random, run: LiveRun): Action {
  const uid = random.pick(run.uids);
  const peer = random.pick(run.uids.filter((other) => other !== uid));
  const leader = run.leader ?? uid;
  const down = run.uids.find((other) => !run.isRunning(other)) ?? uid;
  const drops = run.flights.map(({ from, to, message }) => {
    return `drop ${from} ${to} ${message.type} ${slotOf(message)}`;
  });
  const text = random.pick([
    ...[`kill ${uid}`, `kill ${leader}`, `restart ${down}`, `restart ${down}`, `restart ${down}`],
    ...[`cut ${uid} ${peer}`, `heal ${uid} ${peer}`, `isolate ${leader}`],
    ...[
      `reconnect ${uid}`,
      `reconnect ${run.cuts[0]?.[0] ?? uid}`,
      `elect ${uid}`,
      `elect ${peer}`,
    ],
    ...[`submit ${uid} you${random.below(999)}`, `submit ${leader} you${random.below(999)}`],
    `lose ${leader} ${run.lastSlot + 1} 1500`,
    drops.length > 0 ? random.pick(drops) : 'client on',
    random.chance(0.3) ? 'client off' : 'client on',
  ]);
  return parseAction(text, 5) ?? assert.fail(text);
}

/** Asserts that all that a note says about what is chosen is true of the disks. */
function checkNote({ sentence, detail }: Note, run: LiveRun): void {
  const { ledger } = run.checks;
  const chosenIn = (slot: string) => ledger.valuesIn(Number(slot)).map(formatCommand);
  const claims: readonly [RegExp, (...groups: string[]) => boolean][] = [
    [
      /("\w+"|a no-op|The no-op) is chosen in slot (\d+)/,
      (value, slot) => chosenIn(slot).includes(value.replace('The ', 'a ')),
    ],
    [/slot (\d+) is chosen/, (slot) => chosenIn(slot).length > 0],
    [
      /would hold any value chosen in slot (\d+)/,
      (slot) => {
        const own = run.commentary.takeover?.proposalId ?? assert.fail();
        const isEarlier = (id: string) =>
          id.localeCompare(`${own.number}.${own.uid}`, 'en', { numeric: true }) < 0;
        return !ledger.decisions.some((one) => one.slot === Number(slot) && isEarlier(one.id));
      },
    ],
    [/Such a value may be chosen/, () => true],
  ];
  let unchecked = `${sentence} ${detail}`;
  for (const [pattern, holds] of claims) {
    const [claim, ...groups] = pattern.exec(unchecked) ?? [];
    if (claim === undefined) continue;
    assert.ok(holds(...groups), claim);
    unchecked = unchecked.replace(claim, '');
  }
  assert.doesNotMatch(
    unchecked,
    /chosen|undefined|null|NaN/,
    'a claim that this test cannot check',
  );
  const [, uid, slot] = /^(\w) fills slots? (\d+)/.exec(sentence) ?? [];
  if (uid !== undefined)
    assert.equal(run.server(uid).acceptor.entries[Number(slot)]?.proposalValue, NO_OP);
}

test('random moves cause no false sentence and no violation, and a reload changes nothing', async () => {
  const broken = await loadBrokenServers();
  const reached = new Set<string>();
  // `NEW_SEEDS=1` runs all of these seeds, and as many new ones.
  for (const seed of sample(seeds(500), 20)) {
    const random = new Random('live log', seed);
    const start = parseSavedRun(`v1/servers:${random.pick([3, 5])}/0:elect:A/at:0ms`);
    const session = new LiveSession(start, broken);
    /** Moves in time or acts, and checks the new notes. */
    const perform = (move: () => void) => {
      const noteCount = session.run.commentary.notes.length;
      move();
      for (const note of session.run.commentary.notes.slice(noteCount)) {
        reached.add(note.topic);
        assert.doesNotMatch(note.topic, /misstep|violation|harm/, note.sentence);
        checkNote(note, session.run);
      }
    };
    try {
      for (let count = 0; count < MOVES_PER_RUN; count += 1) {
        // One millisecond at a time, so that a claim cannot come true before it is checked.
        const endMs = session.run.nowMs + random.powerOfTen(1, 3.4);
        while (session.run.nowMs < endMs) {
          perform(() => session.seek(Math.min(endMs, Math.ceil(session.run.nextAtMs))));
        }
        if (random.chance(0.05)) session.seek(session.run.nowMs * random.between(0.7, 1));
        perform(() => session.act(pickAction(random, session.run)));
      }
      assert.equal(session.run.commentary.violation, null);
      const reloaded = new LiveSession(parseSavedRun(formatSavedRun(session.saved)), broken);
      assert.deepEqual(stateOf(reloaded.run), stateOf(session.run));
    } catch (cause) {
      throw new Error(`seed ${seed} fails: #live=${formatSavedRun(session.saved)}`, { cause });
    }
  }
  assert.deepEqual(
    ALWAYS_REACHED.filter((topic) => !reached.has(topic)),
    [],
  );
});
