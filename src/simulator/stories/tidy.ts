/** Brings a story that was typed or pasted into the one form that its readers expect. */

/** The first words of all commands, those of the textbook log too. */
export const VERBS: readonly string[] = `cluster start submit request query quorum-query read change
  transfer deliver drop keep bring hold repeat cut mend wait forge crash lose rejoin flip edit fail
  break switch stop pause resume sleep wake save set disk in show verbose
  textbook lead heartbeat settle restart`.split(/\s+/);

/** Captures the words before a value, and the value. One white-space character parts them. */
const COMMAND_WITH_VALUE =
  /^((?:submit|edit)\s+\S+|(?:request|query|quorum-query)\s+\S+\s+\S+)\s(.*)$/s;
/** Captures the first word of a line. Output that continues a line is indented further. */
const FIRST_WORD = /^(?! {9})\s*(\S+)/;

/** Puts one space between the words of a command. A value keeps its white space. */
export function tidyCommand(command: string): string {
  const [, words = command, value] = COMMAND_WITH_VALUE.exec(command.trim()) ?? [];
  const tidy = words.trim().replaceAll(/\s+/g, ' ');
  return value === undefined ? tidy : `${tidy} ${value}`;
}

/** Matches a word with a capital, unless it is a server or part of a selector like `AB->C`. */
const CAPITALISED_WORD = /(?<!\S)(?=[a-z-]*[A-Z])[A-Za-z]{2,}(?:-[A-Za-z]+)?(?!\S)/;

/** Returns the end of the error for an invalid command that has a word in capitals, or else ''. */
export function caseHint(command: string): string {
  const [, words = command] = COMMAND_WITH_VALUE.exec(command) ?? [];
  const [word] = CAPITALISED_WORD.exec(words) ?? [];
  if (word === undefined) return '';
  return `; only servers are written in capitals, so write "${word.toLowerCase()}"`;
}

/**
 * Returns the lines of a story without their indentation, and with tidy commands. Throws an `Error`
 * for the user if a command stands in the recorded output of another, where it would never run.
 */
export function tidyLines(story: string): string[] {
  let indentation: RegExp | null = null; // of the recorded output; null outside of it
  return story.split(/\r?\n/).map((raw, index) => {
    const line = raw.trim();
    if (line === '') indentation = null;
    if (line === '----') indentation = new RegExp(`^\\s{0,${raw.indexOf('-')}}`);
    if (indentation === null) return line.startsWith('#') ? line : tidyCommand(line);
    const output = raw.replace(indentation, '').trimEnd();
    const [, word = ''] = FIRST_WORD.exec(output) ?? [];
    if (!VERBS.includes(word.toLowerCase())) return output;
    throw new Error(
      `line ${index + 1}: the command "${word}" stands in the recorded output above it: ` +
        'put an empty line before it',
    );
  });
}
