export * from '../trouble/rejoin-strategy.ts';
export {
  /** @deprecated Use `REJOIN_SCHEMAS`. */
  REJOIN_SCHEMAS as REJOINING,
} from '../trouble/rejoin-strategy.ts';
