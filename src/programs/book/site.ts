/**
 * The content of the documentation site, rendered on demand. The server and the static build share
 * it.
 */
import { isPage, isStory, type ProjectFiles } from './project-files.ts';
import { textOf } from './render/html.ts';
import { type LayoutOptions, renderLayout } from './render/layout.ts';
import { type Chapter, CONTENTS, README, readNavigation } from './render/navigation.ts';
import { hasAnchor, type RenderedPage, renderPage } from './render/render-page.ts';
import { indexPage, indexSource } from './render/search-index.ts';
import { renderSourceList, SOURCE_PAGE_TITLE } from './render/source-page.ts';
import { DATA_CALLBACK, type SearchEntry, SOURCE_PAGE } from './site-data.ts';

/**
 * Matches the source files that the site lists even if no page mentions them: all TypeScript files
 * except the tests and `src/library/exports/`.
 */
const ALWAYS_LISTED = /^(?!test\/|src\/library\/exports\/).*\.ts$/;

/** Returns a script that passes `value` to the page's callback when a `<script>` tag loads it. */
export function wrapAsDataScript(value: unknown): string {
  return `${DATA_CALLBACK}(${JSON.stringify(value)});\n`;
}

/** The site for one version of the project files. Create a new one when a file has changed. */
export class Site {
  readonly #files: ProjectFiles;
  readonly #version: number | null;
  readonly #repositoryUrl: string | undefined;
  readonly #pages = new Map<string, Promise<RenderedPage>>();

  /**
   * `version` identifies the state of the files. A served page polls for changes since that
   * version. It is null for a static site, whose pages do not poll.
   */
  constructor(files: ProjectFiles, version: number | null, repositoryUrl?: string) {
    this.#files = files;
    this.#version = version;
    this.#repositoryUrl = repositoryUrl;
  }

  page(path: string): Promise<RenderedPage> {
    const page = this.#pages.get(path) ?? renderPage(this.#files, path, this.#repositoryUrl);
    this.#pages.set(path, page);
    page.catch(() => this.#pages.delete(path));
    return page;
  }

  async allPages(): Promise<RenderedPage[]> {
    const pages = [];
    for (const path of this.#files.paths.filter(isPage)) pages.push(await this.page(path));
    return pages;
  }

  /** Returns every page once, in reading order. */
  async navigation(): Promise<Chapter[]> {
    const contents = this.#files.has(CONTENTS) ? await this.page(CONTENTS) : null;
    return readNavigation(await this.page(README), contents, this.#files);
  }

  async pageHtml(path: string): Promise<string> {
    const { title, html, document, context } = await this.page(path);
    const sections = document.getSections().map((section) => {
      return { id: section.id, title: textOf(section.title ?? '') };
    });
    // A page whose code belongs only to a late section can ask for the whole width.
    const hasCode = context.hasCode && !document.hasAttribute('closed-pane');
    return this.#withLayout({ path, title, html, sections, hasCode });
  }

  async sourcePageHtml(): Promise<string> {
    const html = renderSourceList(this.#files, await this.listSources());
    const title = SOURCE_PAGE_TITLE;
    return this.#withLayout({ path: SOURCE_PAGE, title, html, sections: [], hasCode: false });
  }

  async listSources(): Promise<string[]> {
    const pages = await this.allPages();
    const mentioned = new Set(pages.flatMap(({ context }) => [...context.sources]));
    return this.#files.paths.filter((path) => ALWAYS_LISTED.test(path) || mentioned.has(path));
  }

  /**
   * Whether a served page may show this file: code, a story, or a file that a page mentions. Other
   * files may be secret keys or state files.
   */
  async hasSource(path: string): Promise<boolean> {
    return path.endsWith('.ts') || isStory(path) || (await this.listSources()).includes(path);
  }

  async searchIndex(): Promise<SearchEntry[]> {
    const entries = [];
    for (const chapter of await this.navigation()) {
      entries.push(...(await indexPage(await this.page(chapter.path), chapter)));
    }
    const sources = await this.listSources();
    return [...entries, ...sources.map((path) => indexSource(this.#files, path))];
  }

  /** Returns the dead links, outdated code excerpts and markup errors of all pages. */
  async findProblems(): Promise<string[]> {
    const problems = [];
    for (const { context } of await this.allPages()) {
      const found = [...context.problems];
      for (const link of context.sectionLinks) {
        const [path = '', id = ''] = link.split('#');
        const isAlive = hasAnchor(await this.page(path), id);
        if (!isAlive) found.push(`dead link: ${path} has no anchor #${id}`);
      }
      problems.push(...found.map((problem) => `${context.path}: ${problem}`));
    }
    return problems;
  }

  async #withLayout(
    page: Omit<LayoutOptions, 'bookTitle' | 'navigation' | 'version'>,
  ): Promise<string> {
    const readme = await this.page(README);
    const navigation = await this.navigation();
    return renderLayout({ ...page, bookTitle: readme.title, navigation, version: this.#version });
  }
}
