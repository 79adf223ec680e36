/**
 * The types with which the entry points export layers. A layer returns an anonymous class with
 * protected members, which TypeScript cannot write into a declaration file. Each entry point names
 * those members with an interface, so a project that emits declarations can export a replica class.
 */
import type { Constructor } from '../../replicated-value.ts';

/** A layer that extends a class with the members of `Needed`, and adds those of `Added`. */
export type Layer<Needed, Added> = <TBase extends Constructor<Needed>>(
  Base: TBase,
  // biome-ignore lint/suspicious/noExplicitAny: not every project imports `Constructor`
) => (new (...args: any[]) => Added) & TBase;

/** The members of the class that a layer returns. */
export type MembersOf<TLayer extends (Base: never) => Constructor<object>> = InstanceType<
  ReturnType<TLayer>
>;
