/** Compatibility entry point: the exports of `trace/linearizability.ts` in earlier releases. */
export { Undecided } from '../../learn/checker/linearizability.ts';
export * from '../../learn/checker/register-history.ts';
