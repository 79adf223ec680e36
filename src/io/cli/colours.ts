/** Colours for terminal output. They are only decoration: no information depends on them. */
import chalk, {
  type BackgroundColorName,
  type ChalkInstance,
  type ForegroundColorName,
} from 'chalk';
import type { Uid } from '../../composable-paxos.ts';
import type { ColourScheme } from '../../trace/line.ts';

/** A server's colour: a bright shade for text, and a dark one as the background of its name. */
interface Hue {
  readonly text: string;
  readonly background: string;
  /** Both for a terminal with 16 colours. Chalk would round some hues to red, or to each other. */
  readonly basic: readonly [text: ForegroundColorName, background: BackgroundColorName];
}

const GREY: Hue = { text: '#878787', background: '#5f5f5f', basic: ['gray', 'bgGray'] };

/**
 * Nine colours that are easy to tell apart, and legible on light and dark terminals. Each consists
 * of `PALETTE_LEVELS`. Red is reserved for problems.
 */
const HUES: readonly Hue[] = [
  { text: '#0087d7', background: '#005faf', basic: ['blue', 'bgBlue'] },
  { text: '#af8700', background: '#af5f00', basic: ['yellow', 'bgYellow'] },
  { text: '#d75faf', background: '#af0087', basic: ['magenta', 'bgMagenta'] },
  { text: '#008700', background: '#005f00', basic: ['green', 'bgGreen'] },
  { text: '#875fff', background: '#5f00d7', basic: ['blueBright', 'bgBlueBright'] },
  { text: '#008787', background: '#005f5f', basic: ['cyan', 'bgCyan'] },
  { text: '#878700', background: '#5f5f00', basic: ['greenBright', 'bgGreenBright'] },
  { text: '#af875f', background: '#875f5f', basic: ['magentaBright', 'bgMagentaBright'] },
  GREY,
];

/** The levels of red, green and blue in the palette of a terminal with 256 colours. */
const PALETTE_LEVELS = ['00', '5f', '87', 'af', 'd7', 'ff'];
/** The basic backgrounds that need white text. The others need black. */
const DARK_BACKGROUNDS = ['bgBlue', 'bgBlueBright', 'bgMagenta', 'bgGray'];
const CHALK_LEVEL_16_COLOURS = 1;
const CHALK_LEVEL_256_COLOURS = 2;

/** Creates a scheme with one colour per server. Chalk detects what the terminal supports. */
export function createColourScheme(uids: readonly Uid[]): ColourScheme {
  const hues = new Map([...uids].sort().map((uid, index) => [uid, HUES[index % HUES.length]]));
  return {
    // The name tag of the server that prints the line.
    tag: (uid, text) => tagStyle(hues.get(uid) ?? GREY)(text),
    // A proposal id, in the colour of its proposer.
    id: (proposer, text) => {
      const hue = hues.get(proposer);
      return hue === undefined ? text : textStyle(hue)(text);
    },
    // A problem, such as a refusal or a lost message.
    trouble: (text) => chalk.red(text),
    // A quorum has been reached.
    quorum: (text) => chalk.bold(text),
    // An event that came too late to matter.
    dim: (text) => chalk.dim(text),
  };
}

function textStyle({ text, basic: [name] }: Hue): ChalkInstance {
  if (chalk.level === CHALK_LEVEL_16_COLOURS) return chalk[name];
  return chalk.level === CHALK_LEVEL_256_COLOURS
    ? chalk.ansi256(paletteIndex(text))
    : chalk.hex(text);
}

function tagStyle({ background, basic: [, name] }: Hue): ChalkInstance {
  if (chalk.level === CHALK_LEVEL_16_COLOURS) {
    // Many terminals show bold black as grey.
    return DARK_BACKGROUNDS.includes(name) ? chalk[name].whiteBright.bold : chalk[name].black;
  }
  const style =
    chalk.level === CHALK_LEVEL_256_COLOURS
      ? chalk.bgAnsi256(paletteIndex(background))
      : chalk.bgHex(background);
  return style.hex('#ffffff').bold;
}

/** Finds a colour in the palette. Chalk assumes evenly spaced levels, and picks a lighter one. */
function paletteIndex(hex: string): number {
  const levelAt = (start: number) => PALETTE_LEVELS.indexOf(hex.slice(start, start + 2));
  return 16 + 36 * levelAt(1) + 6 * levelAt(3) + levelAt(5);
}
