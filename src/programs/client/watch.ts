/**
 * `--watch`: polls the servers' status. On a terminal, it redraws the status in place. Otherwise it
 * prints one line per poll.
 */
import { clearScreenDown, cursorTo, moveCursor } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  formatClusterStatus,
  formatStatusJson,
  formatStatusLine,
  type ServerStatus,
} from './format.ts';

const POLL_INTERVAL_MS = 1_000;
const DEFAULT_COLUMNS = 80;

/** The output stream, which may be a terminal. */
export interface Screen {
  write(text: string): unknown;
  readonly isTTY?: boolean;
  readonly columns?: number;
}

/** Calls `fetchReports` once a second and prints the reports, until `signal` aborts. */
export async function watchStatus(
  fetchReports: () => Promise<readonly ServerStatus[]>,
  screen: Screen & NodeJS.WritableStream,
  isJson: boolean,
  signal: AbortSignal,
): Promise<void> {
  const aborted = whenAborted(signal);
  let isFirst = true;
  while (!signal.aborted) {
    const nextPoll = sleep(POLL_INTERVAL_MS, undefined, { signal }).catch(() => {});
    const reports = await Promise.race([fetchReports(), aborted]);
    if (reports === null) return;
    if (isJson) screen.write(`[${reports.map(formatStatusJson).join(',')}]\n`);
    else if (screen.isTTY !== true) screen.write(`${formatClusterStatus(reports)}\n`);
    else showInPlace(reports, screen, isFirst);
    isFirst = false;
    await nextPoll;
  }
}

function showInPlace(
  reports: readonly ServerStatus[],
  screen: Screen & NodeJS.WritableStream,
  isFirst: boolean,
): void {
  const lines = [
    'Press Ctrl-C to stop',
    ...reports.map((report) => formatStatusLine(report, usableColumns(screen))),
  ];
  if (!isFirst) {
    moveCursor(screen, 0, -lines.length);
    cursorTo(screen, 0);
    clearScreenDown(screen);
  }
  screen.write(`${lines.join('\n')}\n`);
}

/**
 * Returns the usable width. The last column stays empty, because some terminals wrap there. A
 * terminal of unknown width reports 0 columns.
 */
function usableColumns({ columns }: Screen): number {
  return (columns || DEFAULT_COLUMNS) - 1;
}

/** Resolves when the signal aborts. */
export function whenAborted(signal: AbortSignal): Promise<null> {
  return new Promise((resolve) => {
    signal.addEventListener('abort', () => resolve(null), { once: true });
  });
}
