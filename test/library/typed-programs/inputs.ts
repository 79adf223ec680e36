/** The values that the programs in this folder start from. */
import type { Machine, NodeOptions } from 'multi-paxos-example';

export type Job = { tags: string[] };
export declare const place: {
  uid: string;
  cluster: Record<string, string>;
  stateDirectory: string;
};
export declare const options: NodeOptions<number, number, number>;
export declare const queue: Machine<Job[], 'take', Job | null>;
