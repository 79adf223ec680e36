/**
 * Hides the values in a store's events, as `hidden-values.ts` does for a single value.
 * Verbs, keys, locks and versions stay: `set password (7 bytes) if 12`.
 */

import { formatGroup } from '../store/groups.ts';
import { parseStoreCommand, validateCommand } from '../store/machine/commands.ts';
import { validateQuery } from '../store/machine/queries.ts';
import { parseResult } from '../store/machine/results.ts';
import { quoteWord, splitSyntax } from '../store/machine/state-machine.ts';
import { isRecord } from '../validation/shapes.ts';
import { parseGroupText } from './groups.ts';
import { formatLength, type Hiders, hideValues, VALUE_HIDERS } from './hidden-values.ts';

/** The placeholders in a command's syntax that stand for no value. All others are hidden. */
const SHOWN_PLACEHOLDER = /^(?:.*KEY|NAME|OWNER|TOKEN|SINCE|MS|FLOOR)$/;
/** Replaces the reason for refusing an invalid line, which may quote the line. */
const INVALID_LINE = 'invalid input';

const HIDERS: Hiders = new Map([
  ...VALUE_HIDERS,
  ['update', hideInValue],
  ['value', hideInValue],
  ['currentValue', hideInValue],
  ['query', (query) => (validateQuery(query) === null ? query : formatLength(query))],
  ['found', formatLength],
  ['answer', hideInAnswer],
  ['answers', hideInAnswer],
]);

/** Returns a copy of a store's event without the values. */
export function hideStoreValues<T>(event: T): T {
  return hideValues(withoutQuotedLine(event), HIDERS);
}

/** Replaces the reason for refusing an invalid line, in an event or in its message. */
function withoutQuotedLine<T>(data: T): T {
  if (!isRecord(data)) return data;
  if (refusesInvalidLine(data)) return { ...data, why: INVALID_LINE };
  return 'message' in data ? { ...data, message: withoutQuotedLine(data['message']) } : data;
}

function refusesInvalidLine(data: Readonly<Record<string, unknown>>): boolean {
  const { type, what, value, why, isFinal, isProvisional } = data;
  if (what === 'refused' && typeof value === 'string') {
    const error = validateCommand(value);
    // The text of a group is an invalid line only where a store does not take it as a group.
    return parseGroupText(value) === null ? error !== null : why === error;
  }
  return type === 'refused' && isFinal === true && !isProvisional;
}

function hideInValue(value: string): string {
  const group = parseGroupText(value);
  return group === null ? hideInCommand(value) : formatGroup(group.map(hideInCommand));
}

function hideInCommand(line: string): string {
  const command = parseStoreCommand(line, /* isChosen */ true);
  if ('why' in command) return formatLength(line);
  const [verb, ...args] = command.words;
  if (verb === 'all') return `all ${formatLength(args.join(' '))}`;
  const [, ...placeholders] = splitSyntax(command.row.form);
  const words = args.map((word, index) => {
    const placeholder = placeholders[index]; // undefined in the condition
    const isShown = placeholder === undefined || SHOWN_PLACEHOLDER.test(placeholder);
    return isShown ? quoteWord(word) : formatLength(word);
  });
  return [verb, ...words].join(' ');
}

/** Only the result of `add` is a value. */
function hideInAnswer(answer: string): string {
  const code = parseResult(answer)?.code ?? 'sum';
  return code === 'sum' ? formatLength(answer) : answer;
}
