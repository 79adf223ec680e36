/** `ReplicatedValue`: the base class of every replica. */
// The declarations of a user's replica class mention `Environment`, so they need a path to it.
export type { Environment, LayerEnvironment } from '../../environment.ts';
export { type Constructor, ReplicatedValue } from '../../replicated-value.ts';
