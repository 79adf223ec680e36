/** The chain's links and state, including those of part II. */
export { type BatchLink, isBatch } from '../beyond/store/links.ts';
export {
  formatRoster,
  isMembersLink,
  type Member,
  type Membership,
  type MembersLink,
  type Role,
  type Roster,
} from '../beyond/store/members-link.ts';
export type { Link as SingleLink } from '../chain.ts';
export * from '../chain.ts';
export { digestOf } from '../digest.ts';
export type { Link } from './legacy/entry-points/chain.ts';
export * from './legacy/entry-points/chain.ts';
