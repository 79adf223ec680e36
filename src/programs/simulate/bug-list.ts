/** The list of deliberate bugs in a help text. */

import { formatHelpList } from '../../io/cli/program.ts';
import type { Bug } from '../../simulator/bugs/bug.ts';

/** Formats a row for each bug: its name for `--break`, and its description. */
export function formatBugList(bugs: readonly Pick<Bug, 'name' | 'description'>[]): string {
  return formatHelpList(bugs.map(({ name, description }) => [`  ${name}`, description])).join('\n');
}
