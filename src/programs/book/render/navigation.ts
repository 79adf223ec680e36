/** Reads the site's navigation from the tables in the `[#chapters]` section of the README. */
import type { AbstractBlock } from '@asciidoctor/core';
import { isPage, type ProjectFiles } from '../project-files.ts';
import { textOf } from './html.ts';
import type { RenderedPage } from './render-page.ts';

export const README = 'README.adoc';

const DOCUMENT_TITLE = /^= (.+)/m;
/** Captures the file that an AsciiDoc link points to. */
const LINK_TARGET = /\b(?:link|xref):([^[#]+)/;

export interface Chapter {
  readonly path: string;
  readonly title: string;
}

export interface ChapterGroup {
  /** The title of the group's table, or '' if it has none. */
  readonly title: string;
  readonly chapters: readonly Chapter[];
}

/** The part of an Asciidoctor table cell that the site reads. */
export interface TableCell {
  /** The cell's content as HTML. */
  readonly text: string | null;
  source(): string;
}

/** Returns the body rows of a table. Asciidoctor does not export the types of tables. */
export function bodyRowsOf(table: AbstractBlock): readonly (readonly TableCell[])[] {
  return (table as AbstractBlock & { rows: { body: TableCell[][] } }).rows.body;
}

/**
 * Returns every page once, in reading order. If no table lists the README, it comes first. Other
 * pages that no table lists come last.
 */
export function readNavigation(readme: RenderedPage, files: ProjectFiles): ChapterGroup[] {
  const unlisted = new Set(files.paths.filter(isPage));
  const readRow = ([cell]: readonly TableCell[]): Chapter[] => {
    const [, target] = LINK_TARGET.exec(cell?.source() ?? '') ?? [];
    // A link of the form `<<id>>` has no target file: it points into the README itself.
    const path = target === undefined ? README : readme.context.resolve(target);
    const isLink = target !== undefined || cell?.source().startsWith('<<');
    return isLink && unlisted.delete(path) ? [{ path, title: textOf(cell?.text ?? path) }] : [];
  };
  const [section] = readme.document.findBy({ id: 'chapters' });
  const groups = (section?.findBy({ context: 'table' }) ?? []).map((table) => {
    return { title: textOf(table.title ?? ''), chapters: bodyRowsOf(table).flatMap(readRow) };
  });
  const start = unlisted.delete(README) ? [{ path: README, title: 'Introduction' }] : [];
  const rest = [...unlisted].map((path) => {
    return { path, title: DOCUMENT_TITLE.exec(files.readText(path))?.[1] ?? path };
  });
  const all = [{ title: '', chapters: start }, ...groups, { title: 'More pages', chapters: rest }];
  return all.filter(({ chapters }) => chapters.length > 0);
}
