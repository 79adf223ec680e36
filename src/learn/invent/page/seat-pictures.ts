/// <reference lib="dom" />
/**
 * Draws the example problem of the tutorial "Invent it": two customers, “plum” and “pear”, compete
 * for the last seat. Each is drawn as that fruit.
 */
import type { Uid } from '../../../composable-paxos.ts';
import { hueVariables } from '../../playground/stage/hues.ts';
import { svgElement } from '../../playground/ui/dom.ts';
import { SERVERS } from '../checker.ts';
import { PROPOSER_BY_VALUE } from '../scenes.ts';

const SERVER_LIST = SERVERS.map((uid) => ({ uid }));
const PEAR_OUTLINE =
  'M0-30C10-30 11-18 15-10S25 2 25 11C25 23 13 27 0 27S-25 23-25 11C-25 2-19-2-15-10S-10-30 0-30Z';
const PLUM_OUTLINE = 'M0-20C14-27 26-14 26 2C26 17 14 27 0 27S-26 17-26 2C-26-14-14-27 0-20Z';
const MOUTHS = { happy: 'M-8 11Q0 20 8 11', waiting: 'M-6 14H6', sad: 'M-8 17Q0 8 8 17' };
type Mood = keyof typeof MOUTHS;

/** Returns CSS variables that colour a customer like the server that takes its booking. */
function customerColours(name: string): string {
  return hueVariables(SERVER_LIST, PROPOSER_BY_VALUE.get(name) ?? '');
}

/** Draws the customer with this name, centred on the origin before `transform`. */
function customer(name: string, mood: Mood, transform: string): SVGElement {
  const isPear = name === 'pear';
  const top = isPear ? -30 : -20;
  return svgElement(
    'g.customer',
    { transform, style: customerColours(name) },
    svgElement('path.stem', { d: `M0 ${top + 2}q0-8 5-12` }),
    svgElement('path.body', { d: isPear ? PEAR_OUTLINE : PLUM_OUTLINE }),
    svgElement('circle.eye', { cx: -8, cy: 2, r: 2.8 }),
    svgElement('circle.eye', { cx: 8, cy: 2, r: 2.8 }),
    svgElement('path.mouth', { d: MOUTHS[mood] }),
  );
}

/** Draws a seat from the front. A customer at the origin sits in it. */
function seat(transform = ''): SVGElement {
  return svgElement(
    'g.seat',
    { transform },
    svgElement('path', { d: 'M-24 40V54M24 40V54' }),
    svgElement('rect', { x: -31, y: -46, width: 62, height: 80, rx: 16 }),
    svgElement('rect', { x: -43, y: 4, width: 14, height: 36, rx: 7 }),
    svgElement('rect', { x: 29, y: 4, width: 14, height: 36, rx: 7 }),
    svgElement('rect', { x: -34, y: 25, width: 68, height: 17, rx: 7 }),
  );
}

function badge(isGood: boolean): SVGElement {
  return svgElement(
    'g.result-badge',
    { transform: 'translate(0 -48)' },
    svgElement('circle', { r: 16 }),
    svgElement('path', { d: isGood ? 'M-7 0L-2 6L8-6' : 'M-6-6L6 6M6-6L-6 6' }),
  );
}

/** Draws the seat with the customers that it was sold to: none, one, or two. */
export function seatView(chosen: readonly string[]): SVGElement {
  const [first, second] = chosen;
  const isGood = chosen.length === 1;
  let customers = [
    customer('plum', 'sad', 'translate(-62 32) scale(0.75)'),
    customer('pear', 'sad', 'translate(62 32) scale(0.75)'),
  ];
  if (first !== undefined) customers = [customer(first, 'happy', '')];
  if (first !== undefined && second !== undefined) {
    customers = [
      customer(first, 'sad', 'translate(-24 0) rotate(-20)'),
      customer(second, 'sad', 'translate(24 0) rotate(20)'),
    ];
  }
  const label = `the seat goes to ${chosen.length === 0 ? 'nobody' : chosen.join(' and ')}`;
  const className = `drawing result ${isGood ? 'good' : 'bad'}`;
  const props = { class: className, viewBox: '-84 -68 168 126', role: 'img', 'aria-label': label };
  return svgElement('svg', props, seat(), ...customers, badge(isGood));
}

function server(uid: Uid, x: number, y: number): SVGElement {
  return svgElement(
    'g.machine',
    { transform: `translate(${x} ${y})`, style: hueVariables(SERVER_LIST, uid) },
    svgElement('rect', { x: -46, y: -24, width: 92, height: 48, rx: 9 }),
    svgElement('path', { d: 'M-34 12H14M26 12h0M34 12h0' }),
    svgElement('text', { y: 0 }, `server ${uid}`),
  );
}

/** Draws a customer who sends a booking down to a server. */
function booking(name: string, x: number): SVGElement {
  return svgElement(
    'g.booking',
    { transform: `translate(${x} 0)`, style: customerColours(name) },
    svgElement('path.bubble', {
      d: 'M-46 8H46q10 0 10 10V32q0 10-10 10H8L0 51L-8 42H-46q-10 0-10-10V18q0-10 10-10Z',
    }),
    svgElement('text', { y: 30 }, 'Book it for me!'),
    customer(name, 'waiting', 'translate(0 104) scale(1.15)'),
    svgElement('text.name', { y: 155 }, name),
    svgElement('path.request', { d: 'M0 166V208M-7 200L0 209L7 200' }),
  );
}

/** Draws the problem: each customer books the same seat through a different server. */
export function problemView(): SVGElement {
  const label =
    'Two customers, plum and pear, book the last seat: plum through server A, pear through ' +
    'server B. Servers A, B and C are connected to each other.';
  return svgElement(
    'svg.drawing.whole',
    { viewBox: '0 0 360 356', role: 'img', 'aria-label': label },
    svgElement('path.network', { d: 'M62 240H298L180 324Z' }),
    seat('translate(180 88)'),
    svgElement('text.unknown', { x: 180, y: 96 }, '?'),
    svgElement('text.caption', { x: 180, y: 164 }, 'the last seat'),
    svgElement('text.caption', { x: 180, y: 272 }, 'Who gets it?'),
    booking('plum', 62),
    booking('pear', 298),
    server('A', 62, 240),
    server('B', 298, 240),
    server('C', 180, 324),
  );
}
