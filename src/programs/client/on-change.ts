/**
 * `--on-change KEY [-- COMMAND]`: prints the value of a key, or runs a command with it, once at the
 * start and then after each change.
 *
 * The client polls with reads that add no link: quorum reads, or reads from the master if there is
 * one. Neither is stale, so it never goes back to an older value. If the key changes several times
 * between two polls, or while the command runs, only the latest value is reported.
 */
import { spawn } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { spelled, wordsOf } from '../../beyond/store/state-machine.ts';
import type { Inquiry } from '../../client/session.ts';
import { describe, Failure } from '../../shell/runtime/failure.ts';
import { printable } from '../../trace/printable.ts';
import type { Ask } from './hold.ts';
import { aborted } from './watch.ts';
import type { Held } from './words.ts';

/** A key, and the command to run when it changes. If the command is empty, the value is printed. */
export interface Watched {
  readonly key: string;
  readonly command: readonly string[];
}

const POLL_INTERVAL_MS = 500;
const ANSWER_WITHIN_MS = 5_000;

/** Polls the key until `signal` aborts. On each change, calls `show` or runs the command. */
export async function onChange(
  ask: Ask,
  { key, command }: Watched,
  show: (held: Held) => void,
  signal: AbortSignal,
): Promise<void> {
  const query = `entry ${spelled(key)}`;
  let inquiry: Inquiry = { type: 'quorum_query', query };
  let latest: string | null | undefined;
  let isSilent = false;
  const end = aborted(signal);
  while (!signal.aborted) {
    const ended = await Promise.race([ask(inquiry, ANSWER_WITHIN_MS), end]);
    if (ended === null) return;
    if (ended.outcome === 'refused') {
      if (inquiry.type === 'query') throw new Failure(`refused permanently: ${ended.lastWord}`);
      inquiry = { type: 'query', query, isLocal: false };
      continue;
    }
    const found = ended.outcome === 'answered' && ended.reply.type === 'found' ? ended.reply : null;
    if (found === null && !isSilent)
      console.error(`cannot read the current value of ${printable(key)}: no server answers`);
    isSilent = found === null;
    if (found !== null && found.found !== latest) {
      latest = found.found;
      const held = parseEntry(key, latest);
      if (command.length === 0) show(held);
      else await run(command, held, signal);
    }
    await pause(POLL_INTERVAL_MS, undefined, { signal }).catch(() => {});
  }
}

function parseEntry(key: string, entry: string | null): Held {
  const [version = null, value = null] = entry === null ? [] : (wordsOf(entry) ?? []);
  return { key, value, version };
}

/** Runs the command and waits for it. A failure is printed, and does not stop the polling. */
function run(
  [program = '', ...args]: readonly string[],
  { key, value, version }: Held,
  signal: AbortSignal,
): Promise<void> {
  const { KEY_VALUE: _, KEY_VERSION: __, ...inherited } = process.env;
  const held = value === null ? {} : { KEY_VALUE: value, KEY_VERSION: `${version}` };
  const env = { ...inherited, KEY_NAME: key, ...held };
  const complain = (why: string) => console.error(`error: ${program} ${why}`);
  return new Promise((done) => {
    if (`${key}${value}`.includes('\0')) {
      complain('cannot be passed a value that contains a zero byte');
      return done();
    }
    const child = spawn(program, args, { stdio: 'inherit', env, signal });
    child.once('error', (error) => {
      if (!signal.aborted) complain(`cannot be run: ${describe(error)}`);
      if (child.pid === undefined) done();
    });
    child.once('exit', (code, killed) => {
      if (code !== 0 && !signal.aborted) complain(`ended with ${code ?? killed}`);
      done();
    });
  });
}
