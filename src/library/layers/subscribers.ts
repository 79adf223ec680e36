/**
 * `Subscribers`: tells a program's listeners of a value that changes, such as a node's state. Each
 * listener has a bounded backlog, and is never told of an older value after a newer one.
 */
import type { Listener, NodeStatus } from './api.ts';
import type { ListenerQueue } from './listener-queue.ts';
import { isThenable } from './machine-definition.ts';

/** A status listener that is further behind than this misses changes. */
export const MAX_STATUS_BACKLOG = 32;

/** A function that adds a value to those that wait for a listener, and may drop some. */
export type BacklogPolicy<Value> = (backlog: readonly Value[], value: Value) => Value[];

/** Drops all earlier values. That suits states, because each includes the commands before it. */
export function keepLatest<Value>(_backlog: readonly Value[], value: Value): Value[] {
  return [value];
}

/**
 * Keeps every status, so that a listener hears of a lease that was lost and won back. A full
 * backlog drops the changes that have led back to `status`. It then grows by at most one status
 * per master, and each status still differs from the one before it.
 */
export function keepChanges(backlog: readonly NodeStatus[], status: NodeStatus): NodeStatus[] {
  const previous = backlog.findLastIndex(({ master }) => master === status.master);
  const dropsCycle = backlog.length >= MAX_STATUS_BACKLOG && previous >= 0;
  return [...(dropsCycle ? backlog.slice(0, previous) : backlog), status];
}

interface Subscription<Value> {
  readonly listener: Listener<Value>;
  /** The subscription's entry in the queue. */
  readonly tell: () => void;
  /** The values for the listener's next calls, oldest first. */
  backlog: Value[];
  /** Whether a call is queued, or has not ended. */
  isBusy: boolean;
  hasFailed: boolean;
}

export class Subscribers<Value extends object> {
  readonly #queue: ListenerQueue;
  readonly #policy: BacklogPolicy<Value>;
  readonly #onError: (error: unknown) => void;
  readonly #subscriptions = new Set<Subscription<Value>>();
  #latest: Value | null = null;

  /** `onError` gets the first error of each listener, which stays subscribed. */
  constructor(
    queue: ListenerQueue,
    policy: BacklogPolicy<Value>,
    onError: (error: unknown) => void,
  ) {
    this.#queue = queue;
    this.#policy = policy;
    this.#onError = onError;
  }

  get isEmpty(): boolean {
    return this.#subscriptions.size === 0;
  }

  /** Adds a listener, which is told of the latest value soon. Returns its remover. */
  add(listener: Listener<Value>): () => void {
    const subscription: Subscription<Value> = {
      listener,
      tell: () => this.#tell(subscription),
      backlog: this.#latest === null ? [] : [this.#latest],
      isBusy: false,
      hasFailed: false,
    };
    this.#subscriptions.add(subscription);
    this.#tellSoon(subscription);
    return () => {
      subscription.backlog = [];
      this.#subscriptions.delete(subscription);
      this.#queue.remove(subscription.tell);
    };
  }

  /** Tells the listeners after this turn, unless this object is the latest value already. */
  publish(value: Value): void {
    if (value === this.#latest) return;
    this.#latest = value;
    for (const subscription of this.#subscriptions) {
      subscription.backlog = this.#policy(subscription.backlog, value);
      this.#tellSoon(subscription);
    }
  }

  #tellSoon(subscription: Subscription<Value>): void {
    if (subscription.isBusy || subscription.backlog.length === 0) return;
    subscription.isBusy = true;
    this.#queue.add(subscription.tell);
  }

  #tell(subscription: Subscription<Value>): void {
    const promise = this.#call(subscription);
    const finish = () => {
      subscription.isBusy = false;
      this.#tellSoon(subscription);
    };
    if (promise === null) finish();
    else void promise.then(finish);
  }

  /** Calls a listener. If it is async, returns a promise for its end, which never rejects. */
  #call(subscription: Subscription<Value>): Promise<unknown> | null {
    const { listener, backlog } = subscription;
    const fail = (error: unknown) => {
      if (!subscription.hasFailed) this.#onError(error);
      subscription.hasFailed = true;
    };
    try {
      const returned = listener(backlog.shift() as Value);
      return isThenable(returned) ? Promise.resolve(returned).catch(fail) : null;
    } catch (error) {
      fail(error);
      return null;
    }
  }
}
