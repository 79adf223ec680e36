/**
 * Recognizes built-in objects without `instanceof`. Jest runs a program in a `node:vm` context,
 * which has an `Error` and a `Promise` of its own. Node's modules do not use those classes.
 */
import { isRecord } from './shapes.ts';

/** Whether a value has the fields of an `Error`. */
export function isError(value: unknown): value is Error {
  return isRecord(value) && [value['name'], value['message']].every((it) => typeof it === 'string');
}

/** Whether a value is a native promise. Another object with a method `then` is none. */
export function isPromise(value: unknown): value is Promise<unknown> {
  return Object.prototype.toString.call(value) === '[object Promise]';
}
