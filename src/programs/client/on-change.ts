/**
 * `--on-change KEY [-- COMMAND]`: prints the value of a key, or runs a command with it, once at the
 * start and whenever a poll finds a change.
 *
 * The client polls with reads that bypass the replicated log: it asks the master if there is one,
 * and otherwise a quorum of servers. Neither kind of read is stale, so the client never reports an
 * older value after a newer one. If the key changes several times between two polls, or while the
 * command runs, only the latest value is reported.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { printAdvice } from '../../io/cli/advice.ts';
import { Failure } from '../../io/cli/failure.ts';
import { formatRefusal } from '../../io/client/refusal-text.ts';
import type { SessionRequest } from '../../layers/clients/session.ts';
import { quoteWord, splitWords } from '../../store/machine/state-machine.ts';
import type { KeyState } from './format.ts';
import type { SendRequest } from './hold.ts';
import { MAX_GRACE_MS, SupervisedCommand } from './supervised-command.ts';
import { whenAborted } from './watch.ts';
import { WindowsCommand } from './windows-command.ts';

/** A key, and the command to run when it changes. If the command is empty, the value is printed. */
export interface KeyWatch {
  readonly key: string;
  readonly command: readonly string[];
}

const POLL_INTERVAL_MS = 500;
const REQUEST_TIMEOUT_MS = 5_000;

/** Polls the key until `signal` aborts. On each change, calls `show` or runs the command. */
export async function watchKey(
  sendRequest: SendRequest,
  { key, command }: KeyWatch,
  show: (keyState: KeyState) => void,
  signal: AbortSignal,
): Promise<void> {
  // `entry KEY` asks the store for the key's version and value.
  const query = `entry ${quoteWord(key)}`;
  const quorumRead: SessionRequest = { type: 'quorum_query', query };
  const masterRead: SessionRequest = { type: 'query', query, isLocal: false };
  let request: SessionRequest = quorumRead;
  let lastEntry: string | null | undefined;
  let isUnreachable = false;
  const aborted = whenAborted(signal);
  while (!signal.aborted) {
    const result = await Promise.race([sendRequest(request, REQUEST_TIMEOUT_MS), aborted]);
    if (result === null) return;
    if (result.outcome === 'refused') {
      if (request === masterRead) throw new Failure(formatRefusal(request, result));
      // A server with --lease-reads refuses quorum reads, so read from the master instead.
      request = masterRead;
      continue;
    }
    const reply =
      result.outcome === 'answered' && result.reply.type === 'found' ? result.reply : null;
    if (result.outcome !== 'answered' && !isUnreachable)
      printAdvice(`cannot read the current value of ${key}: ${result.lastWord}`);
    isUnreachable = reply === null;
    if (reply !== null && reply.found !== lastEntry) {
      lastEntry = reply.found;
      const keyState = parseEntry(key, lastEntry);
      if (command.length === 0) show(keyState);
      else await runCommand(command, keyState, signal);
    }
    await sleep(POLL_INTERVAL_MS, undefined, { signal }).catch(() => {});
  }
}

function parseEntry(key: string, entry: string | null): KeyState {
  const [version = null, value = null] = entry === null ? [] : (splitWords(entry) ?? []);
  return { key, value, version };
}

/**
 * Runs the command with the key's state in its environment, and waits for it. A failure is printed,
 * and does not stop the polling.
 */
async function runCommand(
  command: readonly string[],
  { key, value, version }: KeyState,
  signal: AbortSignal,
): Promise<void> {
  const printError = (why: string) => printAdvice(`error: ${command[0]} ${why}`);
  if (`${key}${value}`.includes('\0')) {
    return printError(
      'was not run: an environment variable cannot hold the zero byte in the key or its value',
    );
  }
  const { KEY_VALUE: _inheritedValue, KEY_VERSION: _inheritedVersion, ...inherited } = process.env;
  const valueEnv = value === null ? {} : { KEY_VALUE: value, KEY_VERSION: `${version}` };
  const env = { ...inherited, KEY_NAME: key, ...valueEnv };
  const Command = process.platform === 'win32' ? WindowsCommand : SupervisedCommand;
  const child = new Command({ command, env, graceMs: MAX_GRACE_MS, mayLeaveProcesses: true });
  const stop = () => child.abort('the client stops');
  signal.addEventListener('abort', stop);
  const code = await child.exitCode;
  signal.removeEventListener('abort', stop);
  if (code !== 0 && !signal.aborted) printError(`ended with exit code ${code}`);
}
