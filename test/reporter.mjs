/**
 * The test reporter: Node's `spec` report, followed by one line that lists the skipped tests with
 * their reasons, so that they are not mistaken for passed. It is JavaScript because Node loads it
 * before tsx.
 */
import { Readable } from 'node:stream';
import { spec } from 'node:test/reporters';

/** A reporter for `node --test --test-reporter`. */
export default async function* report(events) {
  const skipped = [];
  async function* recordSkipped() {
    for await (const event of events) {
      if (event.type === 'test:pass') addIfSkipped(event.data, skipped);
      yield event;
    }
  }
  for await (const text of Readable.from(recordSkipped()).pipe(new spec())) yield `${text}`;
  yield `${skipped.length === 0 ? 'nothing was skipped' : `skipped: ${skipped.join('; ')}`}\n`;
}

function addIfSkipped({ name, skip }, skipped) {
  if (skip === undefined || skip === false) return;
  skipped.push(typeof skip === 'string' && skip !== '' ? `${name} (${skip})` : name);
}
