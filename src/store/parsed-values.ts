/**
 * Parses each value once. A store examines a command when it admits it, before it proposes it, and
 * when it applies it. So what the machine has made of the text stays with the link until then.
 */
import type { Link, RequestId, UpdateLink, UpdateWithRequestId } from '../chain.ts';
import { parseGroup } from './groups.ts';
import type { StateMachine } from './machine/state-machine.ts';

/** A command, and what the machine's `parse` has made of it. */
export interface ParsedLine {
  readonly line: string;
  readonly parsed: unknown;
}

/** The value of a request or link: one command, or a group of them. */
export interface ParsedValue {
  readonly text: string;
  readonly isGroup: boolean;
  readonly commands: readonly ParsedLine[];
  /** Whether the machine can apply all the commands. */
  readonly isKnown: boolean;
}

/** Parses a value. Only a value with a `request` can be a group. */
export function parseValue(machine: StateMachine, text: string, request?: RequestId): ParsedValue {
  const group = request === undefined ? null : parseGroup(request, text);
  const commands = (group ?? [text]).map((line) => ({ line, parsed: machine.parse?.(line) }));
  const isKnown = commands.every(({ line, parsed }) => {
    return machine.knows?.(line, parsed) ?? machine.validateCommand(line, parsed) === null;
  });
  return { text, isGroup: group !== null, commands, isKnown };
}

/** The parsed values of the links that are not applied yet. */
export class ParsedValues {
  readonly #parse: (text: string, request?: RequestId) => ParsedValue;
  readonly #values = new WeakMap<Link, ParsedValue>();
  /** The latest result of `parse`. Only one link may get it, because a machine may keep its parts. */
  #latest: { readonly value: ParsedValue; readonly request: RequestId | undefined } | null = null;

  constructor(parse: (text: string, request?: RequestId) => ParsedValue) {
    this.#parse = parse;
  }

  /** Parses a value that has no link yet. */
  parse(text: string, request?: RequestId): ParsedValue {
    this.#latest = { value: this.#parse(text, request), request };
    return this.#latest.value;
  }

  /** Parses a link only if it is a peer's, or if a layer has made or changed it. */
  of(link: UpdateLink | UpdateWithRequestId): ParsedValue {
    const known = this.#values.get(link);
    if (known?.text === link.update) return known;
    const request = 'request' in link ? link.request : undefined;
    const latest = this.#latest;
    this.#latest = null;
    const isLatest = latest?.value.text === link.update && latest.request === request;
    const value = isLatest ? latest.value : this.#parse(link.update, request);
    this.#values.set(link, value);
    return value;
  }

  /** Returns the value for the last time: the link stays in the log, where only its text counts. */
  take(link: UpdateLink | UpdateWithRequestId): ParsedValue {
    const value = this.of(link);
    this.#values.delete(link);
    return value;
  }
}
