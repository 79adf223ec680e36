/** Tests how `npm run invent` reports mistakes in the reader's file, and invalid arguments. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import 'tsx'; // a reader writes TypeScript
import { checkProtocolInWorker } from '../../../src/programs/invent/check-in-worker.ts';
import { type ProtocolCheckResult, SLOT_COUNT } from '../../../src/programs/invent/results.ts';
import { TEMPLATE } from '../../../src/programs/invent/template.ts';
import { checkFile } from '../../../src/programs/invent/worker.ts';
import { editedTemplate, PAXOS } from '../../support/own-protocol.ts';
import { run, temporaryDirectory } from '../../support/processes.ts';
import { editText } from '../../support/sources.ts';

const INVENT = 'src/programs/invent/invent.ts';
/** The timeout for detecting an endless loop. A normal call takes about a thousandth of this. */
const CALL_TIMEOUT_MS = 1_500;

function writeTempFile(t: TestContext, text: string, name = 'mine.ts'): string {
  const path = join(temporaryDirectory(t), name);
  writeFileSync(path, text);
  return path;
}

/** Matches code that must run in a worker thread: endless loops, exits and syntax errors. */
const NEEDS_THREAD = /for|exit|\.\./;

/** Checks a file with this text in a worker thread, and returns the reports. */
async function checkInWorker(
  t: TestContext,
  text: string,
  maxCallMs = CALL_TIMEOUT_MS,
): Promise<ProtocolCheckResult[]> {
  const path = writeTempFile(t, text);
  const reports: ProtocolCheckResult[] = [];
  await checkProtocolInWorker(
    path,
    (report) => reports.push(report),
    new AbortController().signal,
    maxCallMs,
  );
  return reports;
}

/** Like `checkInWorker`, but in the current thread. */
async function checkInThread(t: TestContext, text: string): Promise<ProtocolCheckResult[]> {
  const reports: ProtocolCheckResult[] = [];
  const path = writeTempFile(t, text, 'my règles.mts');
  await checkFile(path, new Int32Array(SLOT_COUNT), (report) => reports.push(report));
  return reports;
}

/** Mistakes as [original code, replacement, expected line number, expected message]. */
const MISTAKES: readonly (readonly [string, string, number | null, RegExp])[] = [
  ['return memory;', 'return memory.accepted!.id ? memory : null;', 22, /^Cannot read prop.* null/],
  ['return memory;', 'return memory..x;', 22, /^Expected identifier/],
  ['return memory;', 'return true as never;', 21, /^prepare returns true, but must return null /],
  ['return memory;', 'for (;;);', 21, /^prepare does not terminate$/],
  [
    'return memory;',
    'process.exit(3);',
    null,
    /^your file exited the process before the check finished$/,
  ],
  ['return 1;', 'return 0;', 31, /^quorum returns 0, not a number from 1 to 3$/],
  ['return own;', 'throw "no idea";', 36, /^no idea$/],
  ['return own;', 'return "x";', 36, /^propose returns "x", but must return either its own /],
  ['export function quorum', 'function quorum', 31, /^quorum is missing: /],
  [
    'export function quorum',
    'export async function quorum',
    31,
    /^quorum returns a Promise object \(the function must not be async\), /,
  ],
];

suite('npm run invent reports an error for a protocol file', () => {
  for (const [original, replacement, line, expectedMessage] of MISTAKES) {
    test(`that has \`${replacement}\` in place of \`${original}\``, async (t: TestContext) => {
      const text = editedTemplate({ [original]: replacement });
      const [report, ...others] = await (NEEDS_THREAD.test(replacement)
        ? checkInWorker
        : checkInThread)(t, text);
      assert.ok(report?.kind === 'error' && others.length === 0);
      assert.equal(report.line, line);
      assert.match(report.why, expectedMessage);
    });
  }
});

test('an exception that only a duplicate accept causes is reported', async (t) => {
  const guard = 'if (memory.accepted?.id === id && id === 22) throw "again";';
  const text = editText('PAXOS', PAXOS, [
    'return id < memory.promised ? null : { promised',
    `${guard} $&`,
  ]);
  const reports = await checkInThread(t, text);
  assert.deepEqual(reports.at(-1), { kind: 'error', line: 26, why: 'again', output: [] });
});

test('an endless loop in a deleted protocol file is reported without a line number', async (t) => {
  const selfDeletingLoop =
    "process.getBuiltinModule('fs').unlinkSync(new URL(import.meta.url)); for (;;);";
  const [report] = await checkInWorker(t, editedTemplate({ 'return own;': selfDeletingLoop }));
  const why = 'propose does not terminate';
  assert.deepEqual(report, { kind: 'error', line: null, why });
});

test('the start-up of the worker does not count as a call of the protocol file', async (t) => {
  const reports = await checkInWorker(t, 'throw "loaded";', 0);
  assert.deepEqual(reports, [{ kind: 'error', line: null, why: 'loaded', output: [] }]);
});

test('the model checker finishes even if the protocol file leaves a timer running', async (t) => {
  const reports = await checkInWorker(t, `${TEMPLATE}setInterval(() => {}, 1_000);\n`);
  assert.equal(reports.length, 1);
});

test('npm run invent reports an unwritable path, and rejects an unknown flag', async (t) => {
  const unwritablePath = join(temporaryDirectory(t), 'none', 'my-paxos.ts');
  const failed = await run(INVENT, unwritablePath);
  assert.equal(failed.code, 1);
  assert.match(failed.stderr, /^error: .* cannot be written: no such file or directory .*\n$/);
  assert.equal((await run(INVENT, '--twice')).code, 2);
});
