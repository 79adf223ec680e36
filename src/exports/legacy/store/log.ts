/** Compatibility entry point: the log, with a constant that it no longer uses. */
export * from '../../../beyond/store/log.ts';

/** @deprecated The limit depends on the server's memory: use the hook `keepBytes`. */
export const KEEP_BYTES = 4_000_000;
export {
  /** @deprecated Use `WRONG_INSTANCE_MESSAGE`. */
  WRONG_INSTANCE_MESSAGE as OF_ANOTHER_INSTANCE,
} from '../../../beyond/store/log.ts';
