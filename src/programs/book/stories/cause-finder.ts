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
 * Within that method it is the `if` around the statement, or else the guard that let it run.
 *
 * `cause-rules.ts` names the methods. The rules are written for part I. In parts II and III only
 * the `if` that ignores a message or gives a reason is certain, and other decisions get no line.
 */
import type { TraceEvent } from '../../../beyond/trace/events.ts';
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

/** Matches a `return` that gives no reason to refuse, or leaves that to the layer below. */
const NO_REASON = /return storyProbe\.result = (?:null;|super\.)/;

/** Each method returns the deciding line and then its callers, or nothing if it is unknown. */
export class CauseFinder {
  readonly #outline: BundleOutline;

  constructor(outline: BundleOutline) {
    this.#outline = outline;
  }

  /** Finds the line that decided an event. */
  findForEvent(event: TraceEvent): CodeLocation[] {
    return this.#locate(this.#decidingStack(event));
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

  /** Finds the last known line of the handler of a client's message, which has traced nothing. */
  findHandlerWithoutEvents(arrival: TraceEvent): CodeLocation[] {
    const returns = originOf(arrival)?.returnsOfTurn ?? [];
    const stacks = returns
      .filter(({ kind }) => kind === 'void')
      .map(({ stack }) => this.#handlerStack(stack()));
    return this.#locate(stacks.findLast((stack) => stack.length > 0) ?? []);
  }

  /** Cuts a stack at the method that the dispatchers called. Empty unless that is in part I. */
  #handlerStack(stack: Stack): Stack {
    const outline = this.#outline;
    const index = stack.findLastIndex((line) => !isDispatcher(outline.methodAt(line)));
    const handler = stack[index];
    const isDispatched = handler !== undefined && index < stack.length - 1;
    return isDispatched && isCoreFile(outline.fileAt(handler)) ? stack.slice(index) : [];
  }

  #decidingStack(event: TraceEvent): Stack {
    const outline = this.#outline;
    const origin = originOf(event);
    if (origin === null) return [];
    const stack = origin.stack();
    if (event.event === 'fail') return this.#failureStack(stack);
    const helperCount = this.#countHelpers(stack);
    const [reporter, ...callers] = stack.slice(helperCount);
    if (reporter === undefined) return this.#reasonStack(event, origin.returns) ?? [];

    const isInPartOne = (line: BundleLine) => isCoreFile(outline.fileAt(line));
    const rule = isInPartOne(reporter) ? roleRuleFor(event, outline.methodAt(reporter)) : undefined;
    const returned =
      this.#roleStack(rule, origin.returns) ?? this.#reasonStack(event, origin.returns);
    if (returned !== null) return returned;
    // A layer of part II that overrides a helper may have changed what the helper reports.
    if (stack.slice(0, helperCount + 1).every(isInPartOne)) {
      return [this.#keyLineOrCause(linePatternFor(event), reporter), ...callers];
    }
    const condition = event.event === 'ignore' ? outline.conditionOf(reporter) : null;
    return condition === null ? [] : [condition, ...callers];
  }

  /** A `throw` has a cause. An error such as a `TypeError` stays at the line where it occurred. */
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
      const isLocalFunction = /^\s*const \w+ = .*=>/.test(code);
      const isHelper = isLocalFunction || isReportingHelper(outline.methodAt(line));
      // A helper that refuses under a condition of its own has made a decision.
      const isRefusing =
        /\bthis\.(?:ignore|giveUp|refuseClient)\(/.test(code) && outline.conditionOf(line) !== null;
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
    return [this.#keyLineOrCause(rule.linePattern, returnLine), ...callers];
  }

  /** Returns the stack that produced the event's reason, or null if no method returned it. */
  #reasonStack(event: TraceEvent, returns: readonly RecordedReturn[]): Stack | null {
    const source = event.event === 'reply' ? event.message : event;
    if (!('why' in source)) return null;
    // Each layer returns the reason again. The first to return it has produced it.
    const first = returns.find(({ reason }) => reason === source.why);
    const [returnLine, ...callers] = first?.stack() ?? [];
    return returnLine === undefined ? null : [this.#causeOf(returnLine, NO_REASON), ...callers];
  }

  #keyLineOrCause(keyLine: RegExp | undefined, line: BundleLine): BundleLine {
    const found = keyLine === undefined ? null : this.#outline.findAbove(line, keyLine);
    return found ?? this.#causeOf(line);
  }

  /**
   * Returns the line whose condition led to a statement, or that computed the value it returns.
   * With `exit`, a guard above the statement counts only if it leaves by a matching statement.
   */
  #causeOf(line: BundleLine, exit?: RegExp): BundleLine {
    const outline = this.#outline;
    const code = outline.codeAt(line);
    // A `?` is a decision of its own, and a callback runs long after the conditions around it.
    if (code.includes(' ? ') || code.includes('=>')) return line;
    const variable = /return storyProbe\.\w+ = (\w+);$/.exec(code)?.[1];
    const definition =
      variable === undefined ? null : outline.findAbove(line, new RegExp(`const ${variable} =`));
    return outline.conditionOf(line) ?? definition ?? outline.guardAbove(line, exit) ?? line;
  }

  /** Maps a stack to the sources. A callback and the call that passes it count as one frame. */
  #locate(stack: Stack): CodeLocation[] {
    const isCallback = (line: BundleLine, index: number) => index > 0 && stack[index + 2] === line;
    return stack
      .filter((line, index) => !isCallback(line, index))
      .map((line) => this.#outline.locate(line));
  }
}
