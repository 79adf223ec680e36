/** Replaces JavaScript's clocks and `Math.random`, so that a check controls a user's code. */

/** The values that the replaced functions return. */
export interface Fakes {
  /** Milliseconds since 1970. `name` is the function that was called. */
  now(name: string): number;
  random(name: string): number;
}

/** Calls the synchronous `action` with the globals replaced, then restores them. */
export function withFakeGlobals<T>(fakes: Fakes, action: () => T): T {
  return withReplacements(replacementsFor(fakes), action);
}

/** Replaces the clocks and `Math.random`. Returns a function that restores them. */
export function installFakeGlobals(fakes: Fakes): () => void {
  return install(replacementsFor(fakes));
}

/** A property, and the value that it is to have for a while. */
export type Replacement = readonly [owner: object, key: string, value: unknown];

/** Calls the synchronous `action` with some properties replaced, then restores them. */
export function withReplacements<T>(replacements: readonly Replacement[], action: () => T): T {
  const restore = install(replacements);
  try {
    return action();
  } finally {
    restore();
  }
}

function replacementsFor(fakes: Fakes): Replacement[] {
  const FakeDate = new Proxy(Date, {
    apply: (RealDate) => new RealDate(fakes.now('Date()')).toString(),
    construct: (RealDate, args, target) =>
      Reflect.construct(RealDate, args.length > 0 ? args : [fakes.now('new Date()')], target),
  });
  return [
    [Date, 'now', () => fakes.now('Date.now()')],
    [globalThis, 'Date', FakeDate],
    [Date.prototype, 'constructor', FakeDate],
    // biome-ignore lint/style/noRestrictedGlobals: this replaces the clock, and does not read it
    [performance, 'now', () => fakes.now('performance.now()')],
    [Math, 'random', () => fakes.random('Math.random()')],
  ];
}

/** Returns the function that restores the properties. */
function install(replacements: readonly Replacement[]): () => void {
  const restorers = replacements.map(replace);
  return () => {
    for (const restore of restorers) restore();
  };
}

/** Replaces a property, unless the program has frozen it. Returns the function that restores it. */
function replace([owner, key, value]: Replacement): () => void {
  const original = Object.getOwnPropertyDescriptor(owner, key);
  Reflect.defineProperty(owner, key, { value, configurable: true, writable: true });
  return () => {
    if (original === undefined) Reflect.deleteProperty(owner, key);
    else Reflect.defineProperty(owner, key, original);
  };
}
