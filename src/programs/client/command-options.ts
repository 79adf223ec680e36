/**
 * The options of `client.ts` that run a child command: while a lock is held, or when a key changes.
 */

import { UsageError } from '../../io/cli/failure.ts';
import { parseWholeNumber } from '../../io/cli/program.ts';
import { isKey, MAX_KEY_LENGTH } from '../../store/machine/commands.ts';
import { isLockName, MAX_LOCK_MS } from '../../store/machine/locks.ts';
import type { LockedTask } from './hold.ts';
import type { KeyWatch } from './on-change.ts';

/** The raw values of `--hold NAME`, `--for MS` and `--on-change KEY`. */
export interface ChildCommandFlags {
  readonly hold?: string;
  readonly for?: string;
  readonly onChange?: string;
}

export type ChildCommandTask =
  | ({ readonly kind: 'hold' } & LockedTask)
  | ({ readonly kind: 'on change' } & KeyWatch);

const DEFAULT_LOCK_MS = 30_000;
const DEFAULT_LOCK_TEXT = `(default: ${DEFAULT_LOCK_MS})`;
/** The shortest duration of a lock. With less, the client would have no time to renew the lock. */
const MIN_LOCK_MS = 1_000;
/** Matches `--hold` and `--on-change`, alone or followed by `=VALUE`. */
const COMMAND_FLAG = /^--(?:hold|on-change)(?:=|$)/;
const HOLD_NEEDS_COMMAND = '--hold needs a command after --, as in --hold job -- ./backup.sh';

/** The help text of `--for`. */
export const LOCK_DURATION_HELP =
  'with --hold: how long the lock lasts if not renewed; ' +
  `the client renews it while the command runs ${DEFAULT_LOCK_TEXT}`;

/**
 * Splits the arguments at the first `--` into the client's own and the command to run. Without
 * `--hold` or `--on-change`, nothing is split off and the command is null.
 */
export function splitAtChildCommand(
  args: readonly string[],
): readonly [readonly string[], readonly string[] | null] {
  const separatorIndex = args.indexOf('--');
  const clientArgs = separatorIndex < 0 ? args : args.slice(0, separatorIndex);
  if (!clientArgs.some((arg) => COMMAND_FLAG.test(arg))) return [args, null];
  const isHelp = clientArgs.some((arg) => arg === '--help' || arg === '-h');
  // Check this before parsing, which would report the command's flags as unknown options.
  if (separatorIndex < 0 && !isHelp && clientArgs.some((arg) => arg.startsWith('--hold'))) {
    throw new UsageError(HOLD_NEEDS_COMMAND);
  }
  return [clientArgs, separatorIndex < 0 ? [] : args.slice(separatorIndex + 1)];
}

/**
 * Returns the task for `--hold` or `--on-change`, or null if neither is given. Throws a
 * `UsageError` if the flags are invalid. `value` is the value to propose, if the command line has
 * one, and `hasOtherAction` tells whether it has a flag such as `--read`.
 */
export function parseChildCommandTask(
  flags: ChildCommandFlags,
  command: readonly string[] | null,
  value: string | undefined,
  hasOtherAction: boolean,
): ChildCommandTask | null {
  const { hold, onChange } = flags;
  if (hold === undefined && flags.for !== undefined) throw new UsageError('--for requires --hold');
  if (hold === undefined && onChange === undefined) return null;
  if (hold !== undefined && onChange !== undefined) {
    throw new UsageError('--hold cannot be combined with --on-change');
  }
  if (value !== undefined || hasOtherAction) {
    const flag = hold === undefined ? '--on-change' : '--hold';
    throw new UsageError(
      `${flag} takes no value to propose, and cannot be combined with an action ` +
        'such as --read: remove them, and put its command after --',
    );
  }
  if (onChange !== undefined) {
    if (isKey(onChange)) return { kind: 'on change', key: onChange, command: command ?? [] };
    throw new UsageError(
      `--on-change needs a key of 1 to ${MAX_KEY_LENGTH} characters, ` +
        `not ${JSON.stringify(onChange)}`,
    );
  }
  if (process.platform === 'win32') {
    const why = 'there it cannot stop its command when the lock is lost';
    throw new UsageError(`--hold does not run on Windows, because ${why}: run the client in WSL`);
  }
  if (command === null || command.length === 0) throw new UsageError(HOLD_NEEDS_COMMAND);
  return parseHoldTask(hold ?? '', flags.for, command);
}

function parseHoldTask(
  name: string,
  durationText: string | undefined,
  command: readonly string[],
): ChildCommandTask {
  if (!isLockName(name)) {
    const why = 'a lock name must be 1 to 64 printable ASCII characters, without spaces or quotes';
    throw new UsageError(`${why}, not ${JSON.stringify(name)}`);
  }
  const forMs =
    durationText === undefined
      ? DEFAULT_LOCK_MS
      : parseWholeNumber('--for', durationText, MIN_LOCK_MS, MAX_LOCK_MS, 'milliseconds');
  return { kind: 'hold', name, forMs, command };
}
