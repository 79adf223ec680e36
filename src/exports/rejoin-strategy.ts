export * from '../trouble/rejoin-strategy.ts';
export * from './legacy/entry-points/rejoin-strategy.ts';
