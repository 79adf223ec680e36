/** Properties that every space-time diagram must have. */
import assert from 'node:assert/strict';
import type { Diagram } from '../../../src/trace/diagram/diagram.ts';
import {
  type Lane,
  layOut,
  type PlacedLine,
  type Point,
  textStyleOf,
} from '../../../src/trace/diagram/layout.ts';
import { measureText } from '../../../src/trace/diagram/text-width.ts';

export function layOutAll(diagram: Diagram) {
  return layOut(diagram, { from: 1, to: diagram.rows.length });
}

/**
 * Asserts that an SVG has no missing values or external references, and a violation only if
 * expected.
 */
export function assertIsCompleteSvg(svg: string, hasNoViolation = true): void {
  assert.doesNotMatch(svg, /NaN|undefined|null|Infinity/);
  assert.doesNotMatch(svg.replace('http://www.w3.org/2000/svg', ''), /https?:|var\(|class="[^a]/);
  assert.doesNotMatch(svg, /url\((?!#)|<style|<script|href/);
  assert.equal(svg.includes('VIOLATES'), !hasNoViolation);
}

/** Returns whether the segment from `from` to `to` crosses the x-height band of a text line. */
function crosses(from: Point, to: Point, line: PlacedLine, { side }: Lane, sizePx: number) {
  const width = measureText(line.text, textStyleOf(line, sizePx));
  const left = side === 'left' ? line.x - width : line.x;
  return Array.from({ length: 101 }, (_, hundredths) => hundredths / 100).some((part) => {
    const x = from.x + (to.x - from.x) * part;
    const y = from.y + (to.y - from.y) * part;
    return x > left && x < left + width && Math.abs(y - line.y) < sizePx / 3;
  });
}

/** Asserts that no arrow between servers crosses the label at either of its ends. */
export function assertArrowsAvoidLabels(diagram: Diagram): void {
  const { arrows, rows, sizePx } = layOutAll(diagram);
  for (const { arrow, x1, y1, x2, y2, bends } of arrows) {
    const { from, to, fromRow, toRow } = arrow;
    if (from === null || to === null) continue;
    const points = [{ x: x1, y: y1 }, ...bends, { x: x2, y: y2 }];
    // A lost message has no receive label. Its last row is an unrelated one, whose label it may
    // pass behind, like the labels of all rows in between.
    const ownRows = arrow.end === 'lost' ? [fromRow] : [fromRow, toRow];
    const ends = rows.filter(({ row }) => ownRows.includes(row.number));
    for (const [index, point] of points.slice(1).entries()) {
      const before = points[index] as Point;
      const isClear = ends.every(({ lane, lines }) =>
        lines.every((line) => !crosses(before, point, line, lane, sizePx)),
      );
      assert.ok(isClear, JSON.stringify(arrow));
    }
  }
}
