/** Forwarder for servers written against an earlier release. The code has moved. */
export * from './trouble/rejoin-strategy.ts';
