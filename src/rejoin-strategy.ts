/** A second import path for `trouble/rejoin-strategy.ts`. */
export * from './trouble/rejoin-strategy.ts';
