/** Sample links and ids for the simulated peers. */
import type { UpdateLink } from '../../../chain.ts';
import type { Uid } from '../../../composable-paxos.ts';

const RUN_ID_DIGITS = 8;
const CLIENT_ID_DIGITS = 16;

export const PLUM_LINK: UpdateLink = { update: 'plum', id: linkId('A', 1) };
export const PEAR_LINK: UpdateLink = { update: 'pear', id: linkId('B', 1) };
export const FIG_LINK: UpdateLink = { update: 'fig', id: linkId('A', 2) };

/** Returns a link id such as `A-0000000a-1`. */
export function linkId(uid: Uid, counter: number): string {
  return `${uid}-${uid.toLowerCase().padStart(RUN_ID_DIGITS, '0')}-${counter}`;
}

/** Returns the id of the client with this number, as it appears in a request id. */
export function clientId(number: number): string {
  return number.toString(16).padStart(CLIENT_ID_DIGITS, '0');
}

interface RequestIdFields {
  readonly client: number;
  readonly since: number;
  readonly counter: number;
}

/** Returns the id of a client's request. */
export function requestId({ client, since, counter }: RequestIdFields): string {
  return `${clientId(client)}-${since}-${counter}`;
}
