/**
 * Classifies source files by their paths from the project's root, for the code that links a
 * simulation's output to the source lines that caused it.
 */

/** The directory of the code that runs and records the simulations. */
export const RUNNER_DIRECTORY = 'src/programs/book/stories';

/** The file that defines the proposer, the acceptor and the learner. */
export const ROLES_FILE = 'src/composable-paxos.ts';

/** The folders of the core Multi-Paxos server. Their subfolders do not count. */
const CORE_FOLDERS = [
  'src/',
  'src/layers/', // the check of links
  'src/layers/clients/', // the replies to clients
  'src/validation/', // the checks of messages and saved states
  'src/layers/lost-disk/', // the handling of lost disks
];

/** The files and folders whose code replaces a part of the core server. */
const CORE_REPLACEMENTS = [
  'src/learn/strategies/', // other strategies for retrying and catching up
  'src/simulator/bugs/roles.ts', // deliberate bugs in the proposer, acceptor and learner
  'src/simulator/bugs/layers', // deliberate bugs in the server's mixins
];

/** The folders with further code that runs inside a server. */
const EXTENSION_FOLDERS = [
  'src/store/', // the key-value store
  'src/epaxos/', // EPaxos
  'src/simulator/bugs/', // deliberate bugs
];

/** Whether a file belongs to the core Multi-Paxos server, or replaces a part of it. */
export function isCoreFile(file: string): boolean {
  const folder = file.slice(0, file.lastIndexOf('/') + 1);
  return CORE_FOLDERS.includes(folder) || CORE_REPLACEMENTS.some((path) => file.startsWith(path));
}

/** Whether a file contains code of a server, as opposed to the simulator around it. */
export function isProtocolFile(file: string): boolean {
  return isCoreFile(file) || EXTENSION_FOLDERS.some((folder) => file.startsWith(folder));
}
