/**
 * The *outline* of a journal is its state without the data. That is enough for a peer that is down
 * to vouch by its files, and a full store has no room in its heap for a second whole state.
 */

import * as fs from 'node:fs';
import { applyJournalEntry } from '../../store/journal/journal.ts';
import { readJournalEntries } from '../../store/journal/journal-lines.ts';
import { chunkReader } from './file-chunks.ts';
import { withOpenFile } from './state-directory.ts';

const OUTLINE_FIELDS = [
  'members',
  'instanceNumber',
  'votesFrom',
  'saves',
  'storageIds',
  'membership',
];

/** Reads the outline of a journal; null if the file is missing. Throws if it is damaged. */
export function readJournalOutline(path: string): object | null {
  return withOpenFile(path, fs, /* followSymlinks */ false, (file) => {
    let outline: object | null = null;
    for (const line of readJournalEntries(chunkReader(file, fs))) {
      const change = { set: pickOutline(line.change.set), in: pickOutline(line.change.in) };
      outline = applyJournalEntry(outline, {
        ...line,
        state: pickOutline(line.state ?? {}),
        change,
      });
    }
    return outline;
  });
}

function pickOutline<Value>(fields: object | Record<string, Value> = {}): Record<string, Value> {
  return Object.fromEntries(Object.entries(fields).filter(([key]) => OUTLINE_FIELDS.includes(key)));
}
