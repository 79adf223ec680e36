/**
 * The CSS of the picture of the cluster, shared by lessons, exercises and free play. The picture
 * (the *stage*) shows the chosen values, a card for each server, and the messages in flight.
 *
 * The colours are CSS variables:
 *
 * - `--hue` is a server's colour, `--pale` a pale form of it, and `--onHue` the text on it.
 * - `--ink` is for text, `--label` and `--quiet` for secondary text, and `--guide` for borders.
 * - `--background`, `--panel` and `--paleDown` (for a server that is not running) are backgrounds.
 * - `--hue0` is the first colour of the servers' palette.
 * - `--good` marks chosen values, and `--trouble` faults and violations.
 *
 * `pxToRem` converts `px` lengths to `rem`. Lengths inside an SVG are written as uppercase `PX`,
 * which it does not convert.
 */
import { declareVariables, THEMES, type ThemeName } from '../../trace/diagram/palette.ts';
import { pxToRem } from './px-to-rem.ts';

/**
 * `--label` is for secondary text. Its contrast is at least 4.5:1 against the background tint of
 * each server.
 */
const PAGE_COLOURS: Readonly<Record<ThemeName, string>> = {
  light: `--panel: #f4f7f9; --strong: #1a1a1a; --onStrong: #ffffff; --good: #05683b;
    --label: #505050;`,
  dark: `--panel: #1b2024; --strong: #eceff1; --onStrong: #14181b; --good: #7fd6a4;
    --label: #c4cacd;`,
};

/** Returns the CSS declarations of the colours that the stage needs. */
export function colourDeclarations(name: ThemeName): string {
  return `color-scheme: ${name}; ${declareVariables(THEMES[name])} ${PAGE_COLOURS[name]}`;
}

