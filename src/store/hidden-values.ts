/**
 * Replaces the values in a store's events with their lengths, for the log of a server with a shared
 * key. Verbs, keys, locks and versions stay: `set password (7 bytes) if 12`.
 */
import { isRecord } from '../validation/shapes.ts';
import { parseStoreCommand, validateCommand } from './machine/commands.ts';
import { validateQuery } from './machine/queries.ts';
import { parseResult } from './machine/results.ts';
import { quoteWord, splitSyntax } from './machine/state-machine.ts';

/** The placeholders in a command's syntax that stand for no value. All others are hidden. */
const SHOWN_PLACEHOLDER = /^(?:.*KEY|NAME|OWNER|TOKEN|SINCE|MS)$/;
/** Replaces the reason for refusing an invalid line, which may quote the line. */
const INVALID_LINE = 'invalid input';

/** How to hide the text in each field that can hold a value. */
const HIDERS = new Map<string, (text: string) => string>([
  ['update', hideInCommand],
  ['value', hideInCommand],
  ['currentValue', hideInCommand],
  ['query', (query) => (validateQuery(query) === null ? query : formatLength(query))],
  ['found', formatLength],
  ['answer', hideInAnswer],
  ['answers', hideInAnswer],
  ['why', hideInReason],
]);

/** Returns a copy of an event, or of its part in the field `name`, without the values. */
export function hideValues<T>(data: T, name = ''): T {
  if (typeof data === 'string') return (HIDERS.get(name)?.(data) ?? data) as T;
  if (Array.isArray(data)) return data.map((item) => hideValues(item, name)) as T;
  if (!isRecord(data)) return data;
  const fields = Object.entries(data).map(([field, part]) => [field, hideValues(part, field)]);
  return { ...Object.fromEntries(fields), ...(refusesInvalidLine(data) && { why: INVALID_LINE }) };
}

/** Cuts off the excerpt with which the description of an invalid message ends. */
function hideInReason(why: string): string {
  return why.replace(/, got .*/s, '');
}

function refusesInvalidLine(data: Readonly<Record<string, unknown>>): boolean {
  const { type, what, value, isFinal, isProvisional } = data;
  if (what === 'refused') return typeof value === 'string' && validateCommand(value) !== null;
  return type === 'refused' && isFinal === true && !isProvisional;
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

function formatLength(text: string): string {
  const { length } = new TextEncoder().encode(text);
  return `(${length} ${length === 1 ? 'byte' : 'bytes'})`;
}
