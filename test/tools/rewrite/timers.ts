/** Updates the values in the tables of timers and limits from the constants that they link to. */
import { posix } from 'node:path';
import { evaluateConstant, readSourceFile } from '../../support/sources.ts';
import type { DerivedFile } from './derived-file.ts';

const PAGE = 'src/docs/timers-and-limits.adoc';
/** Matches the cell with a value, and captures the file and the constant in the next cell. */
const VALUE_CELL = /(?<=\| )[^|\n]+(?=\s\| link:(\S+)\[`(\w+)`\])/g;

const UNITS: Readonly<Record<string, number>> = {
  '': 1,
  '%': 0.01,
  ms: 1,
  s: 1_000,
  min: 60_000,
  h: 3_600_000,
  bytes: 1,
  MiB: 2 ** 20,
};

/** Converts a value like `2 s`, `64 MiB` or `2^20^` to the unit of its constant. */
function parseQuantity(text: string): number {
  const [, exponent] = /^2\^([0-9]+)\^$/.exec(text) ?? [];
  if (exponent !== undefined) return 2 ** Number(exponent);
  const [amount = '', unit = ''] = text.split(' ');
  return Number(amount.replaceAll(',', '')) * (UNITS[unit] ?? Number.NaN);
}

/** Formats a value in the unit of its old text or, if that does not fit, in the constant's own. */
function formatQuantity(value: number, oldText: string): string {
  const [, oldUnit = ''] = oldText.split(' ');
  const units = [oldUnit, ...(oldUnit === 'MiB' ? ['bytes'] : ['s', 'ms'])];
  const texts = units.map((unit) =>
    `${(value / (UNITS[unit] ?? 1)).toLocaleString('en')} ${unit}`.trim(),
  );
  const fitting = texts.find((text) => !text.startsWith('0.') && parseQuantity(text) === value);
  return fitting ?? `${texts[0]}`;
}

function resolveLink(link: string): string {
  return posix.join(posix.dirname(PAGE), link);
}

export const TIMERS_PAGE: DerivedFile = {
  path: PAGE,
  derive: (warn) =>
    readSourceFile(PAGE).replaceAll(VALUE_CELL, (text, link: string, name: string) => {
      const value = evaluateConstant(resolveLink(link), name);
      if (parseQuantity(text) === value) return text;
      warn(`${name} was ${text}: pages and stories may still say so in words`);
      return formatQuantity(value, text);
    }),
};
