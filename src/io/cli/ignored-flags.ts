/** Tells the user about flags that have no effect in the selected mode of a program. */
import type { Command } from 'commander';
import { printAdvice } from './advice.ts';

/**
 * Prints a warning for each of `flags` that is on the parsed command line. `condition` completes
 * the sentence "--flag has no effect …". This is not an error, so that existing scripts keep
 * working.
 */
export function warnAboutIgnoredFlags(
  command: Command,
  flags: readonly string[],
  condition: string,
): void {
  for (const option of command.options) {
    const isGiven = command.getOptionValueSource(option.attributeName()) === 'cli';
    if (isGiven && flags.includes(option.long ?? '')) {
      printAdvice(`warning: ${option.long} has no effect ${condition}`);
    }
  }
}
