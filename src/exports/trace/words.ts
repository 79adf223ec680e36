/** Compatibility entry point: everything that `trace/words.ts` exported in earlier releases. */
export * from '../../trace/message-words.ts';
export type { Saying } from '../../trace/saying.ts';
export * from '../../trace/words.ts';
export type { Mood } from '../../wire/words.ts';
