/** Reads a file in chunks. `readFileSync` refuses files above 2 GiB. */
import type { FileSystem } from './state-directory.ts';

const CHUNK_BYTES = 256 * 1_024;

/**
 * Returns a function that reads one chunk of an open file at an offset, into a new buffer. The
 * chunk is empty at the end of the file.
 */
export function chunkReader(
  file: number,
  fs: Pick<FileSystem, 'readSync' | 'readFileSync'>,
): (offset: number) => Uint8Array {
  const { readSync } = fs;
  if (readSync === undefined) {
    const bytes = fs.readFileSync(file);
    return (offset) => bytes.subarray(offset);
  }
  return (offset) => {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    return chunk.subarray(0, readSync(file, chunk, 0, chunk.length, offset));
  };
}