export const STAGE_STYLE = pxToRem(`
.scene { position: absolute; left: 0; right: 0; }
/* The row of chosen values. A collision is two values chosen in one instance: a violation. */
.chosen-strip { position: absolute; inset: 0 0 auto; display: flex; gap: 0.6em; align-items: center;
  justify-content: center; padding: 0 8px; line-height: 1.2; white-space: nowrap;
  border-bottom: 1px solid var(--guide); background: var(--background); }
.chosen-strip > span { color: var(--label); font-size: max(11px, 0.8em); }
.chosen-strip ol { display: flex; gap: 0.35em; align-items: center; min-width: 0; height: 100%;
  margin: 0; padding: 0; list-style: none; }
.chosen-strip li { display: flex; gap: 0.35em; align-items: center; min-width: 0; height: 72%;
  padding: 0 0.55em; border: 2px solid var(--good); border-radius: 0.5em;
  background: var(--background); }
.chosen-strip li > i { font-style: normal; font-size: max(11px, 0.8em); color: var(--label); }
.chosen-strip .value { overflow: hidden; text-overflow: ellipsis; font-weight: bold; }
.chosen-strip svg { flex: none; width: 1.15em; height: 1.15em; }
.chosen-strip .badge { fill: var(--good); }
.chosen-strip .glyph { fill: none; stroke: var(--background); stroke-width: 3PX;
  stroke-linecap: round; stroke-linejoin: round; }
.chosen-strip .empty-slot { flex: none; border: 1.5px dashed var(--quiet); color: var(--label); }
.chosen-strip.violated { border-bottom: 2px solid var(--trouble); background:
  repeating-linear-gradient(135deg, var(--trouble) 0 7px, var(--background) 7px 16px); }
.chosen-strip.violated > span { padding: 0.2em 0.4em; border-radius: 0.4em;
  background: var(--background); }
.chosen-strip .collision { flex: none; gap: 0; height: 88%; border: 3px solid var(--trouble); }
.chosen-strip .repeat { border: 3px solid var(--trouble); color: var(--trouble); }
.collision > i { margin-right: 0.5em; }
.collision .value { max-width: 7em; padding: 0.1em 0.7em; border: 2px solid var(--ink);
  border-radius: 0.3em; background: var(--background); transform: rotate(9deg); }
.collision svg + .value { transform: rotate(-9deg); }
.chosen-strip .collision svg { z-index: 1; width: 2.7em; height: 2.7em; margin: 0 -0.55em; }
.chosen-strip .collision .badge { fill: var(--trouble); stroke: var(--background); }
.violation-banner { position: absolute; left: 16px; right: 16px; height: 42px; margin: 8px 0 0;
  display: grid; align-content: center; padding: 0 14px; overflow: hidden;
  font-size: 15px; line-height: 1.2; font-weight: bold; color: var(--trouble);
  border: 2px solid var(--trouble); border-radius: 10px; background: var(--background); }
.violation-banner.below { left: 6px; right: 6px; bottom: 2px; font-size: 13px; }
/* The network. A connection that is cut in one direction has the class "half". */
.connections { position: absolute; inset: 0; width: 100%; height: 100%; }
.connection .hit-area { stroke: transparent; stroke-width: 18; }
.connection .visible-line { stroke: var(--quiet); stroke-width: 1.5; opacity: 0.5; }
.connection[role] { cursor: pointer; }
.connection[role]:hover .visible-line, .connection:focus .visible-line { stroke-width: 4;
  opacity: 1; }
.connection:focus { outline: none; }
.connection:focus-visible .visible-line { stroke: var(--hue0); stroke-width: 5; }
.connection.cut .visible-line, .connection.half .visible-line { stroke: var(--trouble);
  stroke-dasharray: 2 6; opacity: 1; }
.connection .cut-label { fill: var(--trouble); font-size: 13PX; text-anchor: middle;
  paint-order: stroke;
  stroke: var(--panel); stroke-width: 5; }
/* A "group" outlines the servers that accepted the same value, or promised the same id. */
.connections .group { fill: var(--hue); stroke: var(--hue); stroke-linejoin: round; opacity: 0.13; }
.connections .group rect { stroke: none; }
.connections .group.promised { opacity: 0.08; }
.arrow-shaft { fill: none; stroke: var(--hue); stroke-width: 2.5; }
.arrowhead { fill: var(--hue); }
/* A small symbol for a message in flight. An "answer" is the reply to an EPaxos pre-accept. */
.message-marker { fill: var(--hue); stroke: var(--hue); stroke-width: 1.2; opacity: 0.75; }
.message-marker:is(.prepare, .promise, .nack, .pre-accept, .answer) { fill: var(--background); }
button:is(.server, .chip, .next-message, .more) { min-height: 0; }
/* A server's card. It is "busy" while the server proposes, and "shared" if it is in two quorums. */
.server { position: absolute; display: flex; flex-direction: column; gap: 4px; overflow: hidden;
  padding: 7px 9px; text-align: left; font-size: 12px; line-height: 1.25;
  border: 2px solid var(--guide); border-radius: 12px; background: var(--background); }
.server.busy { border-color: var(--hue); }
.server.master { border-color: var(--hue); background: var(--pale); }
.server.shared { border-color: var(--ink); box-shadow: 0 0 0 5px
  color-mix(in srgb, var(--ink) 22%, transparent); }
/* An "absent" server was never started. The machine of one that is "asleep" is suspended. */
.server:is(.down, .absent, .paused, .asleep) { border-style: dashed; border-color: var(--quiet);
  background: repeating-linear-gradient(135deg, var(--background) 0 7px,
  var(--paleDown) 7px 14px) var(--background); }
/* Servers without a vote: a non-voting member, a non-member, and a removed member. */
.server.passive { border-style: double; border-width: 4px; padding: 5px 7px; }
.server.unknown { border-style: dotted; }
.server.removed { border-style: dotted; border-color: var(--quiet); }
/* An element is "lit" while the pointer is on a related one. */
.server.lit { outline: 3px solid var(--hue); }
.headline { display: flex; gap: 7px; align-items: center; min-width: 0; flex: none; }
.headline b { overflow: hidden; text-overflow: ellipsis; white-space: nowrap; flex: 1; }
/* The "tag" shows the server's name. */
.tag { flex: none; min-width: 20px; text-align: center; border-radius: 12px; font-weight: bold;
  border: 2px solid var(--hue); background: var(--hue); color: var(--onHue); line-height: 1.1; }
.down .tag, .absent .tag { opacity: 0.6; }
.passive .tag, .unknown .tag, .removed .tag { background: var(--background); color: var(--ink); }
.unknown .tag { border-style: dashed; }
.removed .tag { text-decoration: line-through; }
.lease { width: 18px; height: 18px; flex: none; }
.lease circle { fill: none; stroke-width: 4; stroke: var(--guide); }
.lease .remaining { stroke: var(--hue); transform: rotate(-90deg); transform-origin: 9PX 9PX; }
.chain { display: grid; grid-auto-flow: column; grid-auto-columns: minmax(0, 1fr); gap: 5px;
  flex: none; }
.instance { border: 1px dashed var(--quiet); border-radius: 5px; padding: 1px 5px; min-width: 0;
  background: var(--background); }
.instance.chosen { border: 1px solid var(--good); }
.instance > * { display: block; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
.instance i { font-style: normal; font-size: 11px; color: var(--label); }
.instance i span { display: inline; }
.client-value, .next-message b, .chip b { color: color-mix(in srgb, var(--hue) 82%, var(--ink)); }
.client-value { white-space: nowrap; }
/* Votes: one slot per server. A vote makes a slot "full". A quorum requires the "needed" ones. */
.votes { display: block; flex: none; min-width: 0; }
.server small, .notes { display: block; font-size: 11px; color: var(--label); overflow: hidden;
  text-overflow: ellipsis; white-space: nowrap; }
.slots { display: flex; gap: 5px; }
.slot { flex: 1; height: 17px; border: 1.5px solid var(--guide); border-radius: 5px;
  text-align: center; font-size: 11px; font-weight: bold; line-height: 14px; }
.slot.needed { border: 1.5px dashed var(--hue); }
.slot.full { background: var(--hue); border-color: var(--hue); color: var(--onHue); }
/* The size classes of the cards. */
.wide .server { padding: 9px 12px; font-size: 14px; gap: 6px; border-radius: 14px; }
.wide .tag { min-width: 26px; line-height: 22px; border-radius: 14px; }
.wide .instance { padding: 2px 7px; font-size: 13px; }
.wide .instance > span { white-space: normal; max-height: 33px; }
.wide .instance .client-value { white-space: normal; }
.wide .instance i, .wide small, .wide .notes { font-size: 12px; }
.wide .slot { height: 22px; font-size: 13px; line-height: 19px; }
.wide .lease { width: 22px; height: 22px; }
.medium .server { gap: 3px; padding: 5px 8px; }
.medium .headline { gap: 4px; }
.medium .votes small, .medium .instance i span { display: none; }
.medium .chain { grid-auto-flow: row; gap: 2px; }
.medium .instance { display: flex; gap: 5px; }
.medium .instance i { flex: none; }
/* "marks" is the legend's entry for the message markers. */
:is(.medium, .small) ~ .legend .marks { display: none; }
:is(.small, .narrow) .server { font-size: 11px; padding: 4px 6px; gap: 2px; border-radius: 8px; }
:is(.small, .narrow) :is(.votes, .instance i span) { display: none; }
:is(.small, .narrow) .tag { min-width: 16px; }
:is(.small, .narrow) .instance { padding: 0 4px; }
:is(.small, .narrow) .instance:only-child { display: flex; gap: 4px; }
:is(.small, .narrow) .instance:only-child i { flex: none; }
:is(.small, .narrow) .headline { gap: 4px; }
/* Messages: the next one is large, the others are small "chips", and "more" counts the rest. */
.next-message { position: absolute; display: grid; align-content: center; text-align: center;
  padding: 2px 6px; border: 2px solid var(--hue); border-radius: 12px; line-height: 1.35;
  font-size: 14px; background: var(--background); white-space: nowrap; overflow: hidden;
  box-shadow: 0 0 0 6px color-mix(in srgb, var(--hue) 16%, transparent); }
.next-message b { white-space: pre; }
.next-message span { font-size: 12px; }
.next-message .client-value { font-weight: normal; }
:is(.medium, .small) .next-message { font-size: 12px; padding: 2px 0; }
:is(.medium, .small) .next-message span { font-size: 11px; }
.message-stack { position: absolute; display: flex; flex-direction: column; gap: 2px; }
.message-stack .last { display: flex; gap: 4px; }
.message-stack .last .chip { flex: 1; }
.chip { height: 26px; min-width: 0; padding: 0 8px; border: 2px solid var(--hue);
  border-radius: 13px; font-size: 12px; line-height: 20px; background: var(--background);
  white-space: nowrap; overflow: hidden; text-overflow: ellipsis; text-align: left;
  touch-action: none; }
.chip.prepare, .chip.promise { border-style: dashed; }
.chip.nack { border-style: dotted; }
.chip .to { color: var(--label); }
.chip.next { box-shadow: 0 0 0 5px color-mix(in srgb, var(--hue) 25%, transparent); }
.chip.lit { box-shadow: 0 0 0 3px var(--guide); }
.chip.dragged { z-index: 6; cursor: grabbing; }
.more { font-size: 12px; height: 26px; min-width: 36px; padding: 0 6px; line-height: 20px;
  border: 2px dotted var(--quiet); border-radius: 13px; }
.more.standalone { position: absolute; }
.legend { position: absolute; left: 10px; right: 10px; bottom: 4px; margin: 0; display: flex;
  flex-wrap: wrap; gap: 0 18px; justify-content: center; font-size: 13px; line-height: 19px;
  white-space: nowrap; }
.legend i { display: inline-block; width: 13px; height: 13px; border-radius: 4px; margin-right: 6px;
  vertical-align: -2px; background: color-mix(in srgb, var(--hue) 55%, var(--background)); }
.legend .promised i { background: color-mix(in srgb, var(--hue) 20%, var(--background));
  border: 1.5px dashed var(--hue); }
.legend .marks { color: var(--quiet); }
/* Forced colours (high contrast) remove backgrounds and shadows, so these marks replace them. */
@media (forced-colors: active) {
  .chip.next, .chip.lit, .server:is(.shared, .diverging, .lit, .current) {
    outline: 3px solid Highlight; outline-offset: 1px; }
  :is(.chip, .server):is(.next, .lit, .shared):focus-visible { outline-style: double;
    outline-width: 6px; }
  .connections .group, .connections .group.promised { opacity: 0.35; }
  .connection .visible-line { opacity: 1; }
  .legend i { forced-color-adjust: none; }
}
@media (prefers-reduced-motion: no-preference) {
  .next-message { animation: glow 2s ease-in-out infinite alternate; }
  @keyframes glow { to { box-shadow: 0 0 0 10px color-mix(in srgb, var(--hue) 20%, transparent); } }
  .chip, .message-stack { transition: left 0.15s, top 0.15s; }
}
`);
