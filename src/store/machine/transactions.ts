/**
 * Transactions: several changes at once, all or none.
 *
 *     all "set alice 70 if 17" "set bob 30 if 18" "check rate if 12" "held job 5"
 *
 * Here `if 17` requires that the key has version 17. Each quoted *part* may have the same
 * conditions as a standalone command. All conditions are checked before anything changes.
 * `check KEY if VERSION` only checks a version, and `held NAME TOKEN` checks a lock's fencing
 * token. A transaction is one command in one link, and servers apply commands one after the other.
 * So no client ever sees half of a transaction, and no lock is needed.
 */
import { formatResult, parseResult } from './results.ts';
import { quoteWord, splitWords } from './state-machine.ts';

/**
 * The error for a part with an unknown verb. Do not reword: it is stored in the replicated state.
 */
const UNKNOWN_VERB_MESSAGE = 'it is no set, delete, check or held';

/** One command of a transaction. */
export interface TransactionPart {
  /** The part as a single command. A check becomes a conditional `set` that is never applied. */
  readonly line: string;
  /** The key that the part changes or checks; null if it checks a lock. */
  readonly key: string | null;
  /** True for `set` and `delete`, false for `check` and `held`. */
  readonly isChange: boolean;
}

/** Parses the arguments of `all` into parts. An invalid part becomes null. */
export function parseTransactionParts(
  texts: readonly string[],
): readonly (TransactionPart | null)[] {
  return texts.map(parsePart);
}

function parsePart(text: string): TransactionPart | null {
  const [verb, key = '', ...rest] = splitWords(text) ?? [];
  if (verb === 'set' || verb === 'delete') return { line: text, key, isChange: true };
  const asSetCommand = (...words: readonly string[]) => ['set', ...words].map(quoteWord).join(' ');
  if (verb === 'check' && rest.length > 0) {
    return { line: asSetCommand(key, '', ...rest), key, isChange: false };
  }
  if (verb !== 'held') return null;
  // `held` touches no key, so `-` is a dummy. Here `key` is the lock's name.
  return { line: asSetCommand('-', '', 'if-token', key, ...rest), key: null, isChange: false };
}

/**
 * Validates the parts of a transaction. Returns an error message or null. Never reword the
 * messages: they may be stored in the replicated state, so all releases must agree on them.
 */
export function validateTransaction(
  parts: readonly (TransactionPart | null)[],
  validateLine: (line: string) => string | null,
): string | null {
  const keys = new Set<string | null>();
  for (const [index, part] of parts.entries()) {
    if (part === null) return formatPartFailure(index, UNKNOWN_VERB_MESSAGE);
    const why = keys.has(part.key) ? 'an earlier part has this key' : validateLine(part.line);
    if (why !== null) return formatPartFailure(index, why);
    if (part.key !== null) keys.add(part.key);
  }
  return parts.length === 0 ? 'there is nothing to do' : null;
}

/** Formats the result for an invalid or failed part. Index 0 is reported as part 1. */
export function formatPartFailure(index: number, why: string): string {
  return formatResult('part', { part: index + 1, why });
}

/** Parses a result made by `formatPartFailure`. Returns null for other answers. */
export function parsePartFailure(
  answer: string,
): { readonly part: number; readonly why: string } | null {
  const { part, why = '' } = parseResult(answer)?.data ?? {};
  return part === undefined ? null : { part: Number(part), why };
}
