import type { Readable } from 'node:stream';

/** Returns all text written to this stream. Since Node 26, `read` returns only one chunk. */
export function readBufferedText(stream: Readable): string {
  let text = '';
  for (let chunk = stream.read(); chunk !== null; chunk = stream.read()) text += chunk;
  return text;
}
