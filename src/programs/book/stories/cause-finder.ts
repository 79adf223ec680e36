/**
 * Finds the source line, usually an `if`, that caused an event in a story. The documentation site
 * shows that line.
 *
 * Each event comes with the call stack at which it was traced, and with the `return` statements
 * that ran before it in the same turn.
 *
 * The innermost frame of that stack only *reports* a decision, by tracing the event. The decision
 * itself is found in one of three places, in this order:
 *
 *   1. In a role (proposer, acceptor or learner) that has already returned.
 *   2. In the method that returned the event's reason (its `why` text), such as
 *      `MasterLeases.reasonToRefuse`.
 *   3. On the stack, in the first method that is not just a reporting helper.
 *
 * Within that method, the cause is the `if` around the statement, or else the guard clause (an
 * `if` with an early exit) above it.
 *
 * The code under inspection is a bundle that records its returns: `bundle.ts` has rewritten each
 * `return x` as `return storyProbe.result = x`.
 *
 * `cause-rules.ts` lists the role methods and the reporting helpers. Its rules cover the *core*
 * files, which implement Multi-Paxos. In the key-value store and in EPaxos, a cause is found only
 * if it is an `if` that ignores a message or returns a reason.
 */
import type { TraceEvent } from '../../../trace/events.ts';
import {
  isDispatcher,
  isReportingHelper,
  linePatternFor,
  ROLE_OF_MESSAGE,
  type RoleRule,
  roleRuleFor,
} from './cause-rules.ts';
import type { BundleLine, BundleOutline } from './outline.ts';
import { originOf, type RecordedReturn, type Stack } from './recorder.ts';
import type { CodeLocation } from './results.ts';
import { isCoreFile } from './source-files.ts';

/** Matches a `return` that gives no reason to refuse, or delegates to the superclass. */
const NO_REASON = /return storyProbe\.result = (?:null;|super\.)/;

