/** Classifies source files by their paths from the project's root. */

/** The directory of the code that runs and records the stories. */
export const RUNNER_DIRECTORY = 'src/programs/book/stories';

/** The file that defines the proposer, the acceptor and the learner. */
export const ROLES_FILE = 'src/composable-paxos.ts';

/** Whether a file belongs to the protocol of part I, or replaces a role or layer of it. */
export function isCoreFile(file: string): boolean {
  return (
    /^src\/(?:(?:client|trouble|wire)\/)?[^/]+$/.test(file) ||
    /^src\/learn\/(?:strategies\/|simulation\/broken\/(?:roles|layers)\.ts$)/.test(file)
  );
}

/** Whether a file contains code of a replica, as opposed to the simulator around it. */
export function isProtocolFile(file: string): boolean {
  return (
    isCoreFile(file) ||
    /^src\/(?:beyond\/(?:store|leaderless)|learn\/simulation\/broken)\//.test(file)
  );
}
