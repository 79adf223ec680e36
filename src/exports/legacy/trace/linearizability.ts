/** Compatibility entry point: the exports of `trace/linearizability.ts` in earlier releases. */
export {
  UndecidedError,
  /** @deprecated Use `UndecidedError`. */
  UndecidedError as Undecided,
} from '../../../learn/checker/linearizability.ts';
export * from '../../../learn/checker/register-history.ts';
export {
  /** @deprecated Use `validateRegisterOperation`. */
  validateRegisterOperation as wrongInOperation,
} from '../../../learn/checker/register-history.ts';
