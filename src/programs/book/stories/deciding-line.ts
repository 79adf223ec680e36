/**
 * Selects the line of code that decided a line of a story's output.
 *
 * The innermost frame of an event's stack only *reports* a decision. The decision itself is found
 * in one of three places, in this order:
 *
 *   1. In a role that has already returned, such as the guard in `Acceptor.receiveAccept`.
 *   2. In the method that returned the event's reason, such as `MasterLeases.whyNot`.
 *   3. On the stack, in the first method that is not a reporting helper.
 *
 * Methods are recognised by their names, and lines by the variables that they define, so the rules
 * survive edits. The rules are written for part I. In parts II and III, only the `if` that ignores
 * a message or gives a reason is certain, and other decisions get no line.
 */
import type { TraceEvent } from '../../../beyond/trace/events.ts';
import type { BundleLine, Outline } from './outline.ts';
import { originOf, type RecordedReturn, type Stack } from './recorder.ts';
import type { CodeLocation } from './results.ts';
import { isPartOne } from './source-files.ts';

/** Events that the simulated network or machine causes, and no line of the protocol. */
const FAULT_EVENTS = new Set(['lost', 'crash']);

/** Methods that trace, send or execute what their caller has decided. */
const REPORTING_HELPERS = new Set([
  ...['ignore', '#trace', '#traceTimer', 'turnAway', '#removeHead', 'giveUp'],
  ...['sendToPeers', '#reply', '#sendNack', '#sendTo', 'tell', 'requestFrom', '#sendRequest'],
  ...['reply', 'refuseClient', '#replyValue', '#answerRequest'],
  ...['enter', 'jump', 'lead', 'assumeLeadership', 'prepare', '#requestLease'],
]);

/** Where in a role's method the decision is, given the `return` that was executed. */
type LineChoice = 'guard' | 'return' | { readonly definitionOf: string };

interface RoleRule {
  /** The method that decides. The latest call of any of them counts. */
  readonly methods: readonly string[];
  readonly line: LineChoice;
}

/** The role that decides each event. */
const ROLE_OF_EVENT: Readonly<Record<string, RoleRule>> = {
  promise: { methods: ['receivePrepare'], line: 'guard' },
  accept: { methods: ['receiveAccept'], line: 'guard' },
  refuse: { methods: ['receivePrepare', 'receiveAccept'], line: 'guard' },
  refused: { methods: ['receiveNack'], line: 'guard' },
  count: { methods: ['receivePromise', 'receiveAccepted'], line: 'guard' },
  lead: { methods: ['receivePromise'], line: 'guard' },
  chosen: { methods: ['receiveAccepted'], line: 'guard' },
  rest: { methods: ['accept'], line: 'guard' },
};

/** The role that decides the contents of each message. */
const ROLE_OF_MESSAGE: Readonly<Record<string, RoleRule>> = {
  prepare: { methods: ['prepare'], line: { definitionOf: 'proposalId' } },
  promise: { methods: ['receivePrepare'], line: 'return' },
  nack: { methods: ['receivePrepare', 'receiveAccept'], line: 'guard' },
  accept: { methods: ['accept'], line: { definitionOf: 'proposalValue' } },
  accepted: { methods: ['receiveAccept'], line: 'return' },
};

export class DecidingLines {
  readonly #outline: Outline;

  constructor(outline: Outline) {
    this.#outline = outline;
  }

  /** Returns the line that decided an event, then its callers; nothing if it is unknown. */
  ofEvent(event: TraceEvent): CodeLocation[] {
    return this.#locate(this.#decidingStack(event));
  }

  /** Returns the line of the acceptor that gave a server's answer to its own proposal. */
  ofOwnAnswer(event: TraceEvent): CodeLocation[] {
    const rule = ROLE_OF_MESSAGE[event.event === 'accept' ? 'accepted' : 'promise'];
    return this.#locate(this.#roleStack(rule, originOf(event)?.returns ?? []) ?? []);
  }

  /** Returns the line that handled a message whose first visible effect was `effect`. */
  ofHandler(effect: TraceEvent): CodeLocation[] {
    const outline = this.#outline;
    const stack = originOf(effect)?.stack ?? [];
    const isDispatcher = (line: BundleLine) =>
      /^receive(?:FromClient)?$/.test(outline.methodAt(line));
    const index = stack.findLastIndex((line) => !isDispatcher(line));
    const [handler, ...callers] = stack.slice(index);
    if (handler === undefined || callers.length === 0) return [];
    if (!isPartOne(outline.fileAt(handler))) return [];
    return this.#locate([this.#conditionOrSelf(handler), ...callers]);
  }

