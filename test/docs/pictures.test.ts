/**
 * Checks the book's figures, `src/docs/pictures/*.svg`, which are edited by hand. The light and
 * the dark version of a figure may differ only in their colours, and both must agree with the code.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { after, before, suite, test } from 'node:test';
import { Acceptor, Learner, Proposer } from '../../src/composable-paxos.ts';
import { Hooks } from '../../src/hooks.ts';
import { THEMES } from '../../src/learn/diagram/palette.ts';
import { MasterReplica } from '../../src/learn/simulation/replicas.ts';
import { HOLDER_WINDOW_MS, LEASE_WINDOW_MS, RENEW_AFTER_MS } from '../../src/master-strategy.ts';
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
const FILES = readdirSync(PICTURES);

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

/** The calls in the layers figure, left to right: method, calling layer, calling method. */
const CALLS = [
  ['submit', '', ''],
  ['reasonToRefuse', 'UpdateQueue', 'submit'],
  ['enqueue', 'UpdateQueue', 'submit'],
  ['pursue', 'UpdateQueue', 'enqueue'],
  ['drive', 'BackoffResolution', 'pursue'],
  ['prepare', 'BackoffResolution', 'drive'],
  ['ask', 'ReplicatedValue', 'prepare'],
] as const;

test('the layers figure shows the mixins of MasterReplica, with a dot per override', () => {
  const svg = textOf('layers-light.svg');
  const server = readFileSync(projectUrl('server.ts'), 'utf8');
  const layers = new Map<string, object>();
  for (let prototype: object = MasterReplica.prototype; prototype !== Object.prototype; ) {
    layers.set(prototype.constructor.name, prototype);
    prototype = Object.getPrototypeOf(prototype);
  }
  const described = [...server.matchAll(/^ \* {3}- `(\w+)` +(.+)$/gm)].reverse();
  const names = described.map(([, name = '']) => name);
  const labels = textElementsIn(svg).join(' ');
  assert.ok(
    labels.startsWith(described.map(([, name, description]) => `${name} ${description}`).join(' ')),
  );
  assert.deepEqual(
    [...layers.keys()].filter((name) => names.includes(name)),
    names,
  );
  const hooks = Object.getPrototypeOf(layers.get('ReplicatedValue'));
  const hasMethod = (name: string, method: string) =>
    Object.hasOwn(layers.get(name) ?? {}, method) ||
    (name === 'ReplicatedValue' && Object.hasOwn(hooks, method));
  const dots = [...svg.matchAll(/<circle cx="([0-9.]+)" cy="([0-9.]+)"/g)].map(String);
  for (const [column, [call, caller, method]] of CALLS.entries()) {
    for (const [row, name] of names.entries()) {
      const dot = `cx="${328 + 67 * column}" cy="${128 + 48 * row}"`;
      const hasDot = dots.some((circle) => circle.includes(dot));
      assert.equal(hasDot, hasMethod(name, call), `${call} in ${name}`);
    }
    if (caller === '') continue;
    const implementation = Object.getOwnPropertyDescriptor(layers.get(caller), method)?.value;
    assert.ok(String(implementation).includes(`this.${call}(`), `${caller}.${method}: ${call}`);
  }
});

test('the system figure shows the mixins of MasterReplica, outermost first', () => {
  const layers: string[] = [];
  let layer = Object.getPrototypeOf(MasterReplica);
  for (; layer !== Hooks; layer = Object.getPrototypeOf(layer)) layers.push(layer.name);
  const labels = textElementsIn(textOf('system-light.svg'));
  const classNames = labels.filter((label) => /^(?:[A-Z][a-z]+)+$/.test(label));
  assert.deepEqual(classNames, [...layers, Proposer.name, Acceptor.name, Learner.name]);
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
