/**
 * Finds out whether `apply` mutates its arguments. A frozen object does not always throw at a
 * mutation: outside strict mode, and under `Reflect.set`, it ignores it. The command would then
 * succeed without its effect. So `apply` first runs on proxies, which notice every mutation.
 *
 * A proxy is made only for an object that `apply` reads, so the rest of a state costs no time.
 *
 * The output of that run cannot be kept, because `apply` can tell a proxy from a frozen object, as
 * with `Object.isFrozen` or `util.inspect`. For the same reason, what `apply` sees of a proxy cannot
 * change: it decides the outcomes of stored commands, and of those that earlier releases apply.
 */

/** Applies a command to frozen arguments. Throws a `TypeError` if `apply` mutates one. */
export function applyChecked<Output>(
  apply: (state: unknown, command: unknown) => Output,
  state: unknown,
  command: unknown,
): Output {
  const run: Run = { proxies: new Map(), mutatedPath: null };
  let hasThrown = false;
  try {
    apply(watch(state, run, null, 'state'), watch(command, run, null, 'command'));
  } catch {
    hasThrown = true;
  }
  if (run.mutatedPath !== null) throw mutationError(run.mutatedPath);
  const output = apply(state, command);
  // Some functions, such as `structuredClone` and `Object.freeze`, cannot work on a proxy.
  if (hasThrown) checkOnCopies(apply, state, command);
  return output;
}

/** Throws if `apply` changes mutable copies of its arguments. Copies the whole state. */
function checkOnCopies(
  apply: (state: unknown, command: unknown) => unknown,
  state: unknown,
  command: unknown,
): void {
  const [stateText, commandText] = [JSON.stringify(state), JSON.stringify(command)];
  const [stateCopy, commandCopy] = [JSON.parse(stateText), JSON.parse(commandText)];
  apply(stateCopy, commandCopy);
  if (JSON.stringify(stateCopy) !== stateText) throw mutationError('state');
  if (JSON.stringify(commandCopy) !== commandText) throw mutationError('command');
}

function mutationError(path: string): TypeError {
  return new TypeError(`apply mutates ${path}: it must return a changed copy`);
}

/** One call of `apply` on proxies. */
interface Run {
  /** The proxy of each object that `apply` has read. */
  readonly proxies: Map<object, object>;
  /** The first property that was to be changed. */
  mutatedPath: string | null;
}

type Key = string | symbol;

/** Returns a primitive as it is, and for an object always the same proxy. */
function watch(value: unknown, run: Run, parent: Watcher | null, key: Key): unknown {
  if (typeof value !== 'object' || value === null) return value;
  let proxy = run.proxies.get(value);
  if (proxy === undefined) {
    // The target is empty, because the proxy of a frozen target must return the target's children.
    proxy = new Proxy(Array.isArray(value) ? [] : {}, new Watcher(value, run, parent, key));
    run.proxies.set(value, proxy);
  }
  return proxy;
}

/** The traps of one proxy. They are methods, because a closure for each would double the cost. */
class Watcher implements ProxyHandler<object> {
  readonly #original: object;
  readonly #run: Run;
  /** Where `apply` has found the object. An argument has no parent, and its name as the key. */
  readonly #parent: Watcher | null;
  readonly #key: Key;

  constructor(original: object, run: Run, parent: Watcher | null, key: Key) {
    this.#original = original;
    this.#run = run;
    this.#parent = parent;
    this.#key = key;
  }

  get(_target: object, key: Key): unknown {
    return watch(Reflect.get(this.#original, key), this.#run, this, key);
  }

  has(_target: object, key: Key): boolean {
    return key in this.#original;
  }

  ownKeys(): Key[] {
    return Reflect.ownKeys(this.#original);
  }

  getOwnPropertyDescriptor(target: object, key: Key): PropertyDescriptor | undefined {
    if (!Object.hasOwn(this.#original, key)) return undefined;
    const isOrdinary = !Object.hasOwn(target, key); // all but the length of an array
    const value = this.get(target, key);
    return { value, writable: true, enumerable: isOrdinary, configurable: isOrdinary };
  }

  preventExtensions(): boolean {
    return false;
  }

  set(_target: object, key: Key): never {
    this.#refuse(key);
  }

  defineProperty(_target: object, key: Key): never {
    this.#refuse(key);
  }

  deleteProperty(_target: object, key: Key): never {
    this.#refuse(key);
  }

  #refuse(key: Key): never {
    this.#run.mutatedPath ??= `${this.#path}.${String(key)}`;
    throw new TypeError(`${this.#run.mutatedPath} is frozen`);
  }

  get #path(): string {
    const key = String(this.#key);
    return this.#parent === null ? key : `${this.#parent.#path}.${key}`;
  }
}
