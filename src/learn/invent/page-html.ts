/** The HTML containers of "Invent it", which the script fills, and their CSS. */
import { pxToRem } from '../playground/px-to-rem.ts';

export const INVENT_CONTAINERS = [
  '<div id="invent">',
  '<header id="invent-top"></header>',
  '<main id="invent-questions" tabindex="-1"></main>',
  '<section id="invent-verdict" aria-label="what goes wrong" aria-live="polite"></section>',
  '<section id="invent-stage" aria-label="servers"></section>',
  '<section aria-label="how far your answers get"><ol id="invent-trials"></ol></section>',
  '<footer id="invent-steps"></footer>',
  '</div>',
];

export const INVENT_STYLE = pxToRem(`
#invent { height: 100%; display: grid; font-size: 15px; line-height: 1.45;
  grid-template: 56px auto minmax(0, 1fr) auto 84px / 430px minmax(0, 1fr); }
#invent button:not(.scene *) { border-color: var(--guide); border-radius: 9px; padding: 7px 14px;
  font-size: 14px; }
#invent button:not(.scene *):hover { border-color: var(--quiet); }
#invent-top { grid-column: 1 / -1; display: flex; align-items: center; padding: 0 24px;
  justify-content: space-between; border-bottom: 1px solid var(--guide); }
#invent-top h1 { font-size: 16px; }
#invent-questions { grid-area: 2 / 1 / 5 / 2; overflow: auto; padding: 16px 26px 10px;
  border-right: 1px solid var(--guide); }
#invent h2 { font-size: 21px; line-height: 1.2; letter-spacing: -0.01em; color: var(--ink);
  margin: 0 0 8px; }
#invent-questions .kicker { margin: 0 0 2px; }
#invent-questions > p { font-size: 14px; line-height: 1.4; }
.ask { margin: 6px -10px 0; padding: 3px 10px 5px; border-radius: 12px; }
.ask p { font-weight: bold; margin: 0 0 4px; }
.answers { display: grid; gap: 4px; }
.answers.brief { grid-template-columns: repeat(3, 1fr); }
#invent .answers button { text-align: left; padding: 4px 13px; }
#invent .answers [aria-pressed=true] { border-color: var(--strong); font-weight: bold;
  box-shadow: inset 0 0 0 1px var(--strong); }
.ask.blamed { background: color-mix(in srgb, var(--trouble) 9%, var(--background)); }
#invent .blamed [aria-pressed=true] { border-color: var(--trouble); color: var(--trouble);
  box-shadow: inset 0 0 0 1px var(--trouble); }
#invent-verdict { grid-area: 2 / 2; padding: 18px 32px 0; min-height: 118px;
  background: var(--background); }
#invent-verdict h3 { font-size: 20px; line-height: 1.25; margin: 0 0 4px; color: var(--quiet); }
#invent-verdict p { margin: 0 0 4px; }
#invent .bad { color: var(--trouble); }
#invent .good { color: var(--good); }
#invent-verdict .why { font-weight: bold; }
#invent-verdict .said { color: var(--quiet); }
#invent-stage { grid-area: 3 / 2; position: relative; overflow: hidden; min-width: 0;
  background: radial-gradient(circle at 50% 45%, var(--background), var(--panel)); }
#invent .instance i { font-size: 0; }
#invent .small .instance { display: flex; gap: 5px; }
#invent .instance i::before { content: 'accepted'; font-size: 10px; }
#invent > :has(#invent-trials) { grid-area: 4 / 2; }
#invent-trials { display: grid; grid-template-columns: repeat(5, 1fr); gap: 8px;
  list-style: none; margin: 0; padding: 8px 32px 14px; background: var(--panel); font-size: 13px; }
#invent-trials li { border-top: 4px solid var(--guide); padding-top: 5px; color: var(--label); }
#invent-trials .good { border-color: var(--good); }
#invent-trials .bad { border-color: var(--trouble); font-weight: bold; }
#invent-trials .now { border-color: var(--quiet); }
#invent-steps { grid-area: 5 / 1 / 6 / -1; display: flex; gap: 16px; align-items: center;
  padding: 0 24px; border-top: 1px solid var(--guide); }
#invent #invent-steps .strong { font-size: 17px; font-weight: bold; padding: 13px 24px;
  min-width: 264px; border-radius: 11px; border-color: var(--strong); }
.trying { position: absolute; inset: 45% 0 auto; text-align: center; color: var(--quiet); }
.paxos { position: absolute; inset: 0; display: grid; place-content: safe center; font-size: 16px;
  padding: 0 24px; overflow: auto; }
.paxos > * { max-width: 560px; }
.paxos li { margin-bottom: 6px; }
@media (max-width: 1100px) {
  #invent { grid-template-columns: 350px minmax(0, 1fr); }
  #invent-verdict, #invent-trials { padding-left: 18px; padding-right: 18px; }
}
@media (max-width: 760px) and (min-height: 501px), (max-width: 1100px) and (orientation: portrait) {
  #invent { grid-template: 48px auto minmax(0, 12fr) auto minmax(0, 8fr) auto / minmax(0, 1fr); }
  #invent-top { padding: 0 10px 0 14px; }
  #invent-top .buttons, #invent-steps button { flex-wrap: nowrap; white-space: nowrap; }
  #invent-top button { padding: 5px 10px; }
  [data-key=invent-theme], [data-key=share-invent], #invent-steps .steps { display: none; }
  #invent-verdict { grid-area: 2 / 1; padding: 8px 16px 0; min-height: 92px; font-size: 14px;
    line-height: 1.35; }
  #invent-verdict h3 { font-size: 17px; }
  #invent-verdict .why { font-weight: normal; }
  #invent-stage { grid-area: 3 / 1; }
  #invent > :has(#invent-trials) { grid-area: 4 / 1; }
  #invent-trials { padding: 4px 12px 6px; gap: 4px; font-size: 12px; line-height: 1.2;
    white-space: nowrap; }
  #invent-trials li:not(.bad, .now) { font-size: 0; }
  #invent-questions { grid-area: 5 / 1; border: 0; border-top: 1px solid var(--guide);
    padding: 10px 18px; }
  #invent-questions .kicker { display: none; }
  #invent h2 { font-size: 18px; }
  #invent .answers button { padding-top: 8px; padding-bottom: 8px; }
  #invent-steps { grid-area: 6 / 1; padding: 8px 12px; gap: 8px; min-height: 74px; }
  #invent #invent-steps .strong { flex: 1; min-width: 0; padding: 11px 4px; font-size: 15px;
    line-height: 1.2; white-space: normal; }
  .paxos { padding: 8px 18px; font-size: 14px; }
}
@media (max-height: 500px) and (orientation: landscape) {
  #invent { height: max(100%, 390px);
    grid-template: 36px auto minmax(150px, 1fr) auto 50px / 34% minmax(0, 1fr); }
  #invent :is(#invent-top, #invent-steps) button { padding: 2px 10px; }
  #invent-questions { padding: 8px 16px; }
  #invent h2 { font-size: 17px; }
  #invent-verdict { padding: 4px 14px 0; min-height: 66px; font-size: 13px; line-height: 1.25;
    overflow: auto; }
  #invent-verdict h3 { font-size: 15px; margin: 0; }
  #invent-verdict p { margin: 0; }
  #invent-trials { padding: 0 14px 4px; font-size: 0; }
  #invent-trials li { padding: 0; }
  #invent-steps { padding: 0 12px; gap: 8px; position: sticky; bottom: 0;
    background: var(--background); }
  #invent #invent-steps .strong { font-size: 15px; padding: 7px 12px; }
  .paxos { font-size: 13px; }
}
`);
