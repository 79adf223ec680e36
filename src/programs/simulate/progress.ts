/** Reports of progress: one line that changes on a terminal, and a line now and then elsewhere. */
import { performance } from 'node:perf_hooks';
import { withFirstSlip } from './layer-warnings.ts';

const CLEAR_LINE = '\r\u001b[K';
const PROGRESS_INTERVAL_MS = 1_000;
/** The longer interval between progress reports if the output cannot overwrite a line. */
const PROGRESS_LINE_INTERVAL_MS = 10_000;

export class Progress {
  #shownAtMs = performance.now();

  /** Shows `text`, unless the last report is too recent. */
  show(text: string, terminalIntervalMs = PROGRESS_INTERVAL_MS): void {
    const { isTTY } = process.stdout;
    const intervalMs = isTTY ? terminalIntervalMs : PROGRESS_LINE_INTERVAL_MS;
    if (performance.now() - this.#shownAtMs < intervalMs) return;
    this.#shownAtMs = performance.now();
    process.stdout.write(isTTY ? CLEAR_LINE + withFirstSlip(text, process.stdout) : `  ${text}\n`);
  }

  end(): void {
    if (process.stdout.isTTY) process.stdout.write(CLEAR_LINE);
  }
}
