/**
 * Checks the book's figures, `src/docs/pictures/*.svg`, most of them edited by hand. The light and
 * the dark version of a figure may differ only in their colours, and both must agree with the code.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, suite, test } from 'node:test';
import { Acceptor, Learner, Proposer } from '../../src/composable-paxos.ts';
import { listFiles } from '../../src/io/cli/list-files.ts';
import { HOLDER_WINDOW_MS, LEASE_WINDOW_MS, RENEW_AFTER_MS } from '../../src/master-strategy.ts';
import { ReplicatedValue } from '../../src/replicated-value.ts';
import { PlainReplica } from '../../src/simulator/world/replicas.ts';
import { THEMES } from '../../src/trace/diagram/palette.ts';
import {
  assertNoOverlap,
  assertShapesInsideSvg,
  closeBrowser,
  loadHtml,
  measureTextBoxes,
  openBrowser,
  openPage,
  skip,
} from '../support/browser.ts';
import { projectUrl } from '../support/project.ts';

const PICTURES = projectUrl('src/docs/pictures/');
const textOf = (file: string) => readFileSync(new URL(file, PICTURES), 'utf8');
const FILES = listFiles(PICTURES, '.svg');

/** Returns the contents of the `<text>` elements. */
function textElementsIn(svg: string): string[] {
  return [...svg.matchAll(/<text[^>]*>([^<]*)<\/text>/g)].map(([, text = '']) => text);
}

for (const file of FILES.filter((name) => name.endsWith('-light.svg'))) {
  test(`light and dark figures differ only in their literal colours: ${file}`, () => {
    const light = textOf(file);
    const dark = textOf(file.replace('light', 'dark'));
    assert.match(light, new RegExp(`fill="${THEMES.light.background}"`));
    assert.match(dark, new RegExp(`fill="${THEMES.dark.background}"`));
    const colourless = (svg: string) => svg.replaceAll(/#[0-9a-f]{6}/g, '#');
    assert.equal(colourless(dark), colourless(light));
    const body = light.replace('http://www.w3.org/2000/svg', '');
    assert.doesNotMatch(body, /https?:|var\(|url\(|<style|<script|href|NaN|undefined/);
  });
}

test('the lease figure shows the durations that the code uses', () => {
  const labels = textElementsIn(textOf('lease-light.svg')).join(' ');
  for (const ms of [HOLDER_WINDOW_MS, LEASE_WINDOW_MS, RENEW_AFTER_MS]) {
    assert.match(labels, new RegExp(`\\b${ms / 1_000} s`));
  }
});

function assertDrawn(drawn: string, expected: string): void {
  const remedy = 'correct the figure in src/docs/pictures/';
  assert.equal(drawn, expected, `the figure has ${drawn}, the code has ${expected}: ${remedy}`);
}

/** Returns the classes of `PlainReplica` to draw, from the outermost to `ReplicatedValue`. */
function plainLayers(): { readonly name: string; readonly prototype: object }[] {
  const layers = [];
  let layer = Object.getPrototypeOf(PlainReplica);
  while (layer !== Object.getPrototypeOf(ReplicatedValue)) {
    layers.push(layer);
    layer = Object.getPrototypeOf(layer);
  }
  return layers;
}

test('the loop figure leads from submit to advanced, with a dot per implementation', () => {
  const svg = textOf('loop-light.svg');
  const layers = plainLayers().slice(-4);
  // Each column is headed by a layer's name, one word per line.
  const names = layers.map(({ name }) => name).join('');
  assertDrawn(textElementsIn(svg).join('').slice(0, names.length), names);

  const rows = [...svg.matchAll(/>([a-z]\w+)<\/text>.*\n<path.*\n(<circle.*)/g)];
  assert.deepEqual([rows[0]?.[1], rows.at(-1)?.[1]], ['submit', 'advanced']);
  for (const [, method = '', dots = ''] of rows) {
    for (const [column, { name, prototype }] of layers.entries()) {
      const isBase = name === 'ReplicatedValue';
      const hasMethod = isBase ? method in prototype : Object.hasOwn(prototype, method);
      assert.equal(dots.includes(`cx="${262 + 92 * column}"`), hasMethod, `${method} in ${name}`);
    }
  }
});

test('the system figure shows the mixins of PlainReplica, outermost first', () => {
  const layers = plainLayers().map(({ name }) => name);
  const labels = textElementsIn(textOf('system-light.svg'));
  const classNames = labels.filter((label) => /^(?:[A-Z][a-z]+)+$/.test(label));
  assertDrawn(`${classNames}`, `${[...layers, Proposer.name, Acceptor.name, Learner.name]}`);
});

suite('A figure in a browser', { skip }, () => {
  before(openBrowser);
  after(closeBrowser);

  for (const file of FILES) {
    test(`has no overlapping or clipped text: ${file}`, async (t) => {
      const page = await openPage(t);
      await loadHtml(t, page, `<!doctype html><meta charset="utf-8">${textOf(file)}`);
      const boxes = await measureTextBoxes(page);
      assert.equal(boxes.length, textElementsIn(textOf(file)).length);
      assertNoOverlap(boxes);
      await assertShapesInsideSvg(page);
    });
  }
});
