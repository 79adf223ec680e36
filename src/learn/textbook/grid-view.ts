/// <reference lib="dom" />
/** Draws the textbook log as a table of servers by slots, for its game, stories and live page. */

import { THEMES } from '../../trace/diagram/palette.ts';
import { h } from '../playground/ui/dom.ts';
import type { Cell, Grid, Row } from './grid.ts';

export function drawGrid({ caption, columns, currentColumn, rows, notes }: Grid): HTMLElement {
  const uids = rows.filter(({ isServer }) => isServer).map(({ name }) => name);
  /** Returns the style that gives an element a server's colour, in both themes. */
  const hueOf = (uid = '') => {
    const index = uids.indexOf(uid);
    const [light, dark] = [THEMES.light, THEMES.dark].map(
      ({ hues, quiet }) => hues[index] ?? quiet,
    );
    return `--light:${light};--dark:${dark}`;
  };
  const markIfCurrent = (column: number) => (column === currentColumn ? 'current' : null);
  const drawCell = ({ kind, values, note, proposer, marks = [] }: Cell, column: number) => {
    const content = [
      ...values.map((value) => h('b', `${value} `)),
      note !== '' && h('small', note),
    ];
    const cell = h('div.cell', { 'data-kind': kind, style: hueOf(proposer) }, ...content);
    return h('td', { class: [markIfCurrent(column) ?? [], marks].flat().join(' ') || null }, cell);
  };
  const drawRow = ({ name, isServer, status, isCurrent, cells, marks = [] }: Row) => {
    const label = isServer ? h('b.server', { style: hueOf(name) }, name) : name;
    const head = h('th', { scope: 'row' }, label, ' ', status !== '' && h('small', status));
    const classes = [
      isServer ? 'of-server' : 'summary',
      ...(isCurrent ? ['current'] : []),
      ...marks,
    ];
    return h('tr', { class: classes.join(' ') }, head, ...cells.map(drawCell));
  };
  const heads = columns.map((text, column) => {
    return h('th', { scope: 'col', class: markIfCurrent(column) }, text);
  });
  const table = h(
    'table',
    h('caption', caption),
    h('thead', h('tr', h('td'), ...heads)),
    h('tbody', ...rows.map(drawRow)),
  );
  return h('div.log-grid', { translate: 'no' }, table, ...notes.map((note) => h('p', note)));
}
