import type { Cell, Grid } from '../../../src/learn/textbook/grid.ts';
import type { Theme } from '../../../src/trace/diagram/palette.ts';

const COLUMN_PX = 84;
const ROW_PX = 50;
const FONT = "'DejaVu Sans', Verdana, 'Bitstream Vera Sans', sans-serif";

export function drawGameFigure({ caption, columns, rows }: Grid, theme: Theme): string {
  const servers = rows.filter(({ isServer }) => isServer);
  const [width, height] = [COLUMN_PX * (columns.length + 1) + 8, ROW_PX * servers.length + 62];
  const centreOf = (column: number) => COLUMN_PX * (column + 1.5);
  const text = (x: number, y: number, content: string, weight = 'normal') =>
    `<text x="${x}" y="${y}" font-size="13" font-weight="${weight}" fill="${theme.ink}" ` +
    `text-anchor="middle">${content}</text>`;
  const label = (x: number, top: number, value: string | undefined, note: string) =>
    value === undefined
      ? text(x, top + 27, note)
      : text(x, top + 18, value, 'bold') + text(x, top + 36, note);
  const drawCell = ({ kind, values, note, proposer }: Cell, column: number, top: number) => {
    const hue = theme.hues[servers.findIndex(({ name }) => name === proposer)] ?? theme.quiet;
    const line = kind === 'entry' ? 'stroke-width="2"' : 'stroke-dasharray="4 3"';
    const place = `x="${centreOf(column) - 38}" y="${top}" width="76" height="44" rx="8"`;
    const box = `<rect ${place} fill="none" stroke="${hue}" ${line}/>`;
    return (kind === 'unseen' ? '' : box) + label(centreOf(column), top, values[0], note);
  };
  const drawnRows = servers.flatMap(({ name, status, cells }, index) => {
    const top = 56 + ROW_PX * index;
    const head = label(centreOf(-1), top, name, status);
    return [head, ...cells.map((cell, column) => drawCell(cell, column, top))];
  });
  const size = `width="${width}" height="${height}"`;
  const root = `${size} viewBox="0 0 ${width} ${height}" role="img" font-family="${FONT}"`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${root}>`,
    `<title>${caption}</title>`,
    `<rect ${size} fill="${theme.background}"/>`,
    text(width / 2, 22, caption),
    ...columns.map((name, column) => text(centreOf(column), 47, name, 'bold')),
    ...drawnRows,
    '</svg>\n',
  ].join('\n');
}
