/** @deprecated An old path, which copies of an earlier `client.ts` import. */
export * from '../exports/legacy/programs/client-options.ts';
