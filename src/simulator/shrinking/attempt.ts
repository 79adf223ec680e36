/** A story that a search plays, command by command, to see what it ends in. */

import type { Violation } from '../../trace/checker/invariants/checker.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { formatValue } from '../../trace/event-text.ts';
import { ordinal } from '../stories/grammar.ts';
import { StoryInterpreter } from '../stories/story.ts';
import type { Datagram } from '../world/network.ts';

/**
 * The work that a search may still do, counted in events and commands. It is no time limit, so that
 * every machine gives the same verdict.
 */
export interface Budget {
  left: number;
}

/**
 * Matches a *step* that delivers one datagram, such as `deliver A->B accept of "x" 0`. It names the
 * datagram by its value, and by the number of newer ones like it. Unlike an ordinal such as `2nd`,
 * that keeps its meaning if earlier steps are removed. All other steps are plain commands.
 */
const DELIVERY_STEP = /^deliver (.* of .*) (\d+)$/;
const DELIVERY_COMMAND = /^deliver (\w+->\w+ \w+)(?: (\d+)[a-z]{2})?$/;

export class Attempt {
  readonly story = new StoryInterpreter();
  /** The commands so far, without those that found nothing to act on. */
  readonly commands: string[] = [];
  /** The same commands, as steps. */
  readonly steps: string[] = [];
  readonly #budget: Budget;

  constructor(budget: Budget) {
    this.#budget = budget;
    this.story.isSilent = true;
  }

  /** Executes a command or a step. Throws if it is invalid. */
  execute(text: string): void {
    const [, name, newerCount] = DELIVERY_STEP.exec(text) ?? [];
    const [, route, number = 1] = DELIVERY_COMMAND.exec(text) ?? [];
    if (name === undefined && route === undefined) return this.#run(text, text);
    const datagram =
      name === undefined
        ? this.#inFlight(routeOf, route).at(Number(number) - 1)
        : this.#inFlight(nameOf, name).at(-1 - Number(newerCount));
    if (datagram !== undefined) this.deliver(datagram);
  }

  /** Delivers one datagram that is in flight. */
  deliver(datagram: Datagram): void {
    const name = nameOf(datagram);
    const newerCount = this.#inFlight(nameOf, name).reverse().indexOf(datagram);
    this.#run(`deliver ${this.selectorOf(datagram)}`, `deliver ${name} ${newerCount}`);
  }

  /** Returns the words with which a command selects just this datagram. */
  selectorOf(datagram: Datagram): string {
    const route = routeOf(datagram);
    const similar = this.#inFlight(routeOf, route);
    return similar.length === 1 ? route : `${route} ${ordinal(similar.indexOf(datagram) + 1)}`;
  }

  #inFlight(describe: (datagram: Datagram) => string, text?: string): Datagram[] {
    const datagrams = this.story.world?.inFlight ?? [];
    // Most are ruled out by their type, which is quicker than to describe them.
    return datagrams.filter((one) => text?.includes(one.message.type) && describe(one) === text);
  }

  #run(command: string, step: string): void {
    const { story } = this;
    const eventsBefore = story.events.length;
    const lines = story.execute(command);
    this.#budget.left -= 1 + story.events.length - eventsBefore;
    if (lines.some(({ hasNoTarget, isServerDown }) => hasNoTarget && !isServerDown)) return;
    this.commands.push(command);
    this.steps.push(step);
  }

  /** The story's harm, unless the correct code could do it too. */
  get harm(): Violation | null {
    const { harm, hasCurrentReads } = this.story;
    return harm?.invariant === INVARIANT.correctReplies && !hasCurrentReads ? null : harm;
  }
}

/** Counts the commands that create the cluster, and start its servers for the first time. */
export function setupLength(commands: readonly string[]): number {
  const end = commands.findIndex(
    (command) => !/^(?:cluster|break|save|switch|start) /.test(command),
  );
  return end < 0 ? commands.length : end;
}

function routeOf({ from, to, message }: Datagram): string {
  return `${from}->${to} ${message.type}`;
}

function nameOf(datagram: Datagram): string {
  const { message } = datagram;
  const value =
    'proposalValue' in message ? formatValue(message.proposalValue, JSON.stringify) : '';
  return `${routeOf(datagram)} of ${value}`;
}
