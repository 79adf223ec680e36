/** Tests the buffering of a server's output when its stream is slow or is never read. */

import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { createTerminalSink, type LineStream, LineWriter } from '../../../src/io/host/terminal.ts';

/** A stream that reports backpressure on every write, until the test drains it. */
class BlockedStream implements LineStream {
  text = '';
  writableLength = 0;
  #drainListeners: (() => void)[] = [];
  #writeCallbacks: (() => void)[] = [];

  write(text: string, written?: () => void): boolean {
    this.text += text;
    this.writableLength += text.length;
    if (written !== undefined) this.#writeCallbacks.push(written);
    return false;
  }

  once(_event: 'drain', callback: () => void): void {
    this.#drainListeners.push(callback);
  }

  drain(): void {
    this.writableLength = 0;
    for (const callback of [...this.#writeCallbacks.splice(0), ...this.#drainListeners.splice(0)])
      callback();
  }
}

suite('Terminal output lines', () => {
  const line = 'x'.repeat(63);

  test('are buffered for a slow stream, up to a limit', () => {
    const stream = new BlockedStream();
    const lines = new LineWriter(stream);
    for (let n = 0; n < 1_024; n += 1) lines.write(line);
    assert.equal(stream.text.length, 65_536);
    lines.write(line);
    assert.equal(stream.text.length, 65_536);
  });

  test('are replaced by a count if they had to be dropped', () => {
    const stream = new BlockedStream();
    const lines = new LineWriter(stream);
    for (let n = 0; n < 1_024 + 212; n += 1) lines.write(line);
    stream.drain();
    lines.write('the next one');
    const tail = stream.text.slice(65_536);
    assert.equal(
      tail,
      '-- 212 lines were not shown: the output buffer was full --\nthe next one\n',
    );

    stream.drain();
    for (let n = 0; n < 1_025; n += 1) lines.write(line);
    stream.drain();
    assert.match(stream.text, /-- 1 line was not shown: the output buffer was full --\n$/);
  });

  test('get a short time to be flushed at shutdown', async () => {
    const stream = new BlockedStream();
    const lines = new LineWriter(stream);
    lines.write('the last one');
    let ends = 0;
    const ended = new Promise<void>((end) => {
      lines.end(() => {
        ends += 1;
        end();
      });
    });
    await ended; // even without a reader
    assert.match(stream.text, /the last one/);
    stream.drain();
    assert.equal(ends, 1, 'the callback runs only once');

    const other = new LineWriter(stream);
    const atOnce = new Promise<void>((end) => other.end(end));
    stream.drain();
    await atOnce;
  });
});

test("the terminal's sink writes all rows of an event at once", (t) => {
  const stream = new BlockedStream();
  const write = t.mock.method(stream, 'write');
  const options = { isVerbose: false, isColoured: false, time: 'short' } as const;
  const sink = createTerminalSink(['A'], options, new LineWriter(stream));
  sink.show({ at: 0, server: 'A', turn: 1, event: 'fail', why: 'a long reason '.repeat(9) });
  sink.endTurn();
  assert.match(stream.text, /long.*\n +.*long/);
  assert.equal(write.mock.callCount(), 1);
});
