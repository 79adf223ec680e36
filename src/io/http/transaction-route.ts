/**
 * `POST /kv`: several changes as one atomic transaction. Each change in the JSON body becomes one
 * *part* of the transaction: a store command like `set KEY VALUE`. See
 * `store/machine/transactions.ts`.
 */

import { isCondition, isKey, MAX_KEY_LENGTH } from '../../store/machine/commands.ts';
import { DONE } from '../../store/machine/key-value.ts';
import { quoteWord } from '../../store/machine/state-machine.ts';
import { parsePartFailure } from '../../store/machine/transactions.ts';
import { isRecord } from '../../validation/shapes.ts';
import type { HttpResponse, RequestContext } from './context.ts';
import { HttpError } from './http-error.ts';
import { parseFenceParameters } from './lock-routes.ts';
import { jsonResponse, submitCommand } from './store-requests.ts';

const EXAMPLE_BODY = '[{"key": "a", "value": "1", "if": "17"}, {"key": "b", "value": null}]';

export async function postTransaction(context: RequestContext): Promise<HttpResponse> {
  if ('if-match' in context.headers || 'if-none-match' in context.headers) {
    throw new HttpError(
      400,
      'If-Match and If-None-Match do not apply here: use "if" in each change',
    );
  }
  const fence = parseFenceParameters(context.query);
  const parts = parseChanges(await context.body());
  // Inside a transaction, the fence is a part of its own.
  if (fence !== null) parts.push(`held ${fence.lock} ${fence.token}`);
  // The store's transaction command is `all "PART" "PART" …`.
  const command = ['all', ...parts.map((part) => JSON.stringify(part))].join(' ');
  const { instance, answer, requestId } = await submitCommand(context, command);
  if (answer === DONE) return jsonResponse({ instance, requestId });
  const failure = parsePartFailure(answer);
  if (failure === null) throw new HttpError(409, answer, { extraFields: { requestId } });
  const isFenceFailure = fence !== null && failure.part === parts.length;
  // Parts and changes are both counted from 1.
  const extraFields = isFenceFailure ? { requestId } : { requestId, change: failure.part };
  throw new HttpError(412, failure.why, { extraFields });
}

/** Parses the JSON body into the parts of a transaction. Throws a `HttpError` if it is invalid. */
function parseChanges(text: string): string[] {
  let changes: unknown;
  try {
    changes = JSON.parse(text.replace(/^\ufeff/, '')); // some editors write a byte order mark
  } catch {
    throw new HttpError(400, `the body is not JSON: expected a list like ${EXAMPLE_BODY}`);
  }
  if (!Array.isArray(changes) || changes.length === 0) {
    throw new HttpError(400, `the body must be a non-empty list of changes, like ${EXAMPLE_BODY}`);
  }
  const parts = changes.map(parseChange);
  const keys = changes.map(({ key }) => key);
  const duplicateKey = keys.find((key, index) => keys.indexOf(key) < index);
  if (duplicateKey === undefined) return parts;
  throw new HttpError(400, `the request changes the key ${JSON.stringify(duplicateKey)} twice`);
}

function parseChange(entry: unknown, index: number): string {
  const invalid = (why: string) => new HttpError(400, `change ${index + 1}: ${why}`);
  if (!isRecord(entry)) throw invalid(`expected an object like those in ${EXAMPLE_BODY}`);
  const { key, value, if: condition, ...unknownFields } = entry;
  const [unknownField] = Object.keys(unknownFields);
  if (unknownField !== undefined) {
    throw invalid(`unknown field ${JSON.stringify(unknownField)}: expected only key, value and if`);
  }
  if (typeof key !== 'string' || !isKey(key)) {
    throw invalid(`"key" must be a string of 1 to ${MAX_KEY_LENGTH} characters`);
  }
  if ([key, value].some((text) => typeof text === 'string' && /\p{Surrogate}/u.test(text))) {
    throw invalid('the key or value is not valid Unicode: it has an unpaired surrogate');
  }
  if (condition !== undefined && (typeof condition !== 'string' || !isCondition(condition))) {
    throw invalid('"if" must be a version like "17", "none" or "any"');
  }
  const clause = condition === undefined ? '' : ` if ${condition}`;
  if (value === null) return `delete ${quoteWord(key)}${clause}`;
  if (typeof value === 'string') return `set ${quoteWord(key)} ${quoteWord(value)}${clause}`;
  if (value !== undefined) throw invalid('"value" must be a string, or null to delete the key');
  if (clause === '') throw invalid('only "key" is given: add "value", "if" or both');
  return `check ${quoteWord(key)}${clause}`;
}
