/** A second import path for `client/answers.ts`. */
export * from './client/answers.ts';
