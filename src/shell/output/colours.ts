/** Colours for terminal output. They are only decoration: no information depends on them. */
import chalk from 'chalk';
import type { Uid } from '../../composable-paxos.ts';
import type { ColourScheme } from '../../trace/console.ts';

/** A server's colour: a bright shade for text, and a dark one as the background of its name. */
interface Hue {
  readonly text: string;
  readonly background: string;
}

/** Nine colours that are easy to tell apart. Red is reserved for problems. */
const HUES: readonly Hue[] = [
  { text: '#0087d7', background: '#005faf' },
  { text: '#d78700', background: '#af5f00' },
  { text: '#d75faf', background: '#af0087' },
  { text: '#00a85f', background: '#00703f' },
  { text: '#8f76ff', background: '#5f3fdf' },
  { text: '#00a5a5', background: '#006f6f' },
  { text: '#9a9a00', background: '#6a6a00' },
  { text: '#b0826a', background: '#7a4a35' },
  { text: '#8a8a8a', background: '#5a5a5a' },
];

/** Creates a scheme with one colour per server. Chalk detects what the terminal supports. */
export function createColourScheme(uids: readonly Uid[]): ColourScheme {
  const hues = new Map([...uids].sort().map((uid, index) => [uid, HUES[index % HUES.length]]));
  return {
    // The name tag of the server that prints the line.
    tag: (uid, text) => chalk.white.bgHex(hues.get(uid)?.background ?? '#444444').bold(text),
    // A proposal id, in the colour of its proposer.
    id: (proposer, text) => {
      const hue = hues.get(proposer);
      return hue === undefined ? text : chalk.hex(hue.text)(text);
    },
    // A problem, such as a refusal or a lost message.
    trouble: (text) => chalk.red(text),
    // A quorum has been reached.
    quorum: (text) => chalk.bold(text),
    // An event that came too late to matter.
    dim: (text) => chalk.dim(text),
  };
}
