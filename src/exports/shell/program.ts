/** Compatibility entry point: everything that `node/program.ts` exported in earlier releases. */
export {
  loadCluster,
  /** @deprecated Use `loadCluster`. */
  loadCluster as chosenCluster,
} from '../../shell/config/cluster-file.ts';
export * from '../../shell/program.ts';
export {
  /** @deprecated Use `flushOutput`. */
  flushOutput as untilRead,
  /** @deprecated Use `parseWholeNumber`. */
  parseWholeNumber as wholeNumber,
  /** @deprecated Use `useShortHelp`. */
  useShortHelp as helpInShort,
} from '../../shell/program.ts';
