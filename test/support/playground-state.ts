/** Opens the playground's state without a browser. */
import { readFileSync } from 'node:fs';
import { listFiles } from '../../src/io/cli/list-files.ts';
import { compressText } from '../../src/learn/playground/compression.ts';
import { type Catalogue, openRoute, placeOf } from '../../src/learn/playground/places.ts';
import type { Playground } from '../../src/learn/playground/playground.ts';
import { encodeContent, parseFragment } from '../../src/learn/playground/share.ts';
import { projectUrl } from './project.ts';

function readStories(path: string) {
  const directory = projectUrl(path);
  return listFiles(directory, '.txt').map((file) => ({
    name: file.replace(/\.txt$/, ''),
    text: readFileSync(new URL(file, directory), 'utf8'),
  }));
}

export const CATALOGUE: Catalogue = {
  lessons: readStories('test/stories/lessons/'),
  stories: readStories('test/stories/'),
};

/** Opens a URL fragment, given without the `#`. */
export async function openFragment(fragment: string): Promise<Playground> {
  const route = await parseFragment(fragment);
  if (
    route === null ||
    route.kind === 'invent' ||
    route.kind === 'lessons' ||
    route.kind === 'live'
  ) {
    throw new Error(`#${fragment} names no run`);
  }
  return openRoute(route, CATALOGUE);
}

/** Returns the fragment that the address bar shows. */
export function fragmentOf(playground: Playground): Promise<string> {
  return encodeContent(placeOf(playground).content);
}

/** Encodes a story as a `#story=` fragment, without the `#`. */
export async function encodeStoryFragment(text: string): Promise<string> {
  return `story=${await compressText(text)}`;
}
