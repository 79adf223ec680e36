/** Compatibility entry point: the model checker's EPaxos servers, under their earlier names. */
import './leaderless.ts'; // adds the deprecated method `reply` to the servers' base class

export * from '../../../learn/simulation/explorer/leaderless-servers.ts';
export {
  /** @deprecated Use `KeyedInternTable`. */
  KeyedInternTable as Numbered,
  /** @deprecated Use `LeaderlessServers`. */
  LeaderlessServers as Servers,
  /** @deprecated Use `PairCache`. */
  PairCache as Pairs,
} from '../../../learn/simulation/explorer/leaderless-servers.ts';
