/**
 * Transactions: several changes at once, all or none.
 *
 *     all "set from 70 if 17" "set to 30 if 18" "check rate if 12" "held job 5"
 *
 * The conditions are those of single commands, and all of them are checked before anything changes.
 * `check KEY if VERSION` only checks a version, and `held NAME TOKEN` checks a lock. A transaction
 * is one command in one link, and servers apply links one after the other. So no client ever sees
 * half of a transaction, and no lock is needed.
 */
import { result, resultIn } from './results.ts';
import { spelled, wordsOf } from './state-machine.ts';

/** One command of a transaction. */
export interface Part {
  /** The part as a single command. A check becomes a conditional `set` that is never applied. */
  readonly line: string;
  readonly key: string | null;
  readonly isChange: boolean;
}

/** Parses a transaction into parts (null for an invalid one). Returns null for other commands. */
export function partsOf(line: string): readonly (Part | null)[] | null {
  if (!line.startsWith('all ')) return null;
  return partsIn((wordsOf(line) ?? ['all', '']).slice(1));
}

/** Parses the arguments of `all` into parts (null for an invalid one). */
export function partsIn(texts: readonly string[]): readonly (Part | null)[] {
  return texts.map(parsePart);
}

function parsePart(text: string): Part | null {
  const [verb, key = '', ...rest] = wordsOf(text) ?? [];
  if (verb === 'set' || verb === 'delete') return { line: text, key, isChange: true };
  const asSetCommand = (...words: readonly string[]) => ['set', ...words].map(spelled).join(' ');
  if (verb === 'check' && rest.length > 0) {
    return { line: asSetCommand(key, '', ...rest), key, isChange: false };
  }
  if (verb !== 'held') return null;
  return { line: asSetCommand('-', '', 'if-token', key, ...rest), key: null, isChange: false };
}

/**
 * Validates the parts of a transaction. Returns an error message or null. The messages are
 * replicated state, and must never be reworded: see `commands.ts`.
 */
export function whyNoTransaction(
  parts: readonly (Part | null)[],
  validateLine: (line: string) => string | null,
): string | null {
  const keys = new Set<string | null>();
  for (const [index, part] of parts.entries()) {
    if (part === null) return inPart(index, 'it is no set, delete, check or held');
    const why = keys.has(part.key) ? 'an earlier part has this key' : validateLine(part.line);
    if (why !== null) return inPart(index, why);
    if (part.key !== null) keys.add(part.key);
  }
  return parts.length === 0 ? 'there is nothing to do' : null;
}

/** Formats the result for an invalid or failed part. `index` counts from 0, the text from 1. */
export function inPart(index: number, why: string): string {
  return result('part', { part: index + 1, why });
}

/** Parses a result made by `inPart`. Returns null for other answers. */
export function partWithin(answer: string): { readonly part: number; readonly why: string } | null {
  const { part, why = '' } = resultIn(answer)?.data ?? {};
  return part === undefined ? null : { part: Number(part), why };
}
