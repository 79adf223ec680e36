/** Draws the committed pictures. The figures follow the pages' listings, so update those first. */

import { buildGames } from '../../../src/learn/textbook/game.ts';
import { buildDiagram } from '../../../src/trace/diagram/diagram.ts';
import { THEMES, type Theme } from '../../../src/trace/diagram/palette.ts';
import { renderSvg } from '../../../src/trace/diagram/picture.ts';
import { CHAPTERS, parseListings, readBookFile } from '../../support/book.ts';
import { eventsOfStory } from '../../support/diagram-inputs.ts';
import type { DerivedFile } from './derived-file.ts';
import { drawGameFigure } from './game-figure.ts';
import { drawLiveFigure } from './live-figure.ts';
import { drawRoundFigure } from './round-figure.ts';
import { drawStoryFigure } from './story-figure.ts';

/** One diagram of each kind is stored, so that a change in the drawing shows in a diff. */
const GOLDEN_DIAGRAMS = [
  '03-orphan',
  '11-lease-granted-renewed-handed-back',
  '52-a-server-joins',
  '71-one-key-at-two-servers',
];

/** A diagram of this width can be read beside the book's code pane without scrolling. */
const SHOWN_WIDTH_PX = 560;

/** Returns the golden diagrams, and the generated pictures that the pages show. */
export function listPictures(): DerivedFile[] {
  const golden = GOLDEN_DIAGRAMS.map((name) => {
    return {
      path: `src/docs/pictures/diagrams/${name}-light.svg`,
      derive: () => drawDiagram(name, THEMES.light),
    };
  });
  const round = inBothThemes('src/docs/pictures/round', drawRoundFigure);
  const live = inBothThemes('src/docs/pictures/moving/live-log', drawLiveFigure);
  return [...golden, ...round, ...live, ...CHAPTERS.flatMap(picturesOn)];
}

function picturesOn(page: string): DerivedFile[] {
  const text = readBookFile(page);
  const images = text.matchAll(
    /image::\S*?(pictures\/diagrams\/|pictures\/stories\/|takeover-)(\S+)-light\.svg/g,
  );
  return [...images].flatMap(({ 1: prefix, 2: name = '', index }) => {
    switch (prefix) {
      case 'pictures/diagrams/':
        return inBothThemes(`src/docs/${prefix}${name}`, (theme) =>
          drawDiagram(name, theme, SHOWN_WIDTH_PX),
        );
      case 'pictures/stories/':
        return inBothThemes(`src/docs/${prefix}${name}`, (theme) =>
          drawLastExcerpt(page, text.slice(0, index), theme),
        );
      default:
        return inBothThemes(`src/docs/pictures/${prefix}${name}`, (theme) => drawGame(name, theme));
    }
  });
}

function inBothThemes(stem: string, draw: (theme: Theme) => string): DerivedFile[] {
  return (['light', 'dark'] as const).map((name) => {
    return { path: `${stem}-${name}.svg`, derive: () => draw(THEMES[name]) };
  });
}

function drawDiagram(story: string, theme: Theme, widthPx: number | null = null): string {
  return renderSvg(buildDiagram(eventsOfStory(story)), theme, undefined, widthPx);
}

/** Draws the last story listing in the text above a figure. */
function drawLastExcerpt(page: string, textAbove: string, theme: Theme): string {
  const listing = parseListings(page).findLast(({ title, text }) => {
    return title.startsWith('test/stories/') && textAbove.includes(text);
  });
  if (listing === undefined) throw new Error(`no story listing precedes this figure in ${page}`);
  return drawStoryFigure(readBookFile(listing.title), listing.text, theme);
}

/** Draws the promises of a game's first variant. */
function drawGame(name: string, theme: Theme): string {
  const grid = buildGames()[name]?.answers[0]?.next.grid;
  if (grid === undefined) throw new Error(`there is no game named ${name}`);
  return drawGameFigure(grid, theme);
}
