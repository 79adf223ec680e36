/** Replaces JavaScript's clocks and `Math.random`, so that a check controls a user's code. */

/** The values that the replaced functions return. */
export interface Fakes {
  /** Milliseconds since 1970. `name` is the function that was called. */
  now(name: string): number;
  random(name: string): number;
}

/** Calls the synchronous `action` with the globals replaced, then restores them. */
export function withFakeGlobals<T>(fakes: Fakes, action: () => T): T {
  const restore = installFakeGlobals(fakes);
  try {
    return action();
  } finally {
    restore();
  }
}

/** Replaces `Date`, `performance.now` and `Math.random`. Returns a function that restores them. */
export function installFakeGlobals(fakes: Fakes): () => void {
  const FakeDate = new Proxy(Date, {
    apply: (RealDate) => new RealDate(fakes.now('Date()')).toString(),
    construct: (RealDate, args, target) =>
      Reflect.construct(RealDate, args.length > 0 ? args : [fakes.now('new Date()')], target),
  });
  const restorers = [
    replace(Date, 'now', () => fakes.now('Date.now()')),
    replace(globalThis, 'Date', FakeDate),
    replace(performance, 'now', () => fakes.now('performance.now()')),
    replace(Math, 'random', () => fakes.random('Math.random()')),
  ];
  return () => {
    for (const restore of restorers) restore();
  };
}

/** Replaces a property. Returns the function that restores it. */
function replace(owner: object, key: string, value: unknown): () => void {
  const original = Object.getOwnPropertyDescriptor(owner, key);
  Object.defineProperty(owner, key, { value, configurable: true, writable: true });
  return () => {
    if (original === undefined) Reflect.deleteProperty(owner, key);
    else Object.defineProperty(owner, key, original);
  };
}
