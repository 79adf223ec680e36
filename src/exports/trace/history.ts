/** Compatibility entry point: everything that `trace/history.ts` exported in earlier releases. */
import type { Inquiry, Outcome } from '../../client/session.ts';
import { Recorder } from '../../learn/checker/history.ts';
import type { Operation } from '../../learn/checker/register-history.ts';

export * from '../../learn/checker/history.ts';

export type Asked = Extract<Inquiry, { type: 'request' | 'read' }>;

/** Builds the history entry for a request that began at `call` and ended at `endMs` (both ms). */
export function operationOf(
  client: string,
  question: Asked,
  call: number,
  endMs: number,
  ended: Outcome,
): Operation {
  const asked = question.type === 'read' ? { ...question, isLocal: false } : question;
  return new Recorder(false).ask(client, asked, call)(endMs, ended) as Operation;
}

/** Builds the history entry for an update whose client did not wait for the outcome. */
export function firedOf(client: string, value: string, call: number): Operation {
  return new Recorder(false).fire(client, value, call) as Operation;
}
