/// <reference lib="dom" />
/** Starts Web Workers. They run the page's own script, so the page needs no second file. */

/**
 * Starts a worker and sends it `task`. Calls `hear` with each message from the worker, and `fail`
 * on an error. Returns a function that terminates the worker.
 */
export function startWorker(
  task: unknown,
  hear: (data: unknown) => void,
  fail: (why: string) => void = () => {},
): () => void {
  const program = document.getElementById('unpacked')?.textContent ?? '';
  const address = URL.createObjectURL(new Blob([program], { type: 'text/javascript' }));
  const worker = new Worker(address);
  worker.addEventListener('message', ({ data }) => hear(data));
  worker.addEventListener('error', ({ message }) => fail(message));
  worker.postMessage(task);
  return () => {
    worker.terminate();
    URL.revokeObjectURL(address);
  };
}
