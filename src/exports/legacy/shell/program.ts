/**
 * Compatibility entry point for `node/program.ts`, the path of `shell/program.ts` in earlier
 * releases. It exports everything that the old file exported. Renamed functions are available under
 * both their old and their new names.
 */
export {
  loadCluster,
  /** @deprecated Use `loadCluster`. */
  loadCluster as chosenCluster,
} from '../../../shell/config/cluster-file.ts';
export * from '../../../shell/program.ts';
export {
  /** @deprecated Use `flushOutput`. */
  flushOutput as untilRead,
  /** @deprecated Use `parseWholeNumber`. */
  parseWholeNumber as wholeNumber,
  /** @deprecated Use `useShortHelp`. */
  useShortHelp as helpInShort,
} from '../../../shell/program.ts';
