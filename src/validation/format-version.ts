/**
 * Version checks for file formats. Version 1 of a format has no `version` field. An incompatible
 * change adds `"version": 2`, and so on: see "Change a format" in `.github/CONTRIBUTING.adoc`.
 */
import { FatalStateError } from './cluster-check.ts';

export const NEWER_VERSION_MESSAGE =
  'a newer version of this program wrote this data: run that version instead';

/** A fatal error that an upgrade cures. The server's saved state is intact. */
export class UpgradeNeededError extends FatalStateError {}

/**
 * Throws `FatalStateError` unless the `version` field is absent or an integer of at most `latest`.
 */
export function checkVersion(version: unknown, latest = 1): void {
  const isKnown = Number.isSafeInteger(version) && Number(version) <= latest;
  if (version !== undefined && !isKnown) throw new FatalStateError(NEWER_VERSION_MESSAGE);
}