/** Captures the name of a variable that is returned. */
const RETURNED_VARIABLE = /return storyProbe\.\w+ = (\w+);$/;
const LOCAL_FUNCTION = /^\s*const \w+ = .*=>/;
const REFUSING_CALL = /\bthis\.(?:ignore|dropAll|dropQueuedLinks|refuseClient)\(/;

/**
 * Each public method returns the causing line and then its callers, or an empty list if the cause
 * is unknown.
 */
export class CauseFinder {
  readonly #outline: BundleOutline;

  constructor(outline: BundleOutline) {
    this.#outline = outline;
  }

  /** Finds the line that caused an event. */
  findForEvent(event: TraceEvent): CodeLocation[] {
    return this.#locate(this.#causeStack(event));
  }

  /** Finds the line at which a server's own acceptor gave the answer that `event` reports. */
  findForReplyToSelf(event: TraceEvent): CodeLocation[] {
    const rule = ROLE_OF_MESSAGE[event.event === 'accept' ? 'accepted' : 'promise'];
    return this.#locate(this.#roleStack(rule, originOf(event)?.returns ?? []) ?? []);
  }

  /** Finds the line that handled a message whose first traced effect was `effect`. */
  findHandler(effect: TraceEvent): CodeLocation[] {
    return this.#locate(this.#handlerStack(originOf(effect)?.stack() ?? []));
  }

  /**
   * Finds the line at which the handler of a client's message returned, for a handler that has
   * traced no event.
   */
  findHandlerWithoutEvents(arrival: TraceEvent): CodeLocation[] {
    const returns = originOf(arrival)?.returnsOfTurn ?? [];
    const stacks = returns
      .filter(({ kind }) => kind === 'void')
      .map(({ stack }) => this.#handlerStack(stack()));
    return this.#locate(stacks.findLast((stack) => stack.length > 0) ?? []);
  }

  /**
   * Cuts a stack at the handler that `receive` called. Returns an empty stack unless that handler
   * is in a core file.
   */
  #handlerStack(stack: Stack): Stack {
    const outline = this.#outline;
    const index = stack.findLastIndex((line) => !isDispatcher(outline.methodAt(line)));
    const handler = stack[index];
    const isDispatched = handler !== undefined && index < stack.length - 1;
    return isDispatched && isCoreFile(outline.fileAt(handler)) ? stack.slice(index) : [];
  }

  /**
   * Returns the causing line and its callers, searching the three places listed at the top of this
   * file.
   */
  #causeStack(event: TraceEvent): Stack {
    const outline = this.#outline;
    const origin = originOf(event);
    if (origin === null) return [];
    const stack = origin.stack();
    if (event.event === 'fail') return this.#failureStack(stack);
    const helperCount = this.#countHelpers(stack);
    // `callSite` is the innermost line that does more than report the event.
    const [callSite, ...callers] = stack.slice(helperCount);
    if (callSite === undefined) return this.#reasonStack(event, origin.returns) ?? [];

    const isInCore = (line: BundleLine) => isCoreFile(outline.fileAt(line));
    const rule = isInCore(callSite) ? roleRuleFor(event, outline.methodAt(callSite)) : undefined;
    const stackOfReturn =
      this.#roleStack(rule, origin.returns) ?? this.#reasonStack(event, origin.returns);
    if (stackOfReturn !== null) return stackOfReturn;
    // A layer outside the core that overrides a helper may have changed what the helper reports.
    if (stack.slice(0, helperCount + 1).every(isInCore)) {
      return [this.#matchingLineOrCause(linePatternFor(event), callSite), ...callers];
    }
    const condition = event.event === 'ignore' ? outline.conditionOf(callSite) : null;
    return condition === null ? [] : [condition, ...callers];
  }

  /**
   * For an explicit `throw`, selects the condition that guards it. For any other error, such as a
   * `TypeError`, selects the line where it occurred.
   */
  #failureStack([line, ...callers]: Stack): Stack {
    if (line === undefined) return [];
    const isThrow = /\bthrow /.test(this.#outline.codeAt(line));
    return [isThrow ? this.#causeOf(line) : line, ...callers];
  }

  /** Counts the innermost frames that only report. The outermost frame is never one of them. */
  #countHelpers(stack: Stack): number {
    const outline = this.#outline;
    return stack.findIndex((line, index) => {
      const code = outline.codeAt(line);
      const isLocalFunction = LOCAL_FUNCTION.test(code);
      const isHelper = isLocalFunction || isReportingHelper(outline.locate(line).name);
      // A helper that refuses under a condition of its own has made a decision.
      const isRefusing = REFUSING_CALL.test(code) && outline.conditionOf(line) !== null;
      return !isHelper || isRefusing || index === stack.length - 1;
    });
  }

  /** Returns the stack of the role's latest decision, or null if it made none in this turn. */
  #roleStack(rule: RoleRule | undefined, returns: readonly RecordedReturn[]): Stack | null {
    if (rule === undefined) return null;
    const decision = returns.findLast(({ kind, stack }) => {
      return kind === 'role' && rule.methods.includes(this.#outline.locate(stack()[0] ?? 0).name);
    });
    const [returnLine, ...callers] = decision?.stack() ?? [];
    if (returnLine === undefined) return null;
    return [this.#matchingLineOrCause(rule.linePattern, returnLine), ...callers];
  }

  /** Returns the stack that produced the event's reason, or null if no method returned it. */
  #reasonStack(event: TraceEvent, returns: readonly RecordedReturn[]): Stack | null {
    const source = event.event === 'reply' ? event.message : event;
    if (!('why' in source)) return null;
    // Overriding methods pass the reason on. The method that returned it first has produced it.
    const first = returns.find((one) => {
      if (one.reason !== source.why) return false;
      if (isReportingHelper(this.#outline.locate(one.stack()[0] ?? 0).name)) return false;
      // The simulator decodes each message that is sent, and so sees the reason of a refusal again.
      const isDecoded = one.stack().some((at) => this.#outline.fileAt(at) === 'src/datagrams.ts');
      return event.event === 'reject' || !isDecoded;
    });
    const [returnLine, ...callers] = first?.stack() ?? [];
    return returnLine === undefined ? null : [this.#causeOf(returnLine, NO_REASON), ...callers];
  }

  /** Returns the nearest line at or above `line` that matches, or else the cause of `line`. */
  #matchingLineOrCause(linePattern: RegExp | undefined, line: BundleLine): BundleLine {
    const found = linePattern === undefined ? null : this.#outline.findAbove(line, linePattern);
    return found ?? this.#causeOf(line);
  }

  /**
   * Returns the line whose condition led to a statement, or that computed the value it returns.
   * If `exitPattern` is given, a guard clause counts only if its early exit matches that pattern.
   */
  #causeOf(line: BundleLine, exitPattern?: RegExp): BundleLine {
    const outline = this.#outline;
    const code = outline.codeAt(line);
    // A line with a conditional expression is itself the cause. So is a line with a callback, which
    // runs long after the conditions around it.
    if (code.includes(' ? ') || code.includes('=>')) return line;
    const variable = RETURNED_VARIABLE.exec(code)?.[1];
    const definition =
      variable === undefined ? null : outline.findAbove(line, new RegExp(`const ${variable} =`));
    return outline.conditionOf(line) ?? definition ?? outline.guardAbove(line, exitPattern) ?? line;
  }

  /**
   * Maps a stack of bundle lines to source locations. A callback and the call that passes it count
   * as one frame.
   */
  #locate(stack: Stack): CodeLocation[] {
    // A line that passes a callback appears twice, with the function that calls the callback in
    // between.
    const isCallback = (line: BundleLine, index: number) => index > 0 && stack[index + 2] === line;
    return stack
      .filter((line, index) => !isCallback(line, index))
      .map((line) => this.#outline.locate(line));
  }
}
