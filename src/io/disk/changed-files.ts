/**
 * The rule for a file that another program has changed under a running server: **the server never
 * replaces valid contents that are ahead of its own.** A second server with the same name may have
 * written them, and peers may have counted their votes.
 *
 * The server's own contents are those that it saved last. Those that it is about to save prove
 * nothing: they may have a higher promise or instance, and still ignore a vote in the file.
 *
 * Only a running server can apply the rule: a restart trusts the file that it finds. So an older
 * copy wins if the server is killed before it notices, or cannot write.
 */
import { existsSync } from 'node:fs';
import { FatalStateError } from '../../validation/cluster-check.ts';
import { describeError, errorCodeOf, Failure, TROUBLESHOOTING_GUIDE } from '../cli/failure.ts';

/** What the rule must know about one kind of file. Invalid contents make a method throw. */
export interface FileFormat<Contents> {
  /** Reads a file without changing it. */
  read(path: string): Contents;
  /** Tests whether replacing `a` with `b` would lose anything. */
  isAhead(a: Contents, b: Contents): boolean;
  /**
   * Tests whether `a` equals `b`, or is ahead of it and shows that it has the same history. A file
   * from before a reset of the cluster can be ahead too.
   */
  continues(a: Contents, b: Contents): boolean;
  /** Encodes a whole file. */
  encode(contents: Contents): Uint8Array;
}

/** A file, and how to compare its versions. */
export interface GuardedFile<Contents = unknown> {
  readonly path: string;
  readonly format: Omit<FileFormat<Contents>, 'encode'>;
}

const GUIDE = `"Files removed or replaced under a running server" in ${TROUBLESHOOTING_GUIDE}`;

/**
 * How a server's contents compare with a file that it must leave alone. The server then stops, and
 * keeps them in a file with this ending.
 */
export type Refusal = 'older' | 'conflict';

/**
 * Applies the rule. Returns null if the server may replace the file.
 *
 * A file of another cluster, or from before a reset, can have a higher instance. If the server
 * restarted from it, the peers would adopt its data. So a file that is ahead is a conflict if it
 * contradicts the server's contents, or does not show that it continues them.
 *
 * A server that has not saved since its start needs no proof that the file continues its history.
 * It may be an idle second server, far behind, and its conflict would block the real one's restart.
 * The price is that such a server can take a file of another cluster for a newer one. And a second
 * server that has saved once, if only to stand for master, can still block that restart.
 */
export function whyNotReplace<Contents>(
  { path, format, hasSaved }: GuardedFile<Contents> & { readonly hasSaved: boolean },
  own: Contents,
): Refusal | null {
  try {
    const found = format.read(path);
    if (!format.isAhead(found, own)) return null;
    if (format.isAhead(own, found)) return 'conflict';
    if (existsSync(`${path}.conflict`)) return 'older'; // a second server's conflict must stay
    return hasSaved && !format.continues(found, own) ? 'conflict' : 'older';
  } catch (error) {
    if (error instanceof FatalStateError) return 'older'; // the file has a later format
    const isUnreadable = errorCodeOf(error) !== null; // so it may hold anything
    return isUnreadable ? 'conflict' : null; // otherwise it is damaged
  }
}

/** Explains a refusal, in words that suit both a server and a node. */
export function explainRefusal(path: string, refusal: Refusal): Failure {
  if (refusal === 'older') {
    return new Failure(
      `another program has written newer contents to ${path}, so the file is left alone. ` +
        `This server's own contents are in ${path}.older. Check that the server does not run ` +
        'twice, and restart it. But if the file came from rescue or another cluster, a restart ' +
        `would spread its data: copy both files to a safe place, and follow ${GUIDE}`,
    );
  }
  // A save appends to a journal before it notices the new permissions. The journal is then one save
  // ahead, which blocks a restart. The server has told nobody of that save, so the rename is safe.
  return new Failure(
    `${path} was changed while it was in use, and is unreadable or conflicts with what this ` +
      `server had saved, which is in ${path}.conflict. Copy both to a safe place. If only the ` +
      'permissions were changed, fix them, and restart; if this error then returns, ' +
      `rename ${path}.conflict to ${path}. But if another program may have written to the file, ` +
      `either file may have confirmed writes that the other lacks: follow ${GUIDE}`,
  );
}

/**
 * Tests whether a file has the same contents as its `.conflict` file. Later contents prove nothing:
 * they may belong to a fork that lacks a confirmed write. Throws a `Failure` on an I/O error.
 */
export function isConflictResolved<Contents>({ path, format }: GuardedFile<Contents>): boolean {
  if (existsSync(`${path}.conflict-2`)) return false; // two servers have reported a conflict
  const read = (file: string) => {
    try {
      return format.read(file);
    } catch (error) {
      if (errorCodeOf(error) === null) throw error;
      const why = `${file} cannot be read: ${describeError(error)}`;
      throw new Failure(`${why}; fix that, and try again`, { cause: error });
    }
  };
  try {
    const [found, own] = [read(path), read(`${path}.conflict`)];
    if (format.isAhead(own, found) || format.isAhead(found, own)) return false;
    return format.continues(found, own);
  } catch (error) {
    if (error instanceof Failure) throw error;
    return false; // a file is missing, damaged, or in a later format
  }
}

/**
 * Returns those of the `paths` whose `.conflict` file holds nothing new. Throws a `Failure` for any
 * other conflict: the file may lack some of our votes.
 */
export function checkConflicts(paths: readonly string[], files: readonly GuardedFile[]): string[] {
  const inConflict = paths.filter((path) => existsSync(`${path}.conflict`));
  for (const path of inConflict) {
    const file = files.find((candidate) => candidate.path === path);
    if (file === undefined || !isConflictResolved(file)) throw explainRefusal(path, 'conflict');
  }
  return inConflict;
}

/** Returns the warning after a server has renamed the `.conflict` file of `path`. */
export function describeResolvedConflict(path: string, renamedTo: string): string {
  return `${path}.conflict held nothing new, so this server has renamed it to ${renamedTo}`;
}

/** Returns the warning after a repair. */
export function describeRepair(path: string): string {
  return (
    `another program has changed ${path}. It held nothing newer, so this server has ` +
    'overwritten it. Do not put it back: the server would forget its votes'
  );
}

/** Returns the path, with a number appended if that is needed to name no existing file. */
export function unusedPath(path: string): string {
  let number = 2;
  if (!existsSync(path)) return path;
  while (existsSync(`${path}-${number}`)) number += 1;
  return `${path}-${number}`;
}
