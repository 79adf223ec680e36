/**
 * The CSS of the lessons: an uncluttered layout with one column of text, one picture of the cluster
 * (the stage) and one main button. `pxToRem` converts each `px` length to `rem`; a length written
 * with an upper-case `PX` stays in pixels.
 *
 * The colours are CSS variables: `--ink` is for text, `--label` and `--quiet` for secondary text,
 * `--guide` for borders, `--strong` for primary buttons and highlights, and `--trouble` for errors.
 * `--hue` is a server's colour. `stage-style.ts` styles the picture itself (`.scene`).
 */
import { pxToRem } from './px-to-rem.ts';

export const LESSON_STYLE = pxToRem(`
#lessons { height: 100%; display: grid; font-size: 15px; line-height: 1.5;
  grid-template: 56px minmax(0, 1fr) auto auto / 376px minmax(0, 1fr) 308px; }
#lessons button:not(.scene *), #lessons select { border-color: var(--guide); border-radius: 9px;
  padding: 7px 14px; font-size: 14px; }
#lessons button:not(.scene *):hover { border-color: var(--quiet); }
/* Primary buttons. */
#lessons button.strong { background: var(--strong); border-color: var(--strong); }
#lesson-top { grid-column: 1 / -1; display: flex; gap: 16px; align-items: center;
  justify-content: space-between; padding: 0 24px; border-bottom: 1px solid var(--guide); }
#lesson-top h1 { font-size: 16px; }
.lesson-nav { display: flex; gap: 14px; align-items: center; min-width: 0; }
#lessons .lesson-nav select { border-color: transparent; text-align: center; color: var(--quiet); }
/* Progress dots: one per lesson, and one per step of the open lesson. */
.lesson-dots, .steps { display: flex; align-items: center; gap: 9px; }
.lesson-dots i, .steps i { width: 9px; height: 9px; border-radius: 5px; background: var(--guide); }
.lesson-dots .done { background: var(--quiet); }
.lesson-dots .here { width: 26px; background: var(--strong); }
#lesson-text { overflow: auto; font-size: 16px; padding: 28px 30px 20px;
  border-right: 1px solid var(--guide); }
#lesson-text p { margin: 0 0 12px; }
#lesson-text h2 { font-size: 25px; line-height: 1.25; letter-spacing: -0.01em; color: var(--ink);
  margin: 2px 0 14px; }
/* The small label above a heading. */
.kicker { font-size: 13px; letter-spacing: 0.06em; text-transform: uppercase; color: var(--quiet); }
em { font-style: normal; font-weight: bold; }
.question { background: var(--panel); border-radius: 14px; padding: 16px 18px 10px;
  margin-top: 18px; }
.question > p:first-child { font-weight: bold; }
#lessons .question button { display: block; width: 100%; text-align: left; margin-bottom: 8px;
  padding: 9px 14px; background: var(--background); }
#lessons .question [aria-pressed=true] { box-shadow: 0 0 0 2px var(--strong); }
/* The feedback on an answer or a move. */
.verdict { border-left: 4px solid var(--quiet); background: var(--panel);
  border-radius: 0 10px 10px 0; padding: 10px 14px; margin: 0 0 16px; font-size: 14px; }
.verdict.right { border-color: var(--good); }
.verdict.wrong { border-color: var(--trouble); }
.quorums { list-style: none; display: flex; flex-wrap: wrap; gap: 8px; padding: 0;
  margin: 16px 0 0; }
.quorums li { flex: 1 1 86px; border: 1px solid var(--guide); border-radius: 10px;
  padding: 7px 10px; font-size: 13px; }
.quorums li > b { display: block; }
.quorums .now { border: 2px solid var(--strong); padding: 6px 9px; }
.follow-up .quiet { font-size: 13px; margin-top: 4px; }
#lesson-stage { position: relative; overflow: hidden; min-width: 0;
  background: radial-gradient(circle at 50% 45%, var(--background), var(--panel)); }
/* The space-time diagram. */
#lesson-time h3 { font-size: 13px; margin: 0 16px 12px; }
#lesson-time { border-left: 1px solid var(--guide); padding: 18px 0 0; overflow: hidden; }
.lane { stroke: var(--guide); stroke-dasharray: 2 4; }
.lane-header { font-weight: bold; font-size: 14PX; text-anchor: middle; }
.arrow { stroke-width: 2.5PX; fill: none; }
.arrow.first-phase { stroke-dasharray: 6 4; stroke-width: 1.8PX; }
.event-label, .here, .earlier { font-size: 11.5PX; fill: var(--ink); }
.label-background { fill: var(--background); }
.earlier { fill: var(--quiet); }
.event-label.chosen, .here { font-weight: bold; }
.event-label.trouble { fill: var(--trouble); }
/* The bar of buttons. */
#lesson-steps { grid-area: 4 / 1 / 5 / -1; display: flex; flex-wrap: wrap; gap: 10px 18px;
  align-items: center; min-height: 84px; padding: 12px 24px; border-top: 1px solid var(--guide); }
.submit-buttons { display: flex; gap: 8px; align-items: center; margin-left: auto;
  color: var(--label); }
.submit-buttons button { font-weight: bold; }
.hints button, .verdict button { margin-top: 8px; }
.hints { margin-bottom: 12px; }
.in-flight { display: grid; grid-template-columns: repeat(auto-fill, minmax(150px, 1fr)); gap: 4px;
  margin: 0 0 10px; }
#lessons .in-flight button.chip { height: 30px; padding: 0 8px; border-color: var(--hue);
  border-radius: 15px; font-size: 12px; touch-action: auto; }
.in-flight .chip.next { font-weight: bold; box-shadow: 0 0 0 2px var(--hue); }
#lessons #lesson-steps .strong { font-size: 17px; font-weight: bold; padding: 13px 24px;
  min-width: 244px; border-radius: 11px; }
.steps { flex: 1; }
.steps i { background: var(--background); border: 2px solid var(--guide); width: 12px; height: 12px;
  border-radius: 7px; }
.steps .done, .steps .here { background: var(--strong); border-color: var(--strong); }
.steps .here { box-shadow: 0 0 0 4px var(--guide); }
/* The servers' terminal lines. */
#lesson-lines { grid-area: 3 / 1 / 4 / -1; height: 168px; margin: 0; padding: 8px 24px;
  border-top: 1px solid var(--guide); }
#lesson-lines[hidden] { display: none; }
dialog.share { width: min(520px, 94vw); font-size: 15px; }
dialog.share input { width: 100%; margin-bottom: 10px; padding: 8px; }
dialog.share button { padding: 8px 18px; }
dialog .warning { border-left: 4px solid var(--quiet); padding: 6px 10px;
  background: var(--panel); }
@media (max-width: 1300px) {
  #lessons { grid-template-columns: 344px minmax(0, 1fr) 260px; }
  #lesson-text { padding: 20px 24px; }
  #lesson-text h2 { font-size: 22px; }
}
@media (max-width: 1100px) {
  #lessons { grid-template-columns: 320px minmax(0, 1fr); }
  #lesson-time, .lesson-dots { display: none; }
  .steps { gap: 5px; }
  .steps i { width: 9px; height: 9px; }
  #lesson-top h1 { position: absolute; clip-path: inset(50%); }
  #lesson-top { padding: 0 10px 0 6px; }
  #lesson-top button { white-space: nowrap; }
  #lessons .lesson-nav select { padding-right: 26px; text-overflow: ellipsis; }
}
@media (max-width: 1100px) and (orientation: portrait) {
  #lessons { grid-template: 52px minmax(0, 11fr) minmax(0, 9fr) auto auto / minmax(0, 1fr); }
  #lesson-stage { grid-row: 2; }
  #lesson-text { grid-row: 3; border: 0; border-top: 1px solid var(--guide); }
  #lesson-lines { grid-area: 4 / 1; }
  #lesson-steps { grid-area: 5 / 1; }
}
@media (max-width: 760px), (max-height: 500px) {
  #lesson-text { padding: 10px 16px 6px; font-size: 15px; }
  #lesson-text h2 { font-size: 19px; margin-bottom: 8px; }
  #lesson-text p { margin-bottom: 8px; }
  .question { margin-top: 10px; padding: 12px 14px 6px; }
  #lesson-top { gap: 4px; }
  #lesson-top .buttons { flex: none; }
  #lessons #lesson-top button { padding: 7px 9px; }
  .steps, #lesson-steps [data-key=lines], [data-key=lesson-theme] { display: none; }
  #lesson-text:has(.question:not(.follow-up)) .kicker { display: none; }
  #lesson-steps .submit-buttons { flex: 1 1 0; justify-content: flex-end; gap: 4px;
    font-size: 12px; }
  .submit-buttons > span { text-align: right; line-height: 1.2; }
  #lessons #lesson-steps :is([data-key=drop], [data-key=wait]) { padding: 7px 8px; }
  #lessons .submit-buttons:has(:nth-of-type(4)) button { padding: 7px 9px; }
  #lesson-stage .small .server:not(:has(.instance + .instance)) .headline b { white-space: normal;
    font-weight: normal; line-height: 1.05; }
  #lesson-steps { min-height: 0; padding: 8px 12px; gap: 8px; }
  #lessons #lesson-steps .strong { flex: 1 1 232px; min-width: 0; padding: 11px 4px;
    font-size: 15px; white-space: nowrap; }
}
@media (max-width: 440px) {
  #lesson-top:has(a) .buttons { gap: 3px; font-size: 13px; }
  #lessons #lesson-top:has(a) button { padding: 7px 5px; font-size: inherit; }
}
@media (max-height: 500px) {
  #lessons { grid-template: 44px minmax(0, 1fr) auto auto / 300px minmax(0, 1fr); }
  #lesson-top { min-height: 0; }
}
`);
