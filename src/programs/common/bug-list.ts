/** The list of deliberate bugs in a help text. */
import type { Bug } from '../../learn/simulation/broken/bug.ts';
import { formatHelpList } from '../../shell/program.ts';

/** Formats a row for each bug: its name for `--break`, and its description. */
export function formatBugList(bugs: readonly Pick<Bug, 'name' | 'description'>[]): string {
  return formatHelpList(bugs.map(({ name, description }) => [`  ${name}`, description])).join('\n');
}
