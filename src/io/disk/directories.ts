/** Finds, creates and fsyncs the directory for a server's files. */
import * as nodeFs from 'node:fs';
import { dirname, resolve } from 'node:path';
import { describeError, errorCodeOf, Failure } from '../cli/failure.ts';

type DirectoryCalls = Pick<typeof nodeFs, 'mkdirSync' | 'openSync' | 'fsyncSync' | 'closeSync'>;

const { O_RDONLY, O_RDWR, O_DIRECTORY } = nodeFs.constants;
const DIRECTORY_MODE = 0o700;

/**
 * Creates a state directory if necessary, and returns its absolute path without symbolic links. Use
 * only that path from then on, because a deployment may switch a link while the server runs. Throws
 * a `Failure` if the directory cannot be used, for example behind a link that leads nowhere.
 */
export function resolveStateDirectory(path: string): string {
  return withDirectoryErrors(path, () => {
    if (path === '') throw new Error('its path is empty');
    // `resolve` removes `..` as text, even after a link: all releases have put their files there.
    const absolutePath = resolve(path);
    createDirectory(absolutePath, nodeFs, process.platform);
    return followLinks(absolutePath);
  });
}

/** Returns the path without symbolic links. Throws if it does not exist. */
export function followLinks(path: string): string {
  // Only the native function treats `..` in a link's target as the kernel does. On Windows, some
  // drives do not support it.
  const { realpathSync } = nodeFs;
  return process.platform === 'win32' ? realpathSync(path) : realpathSync.native(path);
}

/** Returns a name that no other directory on this machine has, as long as this one is open. */
export function identifyDirectory(path: string): string {
  const { dev, ino } = nodeFs.statSync(path, { bigint: true });
  return `${dev}-${ino}`;
}

/** Creates a state directory if necessary, and returns its descriptor. Throws a `Failure`. */
export function openDirectory(path: string, fs: DirectoryCalls, platform: NodeJS.Platform): number {
  return withDirectoryErrors(path, () => {
    createDirectory(resolve(path), fs, platform);
    return openToSync(path, fs, platform);
  });
}

/** Opens a directory. Windows fsyncs only one that is open for writing, which it may forbid. */
function openToSync(path: string, fs: DirectoryCalls, platform: NodeJS.Platform): number {
  try {
    if (platform === 'win32') return fs.openSync(path, O_RDWR);
  } catch {
    // Any error that matters recurs below.
  }
  return fs.openSync(path, O_RDONLY | O_DIRECTORY);
}

/** Fsyncs an open directory, unless Windows refuses that. */
export function syncDirectory(
  directory: number,
  fs: DirectoryCalls,
  platform: NodeJS.Platform,
): void {
  try {
    fs.fsyncSync(directory);
  } catch (error) {
    const isUnsupported =
      platform === 'win32' && ['EPERM', 'EISDIR'].includes(errorCodeOf(error) ?? '');
    if (!isUnsupported) throw error;
  }
}

/**
 * Creates a directory and its missing parents, and fsyncs each directory that gained an entry.
 */
function createDirectory(directory: string, fs: DirectoryCalls, platform: NodeJS.Platform): void {
  const firstCreated = fs.mkdirSync(directory, { recursive: true, mode: DIRECTORY_MODE });
  if (firstCreated === undefined) return;
  for (let created = directory; created.length >= firstCreated.length; created = dirname(created)) {
    const parent = openToSync(dirname(created), fs, platform);
    try {
      syncDirectory(parent, fs, platform);
    } finally {
      fs.closeSync(parent);
    }
  }
}

function withDirectoryErrors<Result>(path: string, operation: () => Result): Result {
  try {
    return operation();
  } catch (error) {
    const why = `the state directory ${path} cannot be used: ${describeError(error)}`;
    throw new Failure(why, { cause: error, settingProblem: 'unusable directory' });
  }
}
