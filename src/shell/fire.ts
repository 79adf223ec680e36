/** @deprecated An old path, which copies of an earlier `client.ts` import. */
export * from './net/fire-and-forget.ts';
export { fireAndForget as fire } from './net/fire-and-forget.ts';
