/** The demo's narration: headings and remarks between the servers' own output. */
import { setTimeout as sleep } from 'node:timers/promises';
import chalk from 'chalk';
import { wrapProse } from '../../io/cli/print-prose.ts';
import { wantsColour } from '../../io/host/terminal.ts';
import { proseColumns } from '../../trace/wrap-columns.ts';
import { TimestampOrderedWriter } from './lines.ts';

/** The pause before each heading, so that the viewer can follow. */
const PAUSE_MS = 700;

/** The shared output of the demo and its servers. */
export const demoOutput = new TimestampOrderedWriter((text) => process.stdout.write(text));
process.once('exit', () => demoOutput.flush());

let headingCount = 0;

export async function printHeading(text: string): Promise<void> {
  await sleep(PAUSE_MS);
  headingCount += 1;
  demoOutput.print(`\n${bold(fitToTerminal(`== ${headingCount}. ${text} ==`))}`);
}

export function narrate(text: string): void {
  demoOutput.print(fitToTerminal(`-- ${text}`));
}

/** Prints a command that the demo runs. It is not wrapped, so that it can be copied. */
export function printCommand(command: string): void {
  demoOutput.print(`-- $ ${command}`);
}

export function printConclusion(sentence: string): void {
  demoOutput.print(bold(fitToTerminal(sentence)));
}

function fitToTerminal(line: string): string {
  return wrapProse([line], proseColumns(process.stdout)).join('\n');
}

/** Whether the terminal and the environment allow colour. The demo has no `--no-color` flag. */
export function supportsColour(): boolean {
  return wantsColour({ isColoured: true });
}

export function bold(text: string): string {
  return supportsColour() ? chalk.bold(text) : text;
}
