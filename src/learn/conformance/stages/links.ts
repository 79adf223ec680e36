/** The links that the peers propose. */
import type { UpdateLink } from '../../../chain.ts';

export const PLUM_LINK: UpdateLink = { update: 'plum', id: 'A-0000000a-1' };
export const PEAR_LINK: UpdateLink = { update: 'pear', id: 'B-0000000b-1' };
export const FIG_LINK: UpdateLink = { update: 'fig', id: 'A-0000000a-2' };

/** Returns the id of the client with this number, as it appears in a request id. */
export function clientId(number: number): string {
  return number.toString(16).padStart(16, '0');
}
