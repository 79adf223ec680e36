/** Compatibility entry point: everything that `node/program.ts` exported in earlier releases. */
export { chosenCluster } from '../../shell/config/cluster-file.ts';
export * from '../../shell/program.ts';
