/** Updates the listings that quote a file: those whose title is its path, and the README's. */
import { spawnSync } from 'node:child_process';
import { ProjectFiles } from '../../../src/programs/book/project-files.ts';
import {
  CHAPTERS,
  findMissingParts,
  type Listing,
  parseListings,
  readBookFile,
  splitAtElisions,
} from '../../support/book.ts';
import { PROJECT } from '../../support/project.ts';
import { findClosestPassage, findEditedRegion } from './closest-passage.ts';
import type { DerivedFile } from './derived-file.ts';

/** A title such as `state/A.json` quotes nothing, even if a reader has created that file. */
const OWN_FILES = new ProjectFiles(PROJECT);

/** Returns the pages that quote a file. */
export function listQuotingPages(): DerivedFile[] {
  return CHAPTERS.filter((path) => quotationsIn(path).length > 0).map((path) => ({
    path,
    derive: () =>
      quotationsIn(path).reduce((page, listing) => {
        return page.replace(`-\n${listing.text}\n-`, () => `-\n${requote(listing)}\n-`);
      }, readBookFile(path)),
  }));
}

function quotationsIn(page: string): Listing[] {
  // The README's stack has no title, so that the front page opens without the code pane.
  const titleOf = ({ title, language }: Listing) =>
    page === 'README.adoc' && language === 'ts' ? title || 'server.ts' : title;
  return parseListings(page)
    .map((listing) => ({ ...listing, title: titleOf(listing) }))
    .filter(({ title }) => OWN_FILES.has(title));
}

/** Returns a listing's text, with each part between its elisions as the file has it now. */
function requote({ title, text }: Listing): string {
  const file = readBookFile(title);
  const parts = splitAtElisions(text);
  if (findMissingParts(file, parts).length === 0) return text;
  const lines = file.split('\n');
  const original = title.endsWith('.ts') ? readCommitted(title) : [];
  let position = 0;
  let unread = text;
  let updated = '';
  for (const part of parts) {
    const quoted = part.split('\n');
    // A deleted method must not be mistaken for a similar one elsewhere in the file.
    const region = findEditedRegion(quoted, file.includes(part) ? [] : original, lines);
    position = Math.max(position, region.start);
    const candidates = lines.slice(position, region.end);
    const passage = findClosestPassage(quoted, candidates);
    if (passage === null) {
      const first = part.trim().split('\n')[0];
      throw new Error(`${title} has nothing like the lines from "${first}" on: edit that listing`);
    }
    const offset = unread.indexOf(part);
    updated += unread.slice(0, offset) + candidates.slice(passage.start, passage.end).join('\n');
    unread = unread.slice(offset + part.length);
    position += passage.end;
  }
  return updated + unread;
}

/** Returns a file's lines in the last commit, or none if Git does not have the file. */
function readCommitted(path: string): string[] {
  const { status, stdout } = spawnSync('git', ['show', `HEAD:./${path}`], { cwd: PROJECT });
  return status === 0 ? `${stdout}`.split(/\r?\n/) : [];
}
