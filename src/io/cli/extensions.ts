/**
 * Why a server without extensions refuses the requests that need one. Such a server imports nothing
 * from `src/store/`, so the texts are repeated here. A test checks that both copies match.
 */

const NOT_A_STORE =
  'this server is not a store: start all servers with --store, and with a new --state-dir';
const FIXED_MEMBERS = 'this server has fixed members: start all servers with --members';

/** The reason for refusing each type of client request that only an extension handles. */
export const EXTENSION_REQUEST_REFUSALS: ReadonlyMap<string, string> = new Map([
  ['query', NOT_A_STORE],
  ['quorum_query', NOT_A_STORE],
  ['members', FIXED_MEMBERS],
  ['change', FIXED_MEMBERS],
]);
