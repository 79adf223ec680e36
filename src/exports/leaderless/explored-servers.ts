/** The explorer's servers of part III, with the old name of `respond`. */
import './leaderless.ts';

export * from '../../learn/simulation/explorer/leaderless-servers.ts';
