/**
 * Records how each trace event of a simulated server came about: the call stack that traced it, and
 * what the protocol's methods had returned earlier in the same turn. The documentation site uses
 * this to show which code caused each line of a story's output.
 *
 * This file patches `Machine`, the class of simulated servers, and `Error`. So it must only be
 * loaded in the instrumented bundle that `bundle.ts` builds, which runs in a thread of its own.
 */

import { Machine } from '../../../simulator/world/machine.ts';
import type { TraceEvent } from '../../../trace/events.ts';
import type { BundleLine, BundleOutline } from './outline.ts';
import { isProtocolFile, RUNNER_DIRECTORY } from './source-files.ts';

/**
 * `bundle.ts` declares this object, and rewrites the protocol's `return` statements to assign their
 * value to it: to `roleResult` in a proposer, acceptor or learner, and otherwise to `result`.
 */
declare const storyProbe: object;

/** The protocol's lines on a call stack, innermost first. */
export type Stack = readonly BundleLine[];

/** An executed `return` statement. */
export interface RecordedReturn {
  /** Returns the call stack. Its innermost line is the `return` statement. */
  readonly stack: () => Stack;
  /**
   * What the statement returned:
   *
   * - `role`: a decision of a proposer, acceptor or learner.
   * - `reason`: a text that says why the server refuses something.
   * - `void`: no value. This is recorded only while the server handles a client's message, because
   *   the server may ignore such a message without a trace event.
   */
  readonly kind: 'role' | 'reason' | 'void';
  /** The text that says why the server refuses, or null if the returned value has no such text. */
  readonly reason: string | null;
}

/** The circumstances of a trace event. */
export interface Origin {
  /** Returns the call stack that traced the event, or the thrown error's stack for `fail`. */
  readonly stack: () => Stack;
  /** The earlier returns of the same turn, oldest first. */
  readonly returns: readonly RecordedReturn[];
  /** All returns of the turn, including the later ones. */
  readonly returnsOfTurn: readonly RecordedReturn[];
}

const ORIGIN = Symbol('origin');
/**
 * Events whose call stack would tell the reader nothing. A stack is expensive, so they get none.
 */
const EVENTS_WITHOUT_CALLER = new Set(['receive', 'reject', 'save', 'lost', 'crash', 'fail']);
const MAX_STACK_DEPTH = 100;
/** Only the latest returns of a turn are kept, so that an endless loop does not fill the memory. */
const MAX_RETURNS = 1_000;
/**
 * An error's stack appears in the story's failure message, where only the innermost frames help.
 */
const MAX_ERROR_FRAMES = 3;
/**
 * Matches two lower-case letters and a space, which occur in a sentence but not in an id or name.
 */
const LOOKS_LIKE_PROSE = /[a-z]{2} /;

/** Maps an error to the bundle lines on its call stack. Set when its `stack` is first read. */
const capturedLines = new WeakMap<object, readonly BundleLine[]>();

/** Returns how an event came about, or null if no simulated server traced it. */
export function originOf(event: TraceEvent): Origin | null {
  return (event as { [ORIGIN]?: Origin })[ORIGIN] ?? null;
}

/**
 * Starts to record. Call it once, before the first simulation. `outline` maps the bundle's lines to
 * the sources.
 */
export function startRecording(outline: BundleOutline): void {
  mapErrorStacks(outline);
  const protocolLines = (lines: readonly BundleLine[]) =>
    lines.filter((line) => isProtocolFile(outline.fileAt(line)));
  // Most stacks are never shown, so they are decoded only on demand.
  const captureStack = () => {
    const marker = new StackMarker();
    return () => protocolLines(linesOf(marker));
  };
  let returns: RecordedReturn[] = [];
  let isClientTurn = false;
  let thrownAt: Stack = [];

  const record = (kind: RecordedReturn['kind'], reason: string | null = null) => {
    if (returns.length === MAX_RETURNS) returns.shift();
    returns.push({ stack: captureStack(), kind, reason });
  };
  const recordResult = (value: unknown) => {
    const reason = reasonIn(value);
    if (reason !== null) record('reason', reason);
    else if (isClientTurn && value === undefined) record('void');
  };
  const recordRoleResult = (value: unknown) => {
    // A decision is a message, null or a boolean. This skips the frequent comparisons of ids.
    if (typeof value === 'object' || typeof value === 'boolean') record('role');
  };
  Object.defineProperties(storyProbe, {
    result: { set: recordResult },
    roleResult: { set: recordRoleResult },
  });

  const { runTurn, trace } = Machine.prototype;
  Machine.prototype.runTurn = function (action, onCompleted) {
    const recordedAction = () => {
      returns = [];
      isClientTurn = false;
      try {
        action();
      } catch (error) {
        // An error that the simulator throws is an injected fault, and not the protocol's decision.
        const lines = error instanceof Error ? linesOf(error) : [];
        thrownAt = isProtocolFile(outline.fileAt(lines[0] ?? -1)) ? protocolLines(lines) : [];
        throw error;
      }
    };
    runTurn.call(this, recordedAction, onCompleted);
  };
  // A slow simulated disk delays the event, so the stack has to be captured here.
  Machine.prototype.trace = function (event) {
    if (event.event === 'receive') isClientTurn = event.from === null; // clients have no name
    const knownStack = event.event === 'fail' ? thrownAt : [];
    const stack = EVENTS_WITHOUT_CALLER.has(event.event) ? () => knownStack : captureStack();
    const origin: Origin = { stack, returns: [...returns], returnsOfTurn: returns };
    trace.call(this, Object.assign({ [ORIGIN]: origin }, event));
  };
}

/** Runs `action` without capturing call stacks, which takes most of the time of a simulation. */
export function withoutStacks<Result>(action: () => Result): Result {
  Error.stackTraceLimit = 0;
  try {
    return action();
  } finally {
    Error.stackTraceLimit = MAX_STACK_DEPTH;
  }
}

/** An error that only captures a stack, and is never thrown or printed. */
class StackMarker extends Error {}

function linesOf(error: Error): readonly BundleLine[] {
  // V8 calls `prepareStackTrace` when `stack` is first read.
  return error.stack === undefined ? [] : (capturedLines.get(error) ?? []);
}

/** Makes the stacks of errors available to `linesOf`, and puts source locations in their text. */
function mapErrorStacks(outline: BundleOutline): void {
  Error.stackTraceLimit = MAX_STACK_DEPTH;
  Error.prepareStackTrace = (error, callSites) => {
    const lines = callSites
      .filter((site) => site.getFileName() === __filename)
      .map((site) => (site.getLineNumber() ?? 0) - 1)
      .filter((line) => !outline.fileAt(line).startsWith(RUNNER_DIRECTORY));
    capturedLines.set(error, lines);
    if (error instanceof StackMarker) return '';
    const frames = lines.slice(0, MAX_ERROR_FRAMES).map((bundleLine) => {
      const { name, file, line } = outline.locate(bundleLine);
      return `    at ${name} (${file}:${line})`;
    });
    return [String(error), ...frames].join('\n');
  };
}

/**
 * Returns `value` or `value.why` if it reads like a sentence, and otherwise null. Such a text is
 * taken to be the reason for a refusal.
 */
function reasonIn(value: unknown): string | null {
  const reason = typeof value === 'object' && value !== null && 'why' in value ? value.why : value;
  return typeof reason === 'string' && LOOKS_LIKE_PROSE.test(reason) ? reason : null;
}
