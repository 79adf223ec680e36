/** The explorer's servers of part III, with the old name of `respond`. */
import './leaderless.ts';

export * from '../../learn/simulation/explorer/leaderless-servers.ts';
export {
  /** @deprecated Use `KeyedInternTable`. */
  KeyedInternTable as Numbered,
  /** @deprecated Use `LeaderlessServers`. */
  LeaderlessServers as Servers,
  /** @deprecated Use `PairCache`. */
  PairCache as Pairs,
} from '../../learn/simulation/explorer/leaderless-servers.ts';
