/// <reference lib="dom" />
/** Starts Web Workers. They run the page's own script, so the page needs no second file. */

/**
 * Starts a worker and sends it `task`. Calls `onMessage` with each message from the worker, and
 * `onError` on an error. Returns a function that terminates the worker.
 */
export function startWorker(
  task: unknown,
  onMessage: (data: unknown) => void,
  onError: (reason: string) => void = () => {},
): () => void {
  // The page's script is shipped compressed. `boot.ts` has unpacked it into this element.
  const program = document.getElementById('unpacked')?.textContent ?? '';
  const url = URL.createObjectURL(new Blob([program], { type: 'text/javascript' }));
  const worker = new Worker(url);
  worker.addEventListener('message', ({ data }) => onMessage(data));
  worker.addEventListener('error', ({ message }) => onError(message));
  worker.postMessage(task);
  return () => {
    worker.terminate();
    URL.revokeObjectURL(url);
  };
}
