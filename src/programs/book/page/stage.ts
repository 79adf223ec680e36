/// <reference lib="dom" />
/** The playground's stage, inside a page of the book. A shadow root keeps their styles apart. */

import { colourDeclarations } from '../../../learn/playground/colours.ts';
import { MessageAnimator } from '../../../learn/playground/stage/message-animator.ts';
import type { Scene, SceneServer } from '../../../learn/playground/stage/scene.ts';
import { drawStage } from '../../../learn/playground/stage/stage-view.ts';
import type { HarmedServer } from '../../../simulator/stories/consequence.ts';
import type { Picture, RecordedScene } from '../stories/results.ts';
import { h } from './dom.ts';

/** More servers need smaller cards. */
const MAX_SERVERS_WITH_LARGE_CARDS = 3;

/** The bundle of `style/shadow-stage.css`, which `assets.ts` inserts. */
declare const STAGE_STYLE: string;
const STYLE = new CSSStyleSheet();
STYLE.replaceSync(STAGE_STYLE);

const COLOURS = new CSSStyleSheet();
COLOURS.replaceSync(`
.stage { ${colourDeclarations('light')} }
[data-theme=dark] .stage { ${colourDeclarations('dark')} }`);
document.adoptedStyleSheets.push(COLOURS);

/** The servers to mark: the one that acts, and those at which the run has gone wrong. */
interface Marks {
  readonly uid?: string | undefined;
  readonly harmed: readonly HarmedServer[];
}

/** Returns the changes to a card. The note takes the place of its votes and an empty instance. */
function showHarm({ chain }: SceneServer, { note }: HarmedServer): Partial<SceneServer> {
  const endsEmpty = chain.length > 1 && chain.at(-1)?.value === '';
  return { chain: endsEmpty ? chain.slice(-2, -1) : chain, votes: null, notes: [`✗ ${note}`] };
}

export class Stage {
  readonly element = h('div.stage', { role: 'group', 'aria-label': 'The servers at this line' });
  readonly #picture = h('div.frame');
  readonly #animator = new MessageAnimator(this.#picture);
  #scene: Scene | null = null;

  constructor() {
    const root = this.element.attachShadow({ mode: 'open' });
    root.adoptedStyleSheets = [STYLE];
    root.append(this.#picture);
    // Drawing can change the height, so only a new width is a reason to draw again.
    let widthPx = 0;
    new ResizeObserver(() => {
      if (this.element.clientWidth !== widthPx) requestAnimationFrame(() => this.#draw());
      widthPx = this.element.clientWidth;
    }).observe(this.element);
  }

  /** Shows a scene, with the picture's message in full. */
  show(recorded: RecordedScene, { message }: Picture, marks: Marks): void {
    const isCrowded = recorded.servers.length > MAX_SERVERS_WITH_LARGE_CARDS;
    const others = recorded.messages.filter(({ name }) => !isCrowded && name !== message?.name);
    this.#scene = {
      ...recorded,
      // Who is master matters more here than the master's round, which its card shows anyway.
      servers: recorded.servers.map((server) => {
        const isMaster = server.role === 'master' && server.condition === 'running';
        const harm = marks.harmed.find(({ uid }) => uid === server.uid);
        return {
          ...server,
          ...(isMaster && { headline: 'is master' }),
          ...(harm && showHarm(server, harm)),
          marks: [...(marks.uid === server.uid ? ['current'] : []), ...(harm ? ['harmed'] : [])],
        };
      }),
      owners: new Map(recorded.owners),
      messages: message === null ? others : [...others, message],
      next: message?.name ?? null,
      quorumLabel: '', // the text may not have introduced quorums yet
      alarm: null, // the verdict below the stage says what has gone wrong
    };
    this.#draw();
    this.#animator.animateSend();
  }

  #draw(): void {
    if (this.#scene === null || this.element.clientWidth === 0) return;
    drawStage(this.#picture, this.#scene);
  }
}
