/**
 * Explains an invalid command or query to the person who typed it.
 *
 * The parser's message lists the valid forms. The explanation never proposes a corrected line: a
 * guess could turn a condition into a part of the value, and so change what the command means.
 *
 * Explanations are not added to the state machine's answers, because those are replicated and must
 * not differ between releases.
 */

import { COMMANDS, validateCommand } from './commands.ts';
import { QUERIES } from './queries.ts';
import { MAX_ANSWER_LENGTH, splitWords } from './state-machine.ts';
import { parseTransactionParts } from './transactions.ts';

const QUOTING_RULE = 'quote a key or value with spaces';
const CONDITIONS_RULE = 'for two conditions, use a transaction with all';
const TRANSACTION_FORM =
  'a transaction must be like: all "set KEY VALUE" "delete KEY if VERSION" ' +
  '"check KEY if VERSION" "held NAME TOKEN"; a VERSION is a number, none or any';

/** Returns the error message for an invalid command. */
export function explainCommand(line: string, parserMessage: string): string {
  const [verb = ''] = splitWords(line) ?? [];
  const isQuery = Object.hasOwn(QUERIES, verb) && !Object.hasOwn(COMMANDS, verb);
  if (isQuery) return `${verb} is a query, not a command: send it with --read`;
  if (isMalformedTransaction(line)) return TRANSACTION_FORM;
  const { form, isConditional } = COMMANDS[verb] ?? {};
  const rules = isConditional ? `${QUOTING_RULE}; ${CONDITIONS_RULE}` : QUOTING_RULE;
  return withRules(parserMessage, line, form, rules);
}

/** Returns the error message for an invalid query. */
export function explainQuery(line: string, parserMessage: string): string {
  const [verb = ''] = splitWords(line) ?? [];
  if (validateCommand(line) === null)
    return `${verb} is a command, not a query: send it without --read`;
  return withRules(parserMessage, line, QUERIES[verb]?.form, QUOTING_RULE);
}

/**
 * Whether a part of a transaction stands alone, lacks its quotes, or is an invalid `check` or
 * `held`. The parser's message lists only the forms of `set` for those.
 */
function isMalformedTransaction(line: string): boolean {
  const [verb, ...texts] = splitWords(line) ?? [];
  if (verb !== 'all') return verb === 'check' || verb === 'held';
  if (texts.some((text) => !/\s/.test(text))) return true;
  return parseTransactionParts(texts).some(
    (part) => part === null || (!part.isChange && validateCommand(part.line) !== null),
  );
}

/** Adds the rules if the line has a key, and more words than the shortest form of its verb. */
function withRules(message: string, line: string, form: string | undefined, rules: string): string {
  const isLong = form?.includes('KEY') && (splitWords(line) ?? []).length > form.split(' ').length;
  const longer = `${message}; ${rules}`;
  return isLong && longer.length <= MAX_ANSWER_LENGTH ? longer : message;
}
