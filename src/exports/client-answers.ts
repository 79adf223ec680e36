export * from '../client/answers.ts';
export {
  /** @deprecated Use `REQUEST_EXPIRY_MS`. */
  REQUEST_EXPIRY_MS as WANTED_FOR_MS,
} from '../client/answers.ts';
