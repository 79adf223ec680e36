import type { Readable } from 'node:stream';

/** Returns all text written to this stream. Since Node 26, `read` returns only one chunk. */
export function writtenTo(stream: Readable): string {
  let text = '';
  for (let piece = stream.read(); piece !== null; piece = stream.read()) text += piece;
  return text;
}
