/**
 * The package's `Constructor`, which lets a layer wrap a class whose type lacks `OldHooks`.
 *
 * The exported types `ReplicatedValue` and `UpdateQueue` include `OldHooks`, because old layers use
 * those names. The ready-made stacks have the names only at run time. Their types must stay without
 * them, because a subclass may have a member of its own such as `names`.
 */
import type { Constructor as ExactConstructor } from '../../replicated-value.ts';
import type { OldHooks } from './old-hooks.ts';

/**
 * A class whose instances have the type `T`. The class need not declare the deprecated hook names.
 *
 * TypeScript checks an argument against each half separately, so `T` without `OldHooks` is enough.
 * A layer extends the intersection of both instance types, in which the markers leave only `T`.
 */
export type Constructor<T> = ExactConstructor<T | WithoutOldHooks<T, FirstMarker>> &
  ExactConstructor<T | WithoutOldHooks<T, SecondMarker>>;

/** `T` with `Marker` in place of `OldHooks`; `never` if `T` does not include `OldHooks`. */
type WithoutOldHooks<T, Marker> = [T] extends [infer Rest & OldHooks] ? Rest & Marker : never;

/**
 * A type that every ready-made stack satisfies. Its intersection with `OldHooks` or `SecondMarker`
 * is `never`, because they too declare a member with the name of its private one.
 */
export declare class FirstMarker {
  private leapsTooFar?: never;
}

/** The counterpart of `FirstMarker`. */
export declare class SecondMarker {
  private leapsTooFar?: never;
}
