/** What `multi-paxos-example/rejoin-strategy` provides only for programs of earlier releases. */
export {
  /** @deprecated Use `REJOIN_SCHEMAS`. */
  REJOIN_SCHEMAS as REJOINING,
} from '../../../trouble/rejoin-strategy.ts';
