/**
 * The lock on a server's files. Two servers with one name and one state directory would overwrite
 * each other's promises, even if they listen on different ports.
 *
 * The kernel holds the lock, and releases it when the process dies, so a lock is never stale. Node
 * has no `flock`, so each platform has its own way:
 *
 *   - Linux: listen on an abstract socket. Its name is private to a network namespace.
 *   - Windows: listen on a named pipe.
 *   - macOS and the BSDs: open the file `<uid>.lock` with `O_EXLOCK`.
 *
 * A socket or pipe is named after the directory's device and inode, so all paths to one directory
 * lead to one lock. Every release must use the same names. As with a port, any local user can
 * take one of them.
 */

import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:net';
import { constants } from 'node:os';
import { join, resolve } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import { describeError, errorCodeOf, Failure } from '../cli/failure.ts';
import { identifyDirectory } from './directories.ts';
import { StateDirectory } from './state-directory.ts';

/** Some versions of Node pad a shorter name with zeros. Others do not, and so bind another name. */
const ABSTRACT_NAME_BYTES = 108;
const PLATFORMS_WITH_EXLOCK: readonly string[] = ['darwin', 'freebsd', 'netbsd', 'openbsd'];
/** The flag of `open` on those platforms. `fs.constants` lacks it. */
const O_EXLOCK = 0x20;
const IN_USE_ERROR_CODES = ['EADDRINUSE', 'EAGAIN'];
/** The errors of a system or file system that has no such lock. */
const UNSUPPORTED_ERROR_CODES = [
  'EAFNOSUPPORT',
  'EPROTONOSUPPORT',
  'ENOSYS',
  'ENOTSUP',
  'EOPNOTSUPP',
  'ENOLCK',
] as const;
/** The errors of a sandbox that forbids the socket. Node's permission model has the last one. */
const FORBIDDEN_ERROR_CODES = ['EPERM', 'EACCES', 'ERR_ACCESS_DENIED'];

interface Lock {
  /** Releases the lock at once. Call it only once. */
  close(): void;
}

/**
 * Locks the files of server `uid` in a directory that `resolveStateDirectory` has returned. Rejects
 * with a `Failure` if this process or another one holds the lock, or after an error that may pass.
 * Also rejects if the system offers no lock, unless the caller `hasExternalLock`.
 * The lock does not keep the process alive, and child processes do not inherit it.
 */
export async function lockFiles(path: string, uid: Uid, hasExternalLock = false): Promise<Lock> {
  // While the directory is open, no other can get its inode, even if it is removed.
  const directory = new StateDirectory(path, fs, process.platform);
  const files = `the files of ${uid} in ${resolve(path)}`;
  try {
    const lock = await acquire(path, uid);
    return {
      close() {
        lock.close();
        directory.close();
      },
    };
  } catch (error) {
    const isUnavailable = isLockUnavailable(error);
    if (isUnavailable && hasExternalLock) return { close: () => directory.close() };
    directory.close();
    if (IN_USE_ERROR_CODES.includes(errorCodeOf(error) ?? '')) {
      throw new Failure(`${files} are in use`, { cause: error, settingProblem: 'files in use' });
    }
    const why = `${files} cannot be locked: ${describeError(error)}`;
    throw new Failure(why, { cause: error, ...(isUnavailable && { settingProblem: 'no lock' }) });
  }
}

/** Tests whether an error of `acquire` means that the system offers this process no lock. */
function isLockUnavailable(error: unknown): boolean {
  const { code = '', errno } = error as NodeJS.ErrnoException;
  // A lock file that we may not open belongs to another user, who may hold the lock.
  if (FORBIDDEN_ERROR_CODES.includes(code))
    return !PLATFORMS_WITH_EXLOCK.includes(process.platform);
  // Node reports some of these errors only by their number.
  return UNSUPPORTED_ERROR_CODES.some((name) => code === name || errno === -constants.errno[name]);
}

async function acquire(path: string, uid: Uid): Promise<Lock> {
  const { platform } = process;
  if (PLATFORMS_WITH_EXLOCK.includes(platform)) return openExclusively(join(path, `${uid}.lock`));
  const name = `multi-paxos-${identifyDirectory(path)}-${uid}`;
  if (platform === 'win32') return listenOn(`\\\\.\\pipe\\${name}`);
  if (platform !== 'linux' && platform !== 'android') {
    throw Object.assign(new Error('this platform has no lock'), { code: 'ENOSYS' });
  }
  return listenOn(`\0${name}`.padEnd(ABSTRACT_NAME_BYTES, '-'));
}

async function listenOn(path: string): Promise<Lock> {
  const server = createServer((connection) => connection.destroy()).unref();
  // Without `exclusive`, the workers of `node:cluster` would share one socket.
  await once(server.listen({ path, exclusive: true }), 'listening');
  return server.on('error', () => {}); // a failed `accept` does not affect the lock
}

function openExclusively(path: string): Lock {
  const { O_RDONLY, O_CREAT, O_NOFOLLOW, O_NONBLOCK } = fs.constants;
  const file = fs.openSync(path, O_RDONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_EXLOCK, 0o600);
  return { close: () => fs.closeSync(file) };
}
