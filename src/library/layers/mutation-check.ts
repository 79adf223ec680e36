/**
 * Finds out whether `apply` mutates its arguments. In strict mode, a frozen object throws at a
 * mutation. Outside it, the object ignores the mutation, and the command would succeed without its
 * effect. So such an `apply` first runs on proxies, which notice a mutation in any mode.
 *
 * A proxy is made only for an object that `apply` reads, so the rest of a state costs no time.
 */

type Apply = (state: unknown, command: unknown) => void;

/** Calls `apply` with stand-ins for frozen arguments. Throws a `TypeError` if it mutates one. */
export function checkForMutation(apply: Apply, state: unknown, command: unknown): void {
  const watcher = new Watcher();
  let path: string | null = null;
  try {
    apply(watcher.watch(state, 'state'), watcher.watch(command, 'command'));
  } catch {
    // Some functions, such as `structuredClone`, cannot work on a proxy.
    if (watcher.mutatedPath === null) path = findMutationOfCopies(apply, state, command);
  }
  path ??= watcher.mutatedPath;
  if (path !== null) throw new TypeError(`apply mutates ${path}: it must return a changed copy`);
}

/** Returns the name of the argument that `apply` has changed, or null. Copies the whole state. */
function findMutationOfCopies(apply: Apply, state: unknown, command: unknown): string | null {
  const [stateText, commandText] = [JSON.stringify(state), JSON.stringify(command)];
  const [stateCopy, commandCopy] = [JSON.parse(stateText), JSON.parse(commandText)];
  apply(stateCopy, commandCopy);
  if (JSON.stringify(stateCopy) !== stateText) return 'state';
  return JSON.stringify(commandCopy) === commandText ? null : 'command';
}

class Watcher {
  /** The first property that was to be changed. */
  mutatedPath: string | null = null;
  readonly #proxies = new Map<object, object>();

  /** Returns a primitive as it is, and for an object always the same proxy. */
  watch(value: unknown, path: string): unknown {
    if (typeof value !== 'object' || value === null) return value;
    const proxy = this.#proxies.get(value) ?? this.#createProxy(value, path);
    this.#proxies.set(value, proxy);
    return proxy;
  }

  #createProxy(original: object, path: string): object {
    const get = (_: object, key: string | symbol) => {
      const child: unknown = Reflect.get(original, key);
      return typeof child === 'object' ? this.watch(child, `${path}.${String(key)}`) : child;
    };
    const refuse = (_: object, key: string | symbol): never => {
      this.mutatedPath ??= `${path}.${String(key)}`;
      throw new TypeError(`${this.mutatedPath} is frozen`);
    };
    // The target is empty, because the proxy of a frozen target must return the target's children.
    return new Proxy(Array.isArray(original) ? [] : {}, {
      get,
      has: (_, key) => key in original,
      ownKeys: () => Reflect.ownKeys(original),
      getOwnPropertyDescriptor: (target, key) => {
        if (!Object.hasOwn(original, key)) return undefined;
        const isOrdinary = !Object.hasOwn(target, key); // all but the length of an array
        const value = get(target, key);
        return { value, writable: true, enumerable: isOrdinary, configurable: isOrdinary };
      },
      set: refuse,
      defineProperty: refuse,
      deleteProperty: refuse,
      preventExtensions: () => false,
    });
  }
}
