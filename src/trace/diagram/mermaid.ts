/**
 * Renders a run as a Mermaid sequence diagram, which code hosts such as GitHub draw in Markdown.
 * Mermaid has no slanted arrows, so each message appears in the row where it arrives or is lost.
 */

import type { Arrow, ArrowOutcome, Diagram, Row } from './diagram.ts';
import type { RowRange } from './layout.ts';
import { formatLabel } from './text.ts';

/** The longest Mermaid source that code hosts draw. */
export const MAX_MERMAID_CHARACTERS = 50_000;

const CLIENT = 'client';
/** Long values are cut, because a note is as wide as its text. */
const VALUE_COLUMNS = 30;
/** The Mermaid arrow for each outcome. */
const ARROW_SYNTAX: Partial<Record<ArrowOutcome, string>> = {
  arrived: '->>',
  late: '-->>',
  lost: '-x',
};

/** Renders the rows in the range as a fenced Markdown code block. */
export function renderMermaid(diagram: Diagram, { from, to }: RowRange): string {
  const rows = diagram.rows.filter(({ number }) => number >= from && number <= to);
  const arrowsTo = new Map<number, Arrow[]>();
  for (const arrow of diagram.arrows) {
    arrowsTo.set(arrow.toRow, [...(arrowsTo.get(arrow.toRow) ?? []), arrow]);
  }
  return [
    '```mermaid',
    'sequenceDiagram',
    ...(diagram.hasClients ? [`  actor ${CLIENT}`] : []),
    ...diagram.uids.map((uid) => `  participant ${uid}`),
    ...rows.flatMap((row) => renderRow(row, arrowsTo.get(row.number) ?? [])),
    '```',
    '',
  ].join('\n');
}

/** Renders one row: incoming messages, the server's notes, then its replies to clients. */
function renderRow(row: Row, arrows: readonly Arrow[]): readonly string[] {
  const drawn = arrows.filter(({ end }) => ARROW_SYNTAX[end] !== undefined);
  const render = (arrow: Arrow) => renderArrow(arrow, row);
  const notes = row.phrases.map(({ words }) => escapeMermaid(formatLabel(words, VALUE_COLUMNS)));
  const isToClient = ({ to }: Arrow) => to === null;
  return [
    ...drawn.filter((arrow) => !isToClient(arrow)).map(render),
    ...(notes.length === 0 ? [] : [`  Note over ${row.uid}: ${notes.join('<br/>')}`]),
    ...drawn.filter(isToClient).map(render),
  ];
}

function renderArrow({ from, to, end, type }: Arrow, { asked }: Row): string {
  const isClientRequest = from === null && asked !== null;
  const text = isClientRequest ? formatLabel(asked, VALUE_COLUMNS) : type.replaceAll('_', ' ');
  return `  ${from ?? CLIENT}${ARROW_SYNTAX[end]}${to ?? CLIENT}: ${escapeMermaid(text)}`;
}

/**
 * Escapes text so that it can neither end the line nor be read as Mermaid syntax. If a line
 * contains `style` or `classDef` together with a colon and a `#`, Mermaid treats it as CSS and
 * drops its last `;`. So the first letter of these words is escaped, too.
 */
function escapeMermaid(text: string): string {
  return text.replaceAll(
    // Any character outside this safe set, or the first letter of `style` or `classDef`.
    /[^\p{L}\p{N} .,:()'"?!=+*/→★✓…-]|s(?=tyle)|c(?=lassDef)/gu,
    (character) => `#${character.codePointAt(0)};`,
  );
}
