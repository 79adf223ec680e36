/** The replica classes that programs run or extend. */
export * from '../beyond/leaderless/replicas.ts';
export * from '../beyond/store/replicas.ts';
export * from '../learn/simulation/replicas.ts';
export * from './legacy/entry-points/replicas.ts';
