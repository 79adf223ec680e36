export * from '../update-queue.ts';
export * from './legacy/entry-points/update-queue.ts';
export { UpdateQueue } from './legacy/entry-points/update-queue.ts';
