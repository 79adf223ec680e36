/**
 * Resolves the references of one page of the book (the documentation site), and collects them for
 * the build and its checks.
 */
import { posix } from 'node:path';
import {
  PLAYGROUND_PAGE,
  RETURN_PARAMETER,
  sitePathOf,
} from '../../../learn/playground/site-paths.ts';
import type { Break } from '../break-it.ts';
import { isImage, isPage, type ProjectFiles } from '../project-files.ts';
import { SOURCE_PAGE } from '../site-data.ts';
import { relativeUrl } from './html.ts';

const ABSOLUTE_URL = /^(?:[a-z]+:|\/\/)/i;
/** Matches the fragment of a place in the playground, such as `#lesson=orphan`. */
export const PLAYGROUND_PLACE =
  /#(?:(?:lesson|exercise|goal|break|at|invent|live)=[\w,:/-]+|play|free|live)$/;
const FILE_NAME = /^[\w./-]+\.\w+$/;

export class PageContext {
  readonly files: ProjectFiles;
  /** The page's path in the project. */
  readonly path: string;
  /** The links to sections, as `PAGE#ID`. They can be checked once all pages are rendered. */
  readonly sectionLinks = new Set<string>();
  /** The paths of the source files, stories and images that the page refers to. */
  readonly sources = new Set<string>();
  readonly stories = new Set<string>();
  readonly images = new Set<string>();
  readonly breaks: Break[] = [];
  /** The ids of the links to the playground, in order. */
  readonly #playgroundLinkIds: string[] = [];
  /** Dead links, code excerpts that no longer match their source files, and markup errors. */
  readonly problems = new Set<string>();
  /** Whether the page quotes or breaks source code, and so starts with the code pane open. */
  hasCode = false;

  constructor(files: ProjectFiles, path: string) {
    this.files = files;
    this.path = path;
  }

  /** Returns the project path that a relative target on this page refers to. */
  resolve(target: string): string {
    return posix.join(posix.dirname(this.path), target).replace(/\/$/, '');
  }

  /** Returns the site URL for the target of a link. Records a problem if the link is dead. */
  urlOf(target: string): string {
    if (ABSOLUTE_URL.test(target)) return target;
    const [file = '', id = ''] = target.split('#');
    const path = file === '' ? this.path : this.resolve(file);
    if (this.files.isSource(path)) return this.sourceUrlOf(path, /^L(\d+)/.exec(id)?.[1]);
    if (this.files.has(path) && isImage(path)) return this.imageUrlOf(path);
    if (this.files.has(path) && isPage(path)) {
      if (id !== '') this.sectionLinks.add(`${path}#${id}`);
      const page = file === '' ? '' : this.#siteUrlOf(sitePathOf(path));
      return id === '' ? page : `${page}#${id}`;
    }
    const inFolder = this.files.paths.filter((other) => {
      return posix.dirname(other) === path && this.files.isSource(other);
    });
    for (const source of inFolder) this.sources.add(source);
    if (inFolder.length > 0) return `${this.#siteUrlOf(SOURCE_PAGE)}#${path}/`;
    this.problems.add(`dead link ${target}: the book has no file ${path}`);
    return target;
  }

  /** Returns the URL that shows a source file. The page's script opens it in the code pane. */
  sourceUrlOf(path: string, line?: string): string {
    this.sources.add(path);
    return `${this.#siteUrlOf(SOURCE_PAGE)}#${path}${line === undefined ? '' : `:${line}`}`;
  }

  /** Returns a link that opens the playground at a fragment, with a way back to that link. */
  linkToPlayground(fragment: string): { readonly id: string; readonly href: string } {
    const name = `to${fragment.replaceAll(/\W+/g, '-')}`;
    const id = this.#playgroundLinkIds.includes(name)
      ? `${name}-${this.#playgroundLinkIds.length}`
      : name;
    this.#playgroundLinkIds.push(id);
    return {
      id,
      href: this.playgroundUrlOf(`${RETURN_PARAMETER}=${sitePathOf(this.path)}%23${id}`, fragment),
    };
  }

  playgroundUrlOf(query: string, fragment: string): string {
    return `${this.#siteUrlOf(PLAYGROUND_PAGE)}?${query}${fragment}`;
  }

  imageUrlOf(path: string): string {
    this.images.add(path);
    return this.#siteUrlOf(sitePathOf(path));
  }

  /**
   * Returns the path of the source file `name`, or null if there is none. Looks in the page's
   * folder first, and then in the project's root.
   */
  findSource(name: string): string | null {
    if (!FILE_NAME.test(name)) return null;
    const path = [this.resolve(name), name].find((candidate) => this.files.isSource(candidate));
    if (path !== undefined) this.sources.add(path);
    return path ?? null;
  }

  #siteUrlOf(target: string): string {
    return relativeUrl(sitePathOf(this.path), target);
  }
}
