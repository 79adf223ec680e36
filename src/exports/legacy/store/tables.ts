/** The store's tables of commands and memory budgets, with their fields under both names. */
import * as commands from '../../../beyond/store/commands.ts';
import * as memory from '../../../beyond/store/memory.ts';
import type { Environment } from '../../../environment.ts';

function mapValues<Key extends string, From, To>(
  table: Readonly<Record<Key, From>>,
  convert: (value: From) => To,
): Readonly<Record<Key, To>> {
  const entries = Object.entries<From>(table).map(([key, value]) => [key, convert(value)]);
  return Object.fromEntries(entries);
}

export const COMMANDS = mapValues(commands.COMMANDS, (row) => ({
  ...row,
  /** @deprecated Use `checkPrecondition`. */
  whyNot: row.checkPrecondition,
  /** @deprecated Use `execute`. */
  carryOut: row.execute,
}));

type Share = Parameters<typeof memory.budgetBytes>[0];

export const MEMORY_BUDGETS = mapValues(memory.MEMORY_BUDGETS, (share: Share) => ({
  ...share,
  /** @deprecated Use `fraction`. */
  of: share.fraction,
  /** @deprecated Use `maxBytes`. */
  mostBytes: share.maxBytes,
}));

export function budgetBytes(
  share: Share | { readonly of: number; readonly mostBytes: number },
  environment: Environment,
): number {
  const current = 'of' in share ? { fraction: share.of, maxBytes: share.mostBytes } : share;
  return memory.budgetBytes(current, environment);
}
