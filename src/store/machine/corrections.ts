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

const QUOTING_RULE = 'a key or value with spaces needs double quotes';

/** Returns the error message for an invalid command. */
export function explainCommand(line: string, parserMessage: string): string {
  const [verb = ''] = splitWords(line) ?? [];
  const isQuery = Object.hasOwn(QUERIES, verb) && !Object.hasOwn(COMMANDS, verb);
  if (isQuery) return `${verb} is a query, not a command: send it with --read`;
  return withQuotingRule(parserMessage, line, COMMANDS[verb]?.form);
}

/** Returns the error message for an invalid query. */
export function explainQuery(line: string, parserMessage: string): string {
  const [verb = ''] = splitWords(line) ?? [];
  if (validateCommand(line) === null)
    return `${verb} is a command, not a query: send it without --read`;
  return withQuotingRule(parserMessage, line, QUERIES[verb]?.form);
}

/** Adds the rule for quotes if the line has more words than the shortest form of its verb. */
function withQuotingRule(parserMessage: string, line: string, form: string | undefined): string {
  const isLong = form?.includes('KEY') && (splitWords(line) ?? []).length > form.split(' ').length;
  const message = `${parserMessage}; ${QUOTING_RULE}`;
  return isLong && message.length <= MAX_ANSWER_LENGTH ? message : parserMessage;
}
