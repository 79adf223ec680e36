/** Runs long work in time slices, so that the page stays responsive and the user can cancel it. */

const SLICE_MS = 40;

/**
 * Iterates over `work`, and then calls `onDone`: at once, if the work fits into one slice. Between
 * two slices, calls `goesOn` with the latest value, and gives up if that returns false.
 */
export async function runInSlices(
  work: Iterator<number>,
  goesOn: (progress: number) => boolean,
  onDone: () => void = () => {},
): Promise<void> {
  for (;;) {
    const deadlineMs = performance.now() + SLICE_MS;
    let progress = work.next();
    while (progress.done !== true && performance.now() < deadlineMs) progress = work.next();
    if (progress.done === true) return onDone();
    await new Promise((resolve) => setTimeout(resolve));
    if (!goesOn(progress.value)) return;
  }
}
