/** Classifies source files by their paths from the project's root. */

/** Whether a file belongs to the protocol of part I, or replaces a role or layer of it. */
export function isPartOne(file: string): boolean {
  return (
    /^src\/(?:(?:client|trouble|wire)\/)?[^/]+$/.test(file) ||
    /^src\/learn\/(?:strategies\/|simulation\/broken\/(?:roles|layers)\.ts$)/.test(file)
  );
}

/** Whether a file contains code of a replica, as opposed to the simulator around it. */
export function isProtocol(file: string): boolean {
  return (
    isPartOne(file) ||
    /^src\/(?:beyond\/(?:store|leaderless)|learn\/simulation\/broken)\//.test(file)
  );
}

/** Whether a file defines proposers, acceptors or learners. */
export function definesRoles(file: string): boolean {
  return file === 'src/composable-paxos.ts' || file === 'src/learn/simulation/broken/roles.ts';
}
