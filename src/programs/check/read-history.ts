/**
 * Reads a history: the requests and answers that clients recorded, one operation per line. All
 * operations are either on a *register* (a single replicated value) or on a key-value store.
 */

import { Failure } from '../../io/cli/failure.ts';
import { HEAP_ADVICE, hasHeapRoom } from '../../io/heap-room.ts';
import { refuseOtherKind } from '../../io/trace-files/file-kind.ts';
import { type JsonLinesFormat, JsonLinesReader } from '../../io/trace-files/json-lines.ts';
import type { History } from '../../trace/checker/history.ts';
import { type Operation, validateRegisterOperation } from '../../trace/checker/register-history.ts';
import { type StoreOperation, validateStoreOperation } from '../../trace/checker/store-history.ts';
import { NEWER_TRACE_MESSAGE } from '../../trace/format.ts';
import { isRecord } from '../../validation/shapes.ts';

/** The format version. A later format must put its version number on each line. */
const VERSION = 1;
/**
 * The text that the reader skips, so that a file may have comments or be a JSON array: a line with
 * only a `//` comment or a bracket, and a comma at the end of a line.
 */
const IGNORED_TEXT = /^(?:\/\/.*|[[\]])\s*$|,\s*$/;
/** The number of fields that every operation has. */
const FIELD_COUNT = 6;
const HISTORY_FORMAT: JsonLinesFormat = {
  name: 'the history',
  writer: 'client',
  begins: null, // a client never restarts, so only the last line can be torn
  passedOver: IGNORED_TEXT,
  // A line that lacks only its last quote or brace holds an operation, which the verdict needs.
  isTypo: (text) => text.split(/"\s*:/).length > FIELD_COUNT,
};
/** About how much memory it takes to check an operation, besides the operation itself. */
const CHECKING_BYTES = { read: 150, write: 300, store: 600 };

export interface RecordedHistory extends History {
  /** Notes about the lines that were skipped. */
  readonly remarks: readonly string[];
}

/**
 * Reads the files of one history. Throws a `Failure` with the file and line if one is invalid, or
 * if the heap has no room to check the history.
 */
export function readHistory(paths: readonly string[]): RecordedHistory {
  const operations: Operation[] = [];
  const ofStore: StoreOperation[] = [];
  const remarks: string[] = [];
  let checkingBytes = 0;
  for (const path of paths) {
    refuseOtherKind(path, 'history');
    const file = new JsonLinesReader(HISTORY_FORMAT, path);
    for (const { value, number } of file.all()) {
      const location = `${path}:${number}`;
      if (isOfNewerVersion(value)) throw new Failure(`${location} ${NEWER_TRACE_MESSAGE}`);
      // Only an operation on a key-value store has the field `line`: the text of its command.
      const isStoreOperation = isRecord(value) && 'line' in value;
      const problem = isStoreOperation
        ? validateStoreOperation(value)
        : validateRegisterOperation(value);
      if (problem !== null)
        throw new Failure(`${location} is not an operation of a history: ${problem}`);
      if (isStoreOperation) ofStore.push(value as unknown as StoreOperation);
      else operations.push(value as Operation);
      const { op, outcome } = value as Operation;
      if (isStoreOperation) checkingBytes += CHECKING_BYTES.store;
      else if (outcome !== 'refused') checkingBytes += CHECKING_BYTES[op];
      // A quoted value is copied when its line is parsed.
      const line = ofStore.at(-1)?.line ?? '';
      if (line.includes('"')) checkingBytes += line.length;
      if (!hasHeapRoom(checkingBytes)) {
        throw new Failure(`${location}: the history is too long to check; ${HEAP_ADVICE}`);
      }
      const isMixed = operations.length > 0 && ofStore.length > 0;
      if (isMixed) {
        const [kind, earlierKind] = isStoreOperation
          ? ['a key-value store', 'a single value']
          : ['a single value', 'a key-value store'];
        throw new Failure(
          `${location} is an operation on ${kind}, but earlier ones are on ${earlierKind}: ` +
            'check the two histories separately',
        );
      }
    }
    remarks.push(...file.remarks);
  }
  return { operations, ofStore, remarks };
}

function isOfNewerVersion(line: unknown): boolean {
  // The version in a line with an `event` is that of a trace.
  if (!isRecord(line) || 'event' in line) return false;
  return typeof line['version'] === 'number' && line['version'] > VERSION;
}
