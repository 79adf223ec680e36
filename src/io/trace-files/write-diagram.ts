/** Writes a diagram to a file: an interactive page (.html) or an image (.svg). */
import { extname } from 'node:path';
import type { Diagram } from '../../trace/diagram/diagram.ts';
import type { RowRange } from '../../trace/diagram/layout.ts';
import { renderDiagramPage } from '../../trace/diagram/page.ts';
import { THEMES, type ThemeName } from '../../trace/diagram/palette.ts';
import { defaultWindow, describeRowRange, renderSvg } from '../../trace/diagram/picture.ts';
import { UsageError } from '../cli/failure.ts';
import { checkOutput, type OutputKind, writeOutput } from '../cli/write-output.ts';

/** Every diagram has this text near its start. A file that has it there may be overwritten. */
const DIAGRAM_SIGNATURE = '<title>Space-time diagram of ';
const DIAGRAM: OutputKind = { name: 'the diagram', sign: DIAGRAM_SIGNATURE };

/** Throws a `Failure` if the extension is wrong, or the path holds a file of another kind. */
export function checkDiagramFile(option: string, path: string): void {
  if (!['.html', '.svg'].includes(extname(path))) {
    throw new UsageError(`${option} must end in .html or .svg, not ${JSON.stringify(path)}`);
  }
  checkOutput(DIAGRAM, path);
}

/**
 * Writes a diagram and returns a message for the user. If `theme` is null, a page follows the
 * browser's colour scheme and an image is light. Throws a `Failure` if the file cannot be written.
 */
export function writeDiagram(
  path: string,
  diagram: Diagram,
  theme: ThemeName | null = null,
  rowRange: RowRange = defaultWindow(diagram),
): string {
  const isPage = extname(path) === '.html';
  const text = isPage
    ? renderDiagramPage(diagram, theme, rowRange)
    : renderSvg(diagram, THEMES[theme ?? 'light'], rowRange);
  const replacedNote = writeOutput(DIAGRAM, path, text);
  const extent = describeRowRange(diagram, rowRange) ?? `all ${diagram.rows.length} rows`;
  return `the diagram is in ${path}: ${extent}${replacedNote}`;
}
