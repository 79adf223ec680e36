/**
 * What a plain server must know of the files that its extensions write: enough to refuse them, and
 * to name the flag that reads them.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import { FatalStateError } from '../../validation/cluster-check.ts';
import { isRecord } from '../../validation/shapes.ts';
import type { StateDirectory } from './state-directory.ts';

/** The endings of the files that can hold a state. */
export const STATE_FILE_ENDINGS = ['journal', 'json'];

/** Returns the paths at which server `uid` may have a state, in any format. */
export function statePathsOf(directory: string, uid: Uid): string[] {
  return STATE_FILE_ENDINGS.map((ending) => join(directory, `${uid}.${ending}`));
}

/** Tests whether server `uid` has left any file in this directory. */
export function hasFiles(directory: string, uid: Uid): boolean {
  const others = ['ids', 'mark'].map((ending) => join(directory, `${uid}.${ending}`));
  return [...statePathsOf(directory, uid), ...others].some(fs.existsSync);
}

function journalPathOf(directory: string, uid: Uid): string {
  return join(directory, `${uid}.journal`);
}

/** Tests whether a file in another format has replaced the JSON state file. */
export function isReplaced(directory: string, uid: Uid): boolean {
  return fs.existsSync(journalPathOf(directory, uid));
}

/** Throws a `FatalStateError` if a file in another format has replaced the JSON state file. */
export function checkNotReplaced(directory: StateDirectory, uid: Uid): void {
  const path = journalPathOf(directory.path, uid);
  if (!directory.has(path)) return;
  const advice =
    'start the server with the flag that it had before: --store, --leaderless or --journal';
  throw new FatalStateError(`${path} has replaced the state file: ${advice}`);
}

/** Tests for a *stub*: the JSON file that releases up to 2.0 left beside a journal. */
export function isStub(parsed: object): boolean {
  return 'see' in parsed;
}

/** The flags that a server must have if, and only if, its state was saved with them. */
export interface ExtensionFlags {
  readonly isStore?: boolean;
  readonly isLeaderless?: boolean;
  readonly hasMembers?: boolean;
}

/** Returns which flag the server must add or omit for this state, or null if there is none. */
export function describeMissingFlag(
  { kept, membership, instanceNumber }: Record<string, unknown>,
  options: ExtensionFlags,
): string | null {
  const isLeaderlessState = isRecord(kept) && isRecord(kept['instances']);
  if (isLeaderlessState && !options.isLeaderless) {
    return 'a leaderless server wrote the file: start this server with --leaderless';
  }
  if (
    options.isStore &&
    !options.isLeaderless &&
    kept === undefined &&
    Number(instanceNumber) > 1
  ) {
    return 'it was written without --store, so it has no key-value store: omit that flag';
  }
  if (options.hasMembers || membership === undefined) return null;
  return 'the file records a membership change: start this server with --members';
}
