/** Forwarder for servers written against an earlier release. The code has moved. */
export * from './client/answers.ts';
