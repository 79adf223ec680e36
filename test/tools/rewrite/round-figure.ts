/**
 * Draws one round for the first screen of the book: the messages of a space-time diagram, without
 * ids or instances. Time runs to the right, so that the figure is low, and legible on a phone.
 */
import { quorumOf } from '../../../src/composable-paxos.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { type Arrow, buildDiagram } from '../../../src/trace/diagram/diagram.ts';
import { literalPalette, type Theme } from '../../../src/trace/diagram/palette.ts';
import {
  drawArrowhead,
  drawIcon,
  drawLine,
  drawText,
  lineStyleOf,
} from '../../../src/trace/diagram/svg.ts';
import { FONT_FAMILY } from '../../../src/trace/diagram/text.ts';

const PROPOSER = 'A';
const STORY = ['cluster A B C', 'start A B C', 'deliver all', 'submit A hello', 'deliver all'];
const [WIDTH_PX, HEIGHT_PX] = [440, 168];
/** The position of the first message's start, and the distances between events and servers. */
const [LEFT_PX, TOP_PX, STEP_PX, LANE_PX] = [56, 62, 45, 42];

export function drawRoundFigure(theme: Theme): string {
  const { events } = executeStory(STORY.join('\n\n'));
  const diagram = buildDiagram(events);
  const { uids, rows } = diagram;
  const palette = literalPalette(theme);
  const learning = events.find(({ event, server }) => event === 'chosen' && server === PROPOSER);
  const lastRow = rows.find(({ uid, turn }) => uid === PROPOSER && turn === learning?.turn);
  if (lastRow === undefined) throw new Error(`${PROPOSER} has not learned a value in this round`);
  // The acceptances that only the other learners count would hide the two round trips.
  const arrows = diagram.arrows.filter(({ type, owner, from, to }) => {
    return owner === PROPOSER && (to === PROPOSER || (from === PROPOSER && type !== 'accepted'));
  });
  const steps = [...new Set(arrows.flatMap(({ fromRow, toRow }) => [fromRow, toRow]))];
  const xOf = (row: number) => LEFT_PX + STEP_PX * steps.filter((step) => step < row).length;
  const yOf = (uid: string | null) => TOP_PX + LANE_PX * uids.indexOf(uid ?? '');
  const text = { sizePx: 14, fill: palette.ink };

  const drawLane = (uid: string, index: number) => {
    const y = yOf(uid);
    const name = { ...text, fill: palette.onHue(index), isBold: true, anchor: 'middle' } as const;
    const badge = `<rect x="12" y="${y - 12}" width="28" height="24" rx="5"`;
    const line = drawLine(40, y, WIDTH_PX - 12, y, palette.quiet, 1, '1 3');
    return `${line}${badge} fill="${palette.hue(index)}"/>${drawText(uid, 26, y, name)}`;
  };
  const drawArrow = ({ type, from, to, fromRow, toRow }: Arrow) => {
    const { width, dash, head } = lineStyleOf(type);
    const hue = palette.hue(uids.indexOf(PROPOSER));
    const ends = { x1: xOf(fromRow), y1: yOf(from), x2: xOf(toRow), y2: yOf(to) };
    const line = drawLine(ends.x1, ends.y1, ends.x2, ends.y2, hue, width, dash);
    return line + drawArrowhead(head, ends, hue, palette);
  };
  /** Names a type of message, where its first arrow touches the proposer's lane. */
  const drawName = (type: Arrow['type']) => {
    const { from, fromRow = 0, toRow = 0 } = arrows.find((arrow) => arrow.type === type) ?? {};
    const [x, anchor] =
      from === PROPOSER ? [xOf(fromRow) + 6, 'start' as const] : [xOf(toRow) - 10, 'end' as const];
    return drawText(type, x, TOP_PX - 16, { ...text, anchor });
  };

  const value = learning?.event === 'chosen' && 'update' in learning.value && learning.value.update;
  const quorum = `${quorumOf(uids.length)} of ${uids.length}`;
  const heading = { ...text, isBold: true };
  const size = `width="${WIDTH_PX}" height="${HEIGHT_PX}"`;
  const root = `${size} viewBox="0 0 ${WIDTH_PX} ${HEIGHT_PX}" role="img"`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${root} font-family="${FONT_FAMILY}">`,
    '<title>One round of Paxos</title>',
    `<rect ${size} fill="${palette.background}"/>`,
    drawText(`${PROPOSER} proposes “${value}”`, 12, 20, heading),
    drawText(`${quorum}: “${value}” is chosen`, WIDTH_PX - 12, 20, { ...heading, anchor: 'end' }),
    drawText('time →', WIDTH_PX - 12, HEIGHT_PX - 11, { ...text, anchor: 'end' }),
    ...uids.map(drawLane),
    ...arrows.map(drawArrow),
    ...[...new Set(arrows.map(({ type }) => type))].map(drawName),
    drawIcon('star', xOf(lastRow.number), TOP_PX - 10, diagram, palette),
    '</svg>\n',
  ].join('\n');
}
