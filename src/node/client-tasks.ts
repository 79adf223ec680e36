/** @deprecated An old path, which copies of an earlier `client.ts` import. */
export * from '../programs/client/tasks.ts';
