/** @deprecated An old path, which copies of an earlier `client.ts` import. */
export * from './config/cluster.ts';
export { loadDefaultCluster as usualCluster } from './config/cluster.ts';
