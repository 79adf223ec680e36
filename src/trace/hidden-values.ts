/** Replaces the values in events with their lengths, for the log of a server with a shared key. */
import { isRecord } from '../validation/shapes.ts';

/** How to hide the text in each field that can hold a value. */
export type Hiders = ReadonlyMap<string, (text: string) => string>;

export const VALUE_HIDERS: Hiders = new Map([
  ['update', formatLength],
  ['value', formatLength],
  ['currentValue', formatLength],
  // The description of an invalid message ends with an excerpt.
  ['why', (why) => why.replace(/, got .*/s, '')],
]);

/** Returns a copy of an event, or of its part in the field `name`, without the values. */
export function hideValues<T>(data: T, hiders = VALUE_HIDERS, name = ''): T {
  if (typeof data === 'string') return (hiders.get(name)?.(data) ?? data) as T;
  if (Array.isArray(data)) return data.map((item) => hideValues(item, hiders, name)) as T;
  if (!isRecord(data)) return data;
  const fields = Object.entries(data).map(([key, part]) => [key, hideValues(part, hiders, key)]);
  return Object.fromEntries(fields);
}

export function formatLength(text: string): string {
  const { length } = new TextEncoder().encode(text);
  return `(${length} ${length === 1 ? 'byte' : 'bytes'})`;
}
