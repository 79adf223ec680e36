/** Compresses text (DEFLATE) and encodes it as base64url, which is safe in URLs and in HTML. */

/**
 * Feeds the stream directly. A `Blob` or `Response` would wait for the event loop, and the reader
 * could leave the page before the URL has their last move.
 */
export async function compressText(text: string): Promise<string> {
  const { readable, writable } = new CompressionStream('deflate-raw');
  const writer = writable.getWriter();
  void writer.write(new TextEncoder().encode(text));
  void writer.close();
  const reader = readable.getReader();
  let binary = '';
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    for (const byte of chunk.value) binary += String.fromCharCode(byte);
  }
  return btoa(binary).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

/**
 * Reverses `compressText`. Throws a `RangeError` if the text has more than `maxCharacters`
 * characters, and another error if the input is corrupt.
 */
export async function decompressText(base64: string, maxCharacters: number): Promise<string> {
  const binary = atob(base64.replaceAll('-', '+').replaceAll('_', '/'));
  const bytes = Uint8Array.from(binary, (character) => character.charCodeAt(0));
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('deflate-raw'));
  const reader = stream.getReader();
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let text = '';
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return text + decoder.decode();
    text += decoder.decode(value, { stream: true });
    if (text.length <= maxCharacters) continue;
    await reader.cancel();
    throw new RangeError(`the decompressed text exceeds the limit of ${maxCharacters} characters`);
  }
}
