/** Tests the buffering of a server's output when its stream is slow or is never read. */

import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { type LineStream, Lines } from '../../src/shell/output/terminal.ts';

/** A stream that reports backpressure on every write, until the test drains it. */
class BlockedStream implements LineStream {
  text = '';
  writableLength = 0;
  #drained: (() => void)[] = [];
  #written: (() => void)[] = [];

  write(text: string, written?: () => void): boolean {
    this.text += text;
    this.writableLength += text.length;
    if (written !== undefined) this.#written.push(written);
    return false;
  }

  once(_event: 'drain', act: () => void): void {
    this.#drained.push(act);
  }

  drain(): void {
    this.writableLength = 0;
    for (const act of [...this.#written.splice(0), ...this.#drained.splice(0)]) act();
  }
}

suite('Terminal output lines', () => {
  const line = 'x'.repeat(63);

  test('are buffered for a slow stream, up to a limit', () => {
    const dam = new BlockedStream();
    const lines = new Lines(dam);
    for (let n = 0; n < 1_024; n += 1) lines.write(line);
    assert.equal(dam.text.length, 65_536);
    lines.write(line);
    assert.equal(dam.text.length, 65_536);
  });

  test('that were dropped are counted, and the count is printed in their place', () => {
    const dam = new BlockedStream();
    const lines = new Lines(dam);
    for (let n = 0; n < 1_024 + 212; n += 1) lines.write(line);
    dam.drain();
    lines.write('the next one');
    const told = dam.text.slice(65_536);
    assert.equal(told, '-- 212 lines were not shown: nobody read them --\nthe next one\n');

    dam.drain();
    for (let n = 0; n < 1_025; n += 1) lines.write(line);
    dam.drain();
    assert.match(dam.text, /-- 1 line was not shown: nobody read them --\n$/);
  });

  test('get a short time to be flushed at shutdown', async () => {
    const dam = new BlockedStream();
    const lines = new Lines(dam);
    lines.write('the last one');
    let ends = 0;
    const ended = new Promise<void>((end) => {
      lines.end(() => {
        ends += 1;
        end();
      });
    });
    await ended; // even without a reader
    assert.match(dam.text, /the last one/);
    dam.drain();
    assert.equal(ends, 1, 'it ends once');

    const other = new Lines(dam);
    const atOnce = new Promise<void>((end) => other.end(end));
    dam.drain();
    await atOnce;
  });
});
