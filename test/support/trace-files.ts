/** Helpers that write events to files, for tests of trace readers. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { TraceEvent } from '../../src/trace/events.ts';
import { temporaryDirectory } from './processes.ts';
import { UIDS } from './trace-builder.ts';

/** Formats values as NDJSON: one JSON value per line. */
export function toNdjson(values: readonly unknown[]): string {
  return values.map((value) => `${JSON.stringify(value)}\n`).join('');
}

/** Splits events into the traces of A, B and C. */
export function splitByServer(events: readonly TraceEvent[]): TraceEvent[][] {
  return UIDS.map((uid) => events.filter(({ server }) => server === uid));
}

/** Writes a temporary file for each text or list of values. Returns their paths. */
export function writeFiles(
  t: TestContext,
  ...contents: readonly (string | readonly unknown[])[]
): string[] {
  const directory = temporaryDirectory(t);
  return contents.map((content, index) => {
    const path = join(directory, `${'abc'[index]}.ndjson`);
    writeFileSync(path, typeof content === 'string' ? content : toNdjson(content));
    return path;
  });
}
