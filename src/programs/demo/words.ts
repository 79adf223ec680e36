/** The demo's narration: headings and remarks between the servers' own output. */
import { setTimeout as pause } from 'node:timers/promises';
import chalk from 'chalk';
import { wantsColour } from '../../shell/output/terminal.ts';
import { LinesInOrder } from './lines.ts';

/** The pause before each heading, so that the viewer can follow. */
const PAUSE_MS = 700;

/** The shared output of the demo and its servers. */
export const lines = new LinesInOrder((text) => process.stdout.write(text));
process.once('exit', () => lines.end());

let headingCount = 0;

export async function heading(text: string): Promise<void> {
  await pause(PAUSE_MS);
  headingCount += 1;
  lines.say(`\n${bold(`== ${headingCount}. ${text} ==`)}`);
}

export function say(text: string): void {
  lines.say(`-- ${text}`);
}

export function bold(text: string): string {
  return wantsColour({ isColoured: true }) ? chalk.bold(text) : text;
}

/** Returns the environment that makes a child process use the colours of the demo's terminal. */
export function colours(): NodeJS.ProcessEnv {
  return wantsColour({ isColoured: true }) ? { FORCE_COLOR: `${chalk.level}` } : {};
}
