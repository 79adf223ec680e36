/**
 * Part of `npm run bench -- --leaderless`: the thrifty optimisation of EPaxos, in which a command's
 * owner contacts only as many servers as a quorum needs. Measures the datagrams that this saves,
 * and the latency that it adds when one of those servers crashes. Each server has a co-located
 * client, which repeatedly updates its own key.
 */
import { LeaderlessReplica, ThriftyReplica } from '../../../src/epaxos/replicas.ts';
import { BASE_SETTING, measureSimulated } from './leaderless.ts';
import { progress } from './progress.ts';

const VARIANTS = [['asks all', LeaderlessReplica] as const, ['thrifty', ThriftyReplica] as const];
const ONE_WAY_DELAY_MS = 50;

/** Yields the lines of tables with the datagrams per update and the latency. */
export function* thriftyTables(): Generator<string> {
  for (const servers of [3, 5]) {
    progress(`simulating thrifty quorums of ${servers} servers`);
    const cluster = `${servers} servers, ${ONE_WAY_DELAY_MS} ms from one to another`;
    yield `\n${cluster}: datagrams a change; mean, slowest ms`;
    for (const dies of [false, true]) {
      for (const [variant, replicaClass] of VARIANTS) {
        const setting = { ...BASE_SETTING, servers, wayMs: ONE_WAY_DELAY_MS, dies };
        const { datagrams, othersMs, slowestMs } = measureSimulated(replicaClass, setting);
        const name = `${variant}, ${dies ? 'one server dies' : 'all servers up'}`;
        const figures = [datagrams.toFixed(0), othersMs.toFixed(0), slowestMs.toFixed(0)];
        yield `  ${name.padEnd(28)}${figures.map((figure) => figure.padStart(8)).join('')}`;
      }
    }
  }
}
