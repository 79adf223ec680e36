/**
 * Checks the book's figures, `src/docs/pictures/*.svg`, most of them edited by hand. The light and
 * the dark version of a figure may differ only in their colours, and both must agree with the code.
 * A figure is an overview, so it may leave out a layer.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, suite, test } from 'node:test';
import { Acceptor, Learner, Proposer } from '../../src/composable-paxos.ts';
import { THEMES } from '../../src/learn/diagram/palette.ts';
import { PlainReplica } from '../../src/learn/simulation/replicas.ts';
import { HOLDER_WINDOW_MS, LEASE_WINDOW_MS, RENEW_AFTER_MS } from '../../src/master-strategy.ts';
import { listFiles } from '../../src/programs/common/list-files.ts';
import { ReplicatedValue } from '../../src/replicated-value.ts';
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

/** Returns the classes of `PlainReplica`, from the outermost to `ReplicatedValue`. */
function plainLayers(): { readonly name: string; readonly prototype: object }[] {
  const layers = [];
  let layer = Object.getPrototypeOf(PlainReplica);
  while (layer !== Object.getPrototypeOf(ReplicatedValue)) {
    layers.push(layer);
    layer = layer.baseOfParts ?? Object.getPrototypeOf(layer); // a layer's parts count as one
  }
  return layers;
}

/** Returns the layers with these names. Asserts that `PlainReplica` has them, in this order. */
function findLayers(names: readonly string[]) {
  const layers = plainLayers().filter(({ name }) => names.includes(name));
  assert.deepEqual(
    layers.map(({ name }) => name),
    names,
    'PlainReplica has lost or moved a layer: correct the figure in src/docs/pictures/',
  );
  assert.equal(names.at(-1), ReplicatedValue.name);
  return layers;
}

test('the loop figure leads from submit to advanced, with a dot per implementation', () => {
  const svg = textOf('loop-light.svg');
  // Each column is a rounded rectangle, headed by a layer's name with one word per line.
  const headings = svg.match(/(?<=<rect .*rx=.*\n).*/g) ?? [];
  const layers = findLayers(headings.map((heading) => textElementsIn(heading).join('')));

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

test('the system figure shows mixins of PlainReplica, outermost first, and the three roles', () => {
  const labels = textElementsIn(textOf('system-light.svg'));
  const classNames = labels.filter((label) => /^(?:[A-Z][a-z]+)+$/.test(label));
  assert.notEqual(findLayers(classNames.slice(0, -3)).length, 1);
  assert.deepEqual(classNames.slice(-3), [Proposer.name, Acceptor.name, Learner.name]);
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
