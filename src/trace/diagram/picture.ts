/**
 * Renders a space-time diagram as a standalone SVG image, with fixed colours instead of CSS
 * variables.
 */

import type { Diagram } from './diagram.ts';
import { layOut, type RowRange } from './layout.ts';
import { drawLegend, drawOverview } from './legend-and-overview.ts';
import { literalPalette, type Theme } from './palette.ts';
import { drawLaneHeaders, drawPatterns, drawRows, drawText, px, type SvgPart } from './svg.ts';
import { escapeXml, FONT_FAMILY } from './text.ts';

/** The maximum number of rows to draw, unless the user asks for a larger range. */
export const MAX_DIAGRAM_ROWS = 2_000;

/**
 * Returns the range of rows to draw by default, at most `MAX_DIAGRAM_ROWS`. If the run is longer,
 * the range surrounds the first violation of an invariant. Without a violation, it starts at row 1.
 */
export function defaultWindow({ rows, violations }: Diagram): RowRange {
  const last = rows.length;
  if (last <= MAX_DIAGRAM_ROWS) return { from: 1, to: last };
  const violationRow = violations[0]?.row ?? 1;
  const from = Math.max(
    1,
    Math.min(violationRow - MAX_DIAGRAM_ROWS / 2, last - MAX_DIAGRAM_ROWS + 1),
  );
  return { from, to: from + MAX_DIAGRAM_ROWS - 1 };
}

/** Describes the range of rows shown, or returns null if the picture shows the whole run. */
export function describeRowRange({ rows }: Diagram, { from, to }: RowRange): string | null {
  if (from === 1 && to === rows.length) return null;
  return `rows ${from} to ${to} of ${rows.length}`;
}

/** Returns the diagram's title, which names its servers. */
export function formatDiagramTitle({ uids }: Diagram): string {
  return `Space-time diagram of ${uids.join(', ')}`;
}

/** Returns the content of the SVG file. Labels are wrapped to fit `widthPx`, if it is given. */
export function renderSvg(
  diagram: Diagram,
  theme: Theme,
  rowRange = defaultWindow(diagram),
  widthPx: number | null = null,
): string {
  const layout = layOut(diagram, rowRange, widthPx);
  const palette = literalPalette(theme);
  const notice = describeRowRange(diagram, rowRange);
  const noticePart: SvgPart = {
    svg: drawText(notice ?? '', 20, 10, { sizePx: 11, fill: palette.quiet }),
    height: 20,
  };
  const parts = [
    drawLegend(layout, palette),
    drawOverview(layout, palette),
    ...(notice === null ? [] : [noticePart]),
    drawLaneHeaders(layout, palette),
    drawRows(layout, palette),
  ];
  let top = 8;
  const placed = parts.map(({ svg, height }) => {
    const group = `<g transform="translate(0 ${px(top)})">\n${svg}\n</g>`;
    top += height;
    return group;
  });
  const width = Math.ceil(layout.width);
  const height = Math.ceil(top);
  const title = escapeXml(formatDiagramTitle(diagram));
  return `${[
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" ` +
      `viewBox="0 0 ${width} ${height}" role="img" font-family="${FONT_FAMILY}">`,
    `<title>${title}</title>`,
    drawPatterns(diagram, palette),
    `<rect width="${width}" height="${height}" fill="${palette.background}"/>`,
    ...placed,
    '</svg>',
  ].join('\n')}\n`;
}
