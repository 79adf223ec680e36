/** Compatibility entry point: everything that `store/links.ts` exported in earlier releases. */

export * from '../../beyond/store/links.ts';
export * from '../../beyond/store/members-link.ts';
export { isAlreadySo } from '../../beyond/store/membership.ts';
