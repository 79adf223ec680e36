/** Compatibility entry point: the store's messages, with the old name of `MembersChange`. */

export type { MembersChange as Change } from '../../beyond/store/messages.ts';
export * from '../../beyond/store/messages.ts';
