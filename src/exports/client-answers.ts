export * from '../client/answers.ts';
export * from './legacy/entry-points/client-answers.ts';
