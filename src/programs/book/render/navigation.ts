/**
 * Reads the site's navigation from the tables in the `[#chapters]` section of the README, and from
 * those of the page of contents.
 */
import type { AbstractBlock } from '@asciidoctor/core';
import { isPage, type ProjectFiles } from '../project-files.ts';
import { textOf } from './html.ts';
import type { RenderedPage } from './render-page.ts';

export const README = 'README.adoc';
export const CONTENTS = 'src/docs/contents.adoc';

const DOCUMENT_TITLE = /^= (.+)/m;
/** Captures the file that an AsciiDoc link points to. */
const LINK_TARGET = /\b(?:link|xref):([^[#]+)/;
/** Captures the numeral of a table's title such as "Part II: a key-value store". */
const PART_TITLE = /^Part ([IVX]+)\b/;
const OPTIONAL_TITLE = /\boptional\b/i;

export interface Chapter {
  readonly path: string;
  /** The title as its table lists it. In the tutorial, it begins with the chapter's number. */
  readonly title: string;
  /** The title of the chapter's table, or '' if it has none. */
  readonly group: string;
  /** The Roman numeral of the tutorial's part, or null outside the tutorial. */
  readonly part: string | null;
  readonly isOptional: boolean;
}

export function createChapter(path: string, title: string, group: string): Chapter {
  const part = PART_TITLE.exec(group)?.[1] ?? null;
  return { path, title, group, part, isOptional: OPTIONAL_TITLE.test(group) };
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
export function readNavigation(
  readme: RenderedPage,
  contents: RenderedPage | null,
  files: ProjectFiles,
): Chapter[] {
  const unlisted = new Set(files.paths.filter(isPage));
  const readTables = ({ context }: RenderedPage, block: AbstractBlock | undefined) => {
    return (block?.findBy({ context: 'table' }) ?? []).flatMap((table) => {
      return bodyRowsOf(table).flatMap(([cell]) => {
        const [, target] = LINK_TARGET.exec(cell?.source() ?? '') ?? [];
        const path = context.resolve(target ?? '');
        if (!unlisted.delete(path)) return [];
        return [createChapter(path, textOf(cell?.text ?? path), textOf(table.title ?? ''))];
      });
    });
  };
  const listed = readTables(readme, readme.document.findBy({ id: 'chapters' })[0]);
  if (contents !== null) listed.push(...readTables(contents, contents.document));
  const start = unlisted.delete(README) ? [createChapter(README, 'Introduction', '')] : [];
  const rest = [...unlisted].map((path) => {
    const title = DOCUMENT_TITLE.exec(files.readText(path))?.[1] ?? path;
    return createChapter(path, title, 'More pages');
  });
  return [...start, ...listed, ...rest];
}
