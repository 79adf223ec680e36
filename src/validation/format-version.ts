/**
 * Version checks for file formats. Version 1 of a format has no `version` field. An incompatible
 * change adds `"version": 2`, and so on: see "Change a format" in `.github/CONTRIBUTING.adoc`.
 */
import { FatalStateError } from './cluster-check.ts';

export const NEWER_VERSION_MESSAGE =
  'a newer version of this program wrote this data: run that version instead';

/** A fatal error that an upgrade cures. The server's saved state is intact. */
export class UpgradeNeededError extends FatalStateError {}

/** The error for data that a newer version may have written. Never advise discarding such data. */
export class NewerVersionError extends UpgradeNeededError {}

/** Throws `NewerVersionError` unless `version` is absent or an integer of at most `latest`. */
export function checkVersion(version: unknown, latest = 1): void {
  const isKnown = Number.isSafeInteger(version) && Number(version) <= latest;
  if (version !== undefined && !isKnown) throw new NewerVersionError(NEWER_VERSION_MESSAGE);
}
