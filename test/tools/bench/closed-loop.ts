/** The load that the benchmark puts on a subject that is called through promises. */
import { Failure } from '../../../src/io/cli/failure.ts';
import { MAX_SILENCE_MS, type Measurement } from './client.ts';

/**
 * Makes requests from `clients` concurrent clients, each of which waits for its answer before it
 * sends again, as long as `hasMore` holds for the number sent so far. Rejects if a request fails,
 * or if none is answered for `MAX_SILENCE_MS`.
 */
export function measureClosedLoop(
  clients: number,
  hasMore: (sent: number) => boolean,
  request: () => Promise<unknown>,
): Promise<Measurement> {
  const eachMs: number[] = [];
  const startMs = performance.now();
  let sent = 0;
  return new Promise((resolve, reject) => {
    const silence = setTimeout(() => {
      reject(new Failure(`no answer within ${MAX_SILENCE_MS / 1_000} s`));
    }, MAX_SILENCE_MS);
    const runClient = async () => {
      while (hasMore(sent)) {
        sent += 1;
        const sentAtMs = performance.now();
        await request();
        eachMs.push(performance.now() - sentAtMs);
        silence.refresh();
      }
    };
    Promise.all(Array.from({ length: clients }, runClient))
      .then(() => resolve({ eachMs, allMs: performance.now() - startMs }), reject)
      .finally(() => clearTimeout(silence));
  });
}
