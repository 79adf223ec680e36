/** A small bank: a second example of the `StateMachine` interface, besides the key-value store. */
import {
  IncrementalDigest,
  matchSyntax,
  parseSafeInteger,
  type StateMachine,
  type Syntax,
} from './state-machine.ts';

/** The syntax of each command. Words in capitals are placeholders. */
const COMMANDS: readonly Syntax[] = [
  'open ACCOUNT',
  'deposit ACCOUNT AMOUNT',
  'transfer FROM TO AMOUNT',
];
const QUERIES: readonly Syntax[] = ['balance ACCOUNT', 'total'];

const MAX_NAME_LENGTH = 60;

// Never reword an answer or an error message: they are stored in the replicated state.
const INVALID_AMOUNT_MESSAGE = 'an amount is a whole number from 1 on';
const DUPLICATE_ACCOUNT_ANSWER = 'there is one of that name already';
const UNKNOWN_ACCOUNT_ANSWER = 'there is no such account';
/** The answer to a deposit that would raise the bank's total above the largest safe integer. */
const TOTAL_OVERFLOW_ANSWER = 'that is more than there is';

/**
 * Accounts with integer balances. No transfer can overdraw an account, even if several arrive at
 * different servers at the same time. All servers apply them one by one in the same order, so each
 * transfer sees the balance that the previous ones left.
 */
export class Bank implements StateMachine {
  readonly #balances = new Map<string, number>();
  readonly #digest = new IncrementalDigest();
  #total = 0;

  validateCommand(line: string): string | null {
    const match = matchSyntax(line, COMMANDS);
    if ('why' in match) return match.why;
    const [verb, ...args] = match.words;
    const names = verb === 'open' ? args : args.slice(0, -1);
    if (names.some((name) => name === '' || name.length > MAX_NAME_LENGTH)) {
      return `the name of an account has 1 to ${MAX_NAME_LENGTH} characters`;
    }
    const amount = verb === 'open' ? 1 : parseSafeInteger(args.at(-1) ?? '');
    return amount === null || amount < 1 ? INVALID_AMOUNT_MESSAGE : null;
  }

  validateQuery(line: string): string | null {
    const match = matchSyntax(line, QUERIES);
    return 'why' in match ? match.why : null;
  }

  apply(line: string): string {
    const error = this.validateCommand(line);
    const match = matchSyntax(line, COMMANDS);
    if (error !== null || 'why' in match) return error ?? '';
    const [verb, ...args] = match.words;
    const [first = '', second = ''] = args;
    const amount = parseSafeInteger(args.at(-1) ?? '') ?? 0;
    switch (verb) {
      case 'open':
        return this.#open(first);
      case 'deposit':
        return this.#deposit(first, amount);
      default: // transfer
        return this.#transfer(first, second, amount);
    }
  }

  /** Answers a query. Returns null if the account does not exist. */
  query(line: string): string | null {
    const match = matchSyntax(line, QUERIES);
    if ('why' in match) return match.why;
    const [verb, account = ''] = match.words;
    if (verb === 'total') return String(this.#total);
    const balance = this.#balances.get(account);
    return balance === undefined ? null : String(balance);
  }

  /** Copies all balances, which is cheap because a bank is small. */
  snapshot(): Iterable<unknown> {
    return [...this.#balances];
  }

  restore(snapshotEntry: unknown): void {
    if (!isBalance(snapshotEntry))
      throw new Error(
        'invalid account entry in the snapshot: expected [name, balance of 0 or more]',
      );
    const [account, balance] = snapshotEntry;
    if (this.#balances.has(account))
      throw new Error(
        `duplicate account in the snapshot: ${JSON.stringify(account)} appears twice`,
      );
    this.#set(account, balance);
  }

  get size(): string {
    return `${this.#balances.size} accounts`;
  }

  get digest(): string {
    return this.#digest.toString();
  }

  /** Sets a balance. All changes go through here, so that the digest and the total stay correct. */
  #set(account: string, balance: number): void {
    const oldBalance = this.#balances.get(account);
    if (oldBalance !== undefined) this.#digest.remove(account, `${oldBalance}`);
    this.#balances.set(account, balance);
    this.#digest.add(account, `${balance}`);
    this.#total += balance - (oldBalance ?? 0);
  }

  #open(account: string): string {
    if (this.#balances.has(account)) return DUPLICATE_ACCOUNT_ANSWER;
    this.#set(account, 0);
    return 'ok';
  }

  #deposit(account: string, amount: number): string {
    const balance = this.#balances.get(account);
    if (balance === undefined) return UNKNOWN_ACCOUNT_ANSWER;
    if (!Number.isSafeInteger(this.#total + amount)) return TOTAL_OVERFLOW_ANSWER;
    this.#set(account, balance + amount);
    return String(balance + amount);
  }

  #transfer(from: string, to: string, amount: number): string {
    const balance = this.#balances.get(from);
    if (balance === undefined || !this.#balances.has(to)) return UNKNOWN_ACCOUNT_ANSWER;
    if (balance < amount) return `it would be overdrawn: it has ${balance}`;
    this.#set(from, balance - amount);
    this.#set(to, (this.#balances.get(to) ?? 0) + amount);
    return 'ok';
  }
}

function isBalance(entry: unknown): entry is [string, number] {
  if (!Array.isArray(entry) || entry.length !== 2) return false;
  const [account, balance] = entry;
  return typeof account === 'string' && Number.isSafeInteger(balance) && balance >= 0;
}
