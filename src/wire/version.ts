/**
 * Version checks for file formats that one release writes and another reads.
 *
 * Release 1.0 of the program wrote format version 1, which has no `version` field. A format
 * that older releases cannot read gets `"version": 2`, and so on. See
 * `src/docs/compatibility.adoc`.
 */
import { FatalStateError } from '../trouble/cluster-check.ts';

export const NEWER_VERSION_MESSAGE =
  'a newer version of this program wrote this data: run that version instead';

/**
 * Throws `FatalStateError` unless the `version` field is absent or an integer of at most `latest`.
 */
export function checkVersion(version: unknown, latest = 1): void {
  const isKnown = Number.isSafeInteger(version) && Number(version) <= latest;
  if (version !== undefined && !isKnown) throw new FatalStateError(NEWER_VERSION_MESSAGE);
}
