/** Tests the contrast of the colours that a terminal really shows. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import chalk from 'chalk';
import { createColourScheme } from '../../../src/io/cli/colours.ts';
import { contrast } from '../../support/colour-vision.ts';

const UIDS = [...'ABCDEFGHI'];
const TERMINAL_BACKGROUNDS = ['#ffffff', '#fdf6e3', '#1e1e1e', '#000000'];
const FOREGROUND = 38;
const BACKGROUND = 48;

/** Returns the colour that an escape sequence in `text` sets, in xterm's palette or as RGB. */
function colourIn(text: string, layer: number): string {
  const [, index, rgb] = new RegExp(`\\[${layer};(?:5;(\\d+)|2;([\\d;]+))m`).exec(text) ?? [];
  const levels = [36, 6, 1].map((step) => Math.floor((Number(index) - 16) / step) % 6);
  const bytes = rgb?.split(';').map(Number) ?? levels.map((level) => level && 55 + 40 * level);
  return `#${Buffer.from(bytes).toString('hex')}`;
}

function useLevel(t: TestContext, level: typeof chalk.level): void {
  const original = chalk.level;
  t.after(() => {
    chalk.level = original;
  });
  chalk.level = level;
}

for (const [level, count] of [
  [2, '256'],
  [3, '16 million'],
] as const) {
  test(`with ${count} colours, ids and tags are legible on light and dark terminals`, (t) => {
    useLevel(t, level);
    const scheme = createColourScheme(UIDS);
    for (const uid of UIDS) {
      const id = colourIn(scheme.id(uid, 'x'), FOREGROUND);
      for (const background of TERMINAL_BACKGROUNDS) {
        assert.ok(contrast(id, background) >= 3, `${uid}: ${id} on ${background}`);
      }
      const tag = scheme.tag(uid, 'x');
      assert.ok(contrast(colourIn(tag, FOREGROUND), colourIn(tag, BACKGROUND)) >= 4.5, uid);
    }
  });
}

test('with 16 colours, each server has a colour of its own, and none is red', (t) => {
  useLevel(t, 1);
  const { id, tag } = createColourScheme(UIDS);
  for (const paint of [id, tag]) {
    const texts = UIDS.map((uid) => paint(uid, 'x'));
    assert.equal(new Set(texts).size, UIDS.length);
    assert.doesNotMatch(texts.join(), /\[(31|41|91|101)m/);
  }
});