  #decidingStack(event: TraceEvent): Stack {
    const outline = this.#outline;
    const origin = originOf(event);
    if (origin === null || FAULT_EVENTS.has(event.event)) return [];
    const index = origin.stack.findIndex((line) => !REPORTING_HELPERS.has(outline.methodAt(line)));
    const [reporter, ...callers] = index < 0 ? [] : origin.stack.slice(index);
    if (reporter === undefined) return this.#reasonStack(event, origin.returns) ?? [];

    const isInPartOne = isPartOne(outline.fileAt(reporter));
    const rule = isInPartOne ? roleRuleFor(event, outline.methodAt(reporter)) : undefined;
    const earlier =
      this.#roleStack(rule, origin.returns) ?? this.#reasonStack(event, origin.returns);
    if (earlier !== null) return earlier;
    if (isInPartOne) return [this.#lineInReporter(event, reporter), ...callers];
    const condition = event.event === 'ignore' ? outline.conditionOf(reporter) : null;
    return condition === null ? [] : [condition, ...callers];
  }

  /** Returns the stack of the role's latest decision, or null if it made none in this turn. */
  #roleStack(rule: RoleRule | undefined, returns: readonly RecordedReturn[]): Stack | null {
    if (rule === undefined) return null;
    const outline = this.#outline;
    const decision = returns.findLast(({ isFromRole, stack: [line = -1] }) => {
      const isDelegating = /\b(?:super|this\.acceptor)\.\w+\(/.test(outline.codeAt(line));
      return isFromRole && !isDelegating && rule.methods.includes(outline.methodAt(line));
    });
    const [returnLine, ...callers] = decision?.stack ?? [];
    if (returnLine === undefined) return null;
    if (rule.line === 'return') return [returnLine, ...callers];
    if (rule.line === 'guard') return [this.#causeOfExit(returnLine), ...callers];
    return [this.#definition(rule.line.definitionOf, returnLine) ?? returnLine, ...callers];
  }

  /** Returns the stack that produced the event's reason, or null if no method returned it. */
  #reasonStack(event: TraceEvent, returns: readonly RecordedReturn[]): Stack | null {
    const source = event.event === 'reply' ? event.message : event;
    if (!('why' in source)) return null;
    // Each layer returns the reason again. The first to return it has produced it.
    const [returnLine, ...callers] =
      returns.find(({ reason }) => reason === source.why)?.stack ?? [];
    return returnLine === undefined ? null : [this.#causeOfExit(returnLine), ...callers];
  }

  #lineInReporter(event: TraceEvent, line: BundleLine): BundleLine {
    if (event.event === 'fail') return this.#causeOfExit(line);
    if (event.event === 'backoff') return this.#definition('delayMs', line) ?? line;
    return this.#conditionOrSelf(line);
  }

  /** Returns the line whose condition led to a `return` or `throw`, or that computed its value. */
  #causeOfExit(line: BundleLine): BundleLine {
    const outline = this.#outline;
    const code = outline.codeAt(line);
    if (code.includes(' ? ')) return line;
    const variable = /return storyProbe\.\w+ = (\w+);$/.exec(code)?.[1];
    const definition = variable === undefined ? null : this.#definition(variable, line);
    return outline.conditionOf(line) ?? definition ?? outline.guardAbove(line) ?? line;
  }

  #conditionOrSelf(line: BundleLine): BundleLine {
    return this.#outline.conditionOf(line) ?? line;
  }

  #definition(variable: string, line: BundleLine): BundleLine | null {
    // esbuild appends a number to a variable that would hide another one.
    return this.#outline.findAbove(line, new RegExp(`\\b(?:const|let) ${variable}\\d* =`));
  }

  /** Maps a stack to the sources. A callback and the call that passes it count as one frame. */
  #locate(stack: Stack): CodeLocation[] {
    const isListedAgain = (line: BundleLine, index: number) =>
      index > 0 && stack.slice(index + 1, index + 3).includes(line);
    return stack
      .filter((line, index) => !isListedAgain(line, index))
      .map((line) => this.#outline.locate(line));
  }
}

/** Returns which role decides an event that `method` reports; undefined if a layer decides it. */
function roleRuleFor(event: TraceEvent, method: string): RoleRule | undefined {
  if (event.event === 'send') return ROLE_OF_MESSAGE[event.message.type];
  if (event.event === 'lead' && event.count === 0) return undefined; // a master asks nobody
  const isIgnoredByProposer = event.event === 'ignore' && /^receive(?:Promise|Nack)$/.test(method);
  return isIgnoredByProposer ? { methods: [method], line: 'guard' } : ROLE_OF_EVENT[event.event];
}
