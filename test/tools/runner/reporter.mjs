/**
 * A reporter for `node --test` that passes events on to `report.ts`, as one `TestEvent` per line.
 * It is JavaScript because the quick tests run without tsx.
 */
import { inspect } from 'node:util';

/** A line of a stack trace that is inside Node itself. */
const NODE_FRAME = /\n +at .*\bnode:[\w/]+:\d+:\d+\)?/g;

export default async function* toJsonLines(events) {
  for await (const { type, data } of events) {
    const { name, nesting, file, skip, message, details } = data ?? {};
    const error = details?.error && describe(details.error);
    const result = { isSuite: details?.type === 'suite', durationMs: details?.duration_ms, error };
    yield `${JSON.stringify({ type, name, nesting, file, skip, message, ...result })}\n`;
  }
}

function describe({ failureType, message, cause = message }) {
  if (cause?.code === 'STALE_FILE') return { kind: 'staleFile', text: cause.message };
  // An assertion's generated message shows both values, and `inspect` would repeat them.
  const shown = cause?.generatedMessage ? cause.stack : cause;
  const text = typeof shown === 'string' ? shown : inspect(shown);
  return { kind: failureType, text: text.replaceAll(NODE_FRAME, '') };
}
