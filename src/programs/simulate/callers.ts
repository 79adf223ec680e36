/** Reads the call stack as V8's objects, which is faster and more exact than parsing its text. */

/** Returns the stack frames that have led to `callee`, nearest first; none unless it is running. */
export function callersOf(callee: (...args: never[]) => unknown): readonly NodeJS.CallSite[] {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const holder: { stack?: unknown } = {};
  Reflect.set(Error, 'prepareStackTrace', (_error: Error, frames: unknown) => frames);
  Reflect.set(Error, 'stackTraceLimit', Number.POSITIVE_INFINITY);
  Error.captureStackTrace(holder, callee);
  const { stack } = holder; // V8 prepares it at the first access
  Reflect.set(Error, 'prepareStackTrace', prepareStackTrace);
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  return Array.isArray(stack) ? stack : [];
}
