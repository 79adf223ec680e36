/**
 * The structure of the JavaScript bundle that runs the documentation's simulations: which file,
 * method and `if` a line belongs to.
 *
 * esbuild prints one statement per line, indented by its depth and without comments, regardless of
 * how the source is formatted. So indentation is enough to find that structure, even after the user
 * has edited the sources.
 */
import { SourceMap } from 'node:module';
import type { WorkerBundle } from './job.ts';
import type { CodeLocation } from './results.ts';

/** The index of a line of the bundle, from 0. */
export type BundleLine = number;

/** A *header* is the first line of a class, a method or an `if`. */
const CLASS_HEADER = /\bclass\b.*\{$/;
const IF_HEADER = /^\s*(?:\} )?(?:else )?if \(/;
/** Matches `return` or `throw`, at the start of a line or after `if (…)`. */
const EXIT = /(?:^\s*|\) )(?:return|throw)\b/;

/** Captures the name that a header declares: the identifier before `(`, ` =` or `;`. */
const DECLARED_NAME = /(#?[\w$]+)(?:\(| =|;)/;
/** Matches the indentation, and any `}` or `else` before a line's statement. */
const BEFORE_STATEMENT = /^[\s}]*(?:else )?/;
/** Captures the original name of a class from the call with which esbuild restores it. */
const RESTORED_CLASS_NAME = /__name\(this, "([\w$]+)"\)/;
/** The number of lines to search for that call: the class's header, `static {`, and the call. */
const CLASS_NAME_LINES = 3;

/** Returns the source file of each line. esbuild puts a comment with the path above each file. */
export function fileOfEachLine(lines: readonly string[]): string[] {
  let file = '';
  return lines.map((line) => {
    if (line.startsWith('// ')) file = line.slice('// '.length);
    return file;
  });
}

/** Replaces the contents of string literals with as many spaces. */
export function withoutStrings(line: string): string {
  const literal = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'/g;
  return line.replaceAll(literal, (text) => `"${' '.repeat(text.length - 2)}"`);
}

export class BundleOutline {
  readonly #lines: readonly string[];
  readonly #files: readonly string[];
  readonly #sourceMap: SourceMap;
  readonly #locations = new Map<BundleLine, CodeLocation>();

  constructor({ code, sourceMap }: WorkerBundle) {
    this.#lines = code.split('\n');
    this.#files = fileOfEachLine(this.#lines);
    this.#sourceMap = new SourceMap(JSON.parse(sourceMap));
  }

  /** Returns the code of a line, without the contents of its strings. */
  codeAt(line: BundleLine): string {
    return withoutStrings(this.#lines[line] ?? '');
  }

  fileAt(line: BundleLine): string {
    return this.#files[line] ?? '';
  }

  /** Returns the place in the sources from which a line was compiled. */
  locate(line: BundleLine): CodeLocation {
    let location = this.#locations.get(line);
    if (location === undefined) {
      // The source map has no entry for an `else`, only for the statement after it.
      const column = BEFORE_STATEMENT.exec(this.codeAt(line))?.[0].length ?? 0;
      const entry = this.#sourceMap.findEntry(line, column);
      const sourceLine = 'originalLine' in entry ? entry.originalLine + 1 : 1;
      location = { file: this.fileAt(line), line: sourceLine, name: this.#nameAt(line) };
      this.#locations.set(line, location);
    }
    return location;
  }

  /** Returns the name of the enclosing method or function, without a class. */
  methodAt(line: BundleLine): string {
    return this.locate(line).name.split('.').at(-1) ?? '';
  }

  /** Returns the `if` that directly controls a line, which may be that line; null if none does. */
  conditionOf(line: BundleLine): BundleLine | null {
    if (IF_HEADER.test(this.codeAt(line))) return line;
    const [parent] = this.#ancestorsOf(line);
    return parent !== undefined && IF_HEADER.test(this.codeAt(parent)) ? parent : null;
  }

  /**
   * Returns the nearest `if` above a line, in the same block, whose body exits with a statement
   * that matches `exitPattern`; null if there is none.
   */
  guardAbove(line: BundleLine, exitPattern: RegExp = EXIT): BundleLine | null {
    const depth = this.#depthAt(line);
    for (let above = line - 1; this.#depthAt(above) >= depth && above >= 0; above -= 1) {
      if (!exitPattern.test(this.codeAt(above))) continue;
      const condition = this.conditionOf(above);
      if (condition !== null && this.#depthAt(condition) === depth) return condition;
    }
    return null;
  }

  /** Returns the nearest line at or above `line`, in the same method, that matches; or null. */
  findAbove(line: BundleLine, pattern: RegExp): BundleLine | null {
    const header = this.#headersOf(line).method ?? line;
    for (let above = line; above > header; above -= 1) {
      if (pattern.test(this.codeAt(above))) return above;
    }
    return null;
  }

  #depthAt(line: BundleLine): number {
    return this.#lines[line]?.search(/\S/) ?? -1;
  }

  /** Returns the lines that open the blocks around a line, innermost first. */
  #ancestorsOf(line: BundleLine): BundleLine[] {
    const ancestors: BundleLine[] = [];
    let depth = this.#depthAt(line);
    for (let above = line - 1; above >= 0 && depth > 0; above -= 1) {
      const depthAbove = this.#depthAt(above);
      if (depthAbove < 0 || depthAbove >= depth) continue;
      ancestors.push(above);
      depth = depthAbove;
    }
    return ancestors;
  }

  /** Finds the first lines of the enclosing class and method, or of the top-level declaration. */
  #headersOf(line: BundleLine): { class: BundleLine | undefined; method: BundleLine | undefined } {
    const lines = [line, ...this.#ancestorsOf(line)];
    const index = lines.findIndex((other) => other < line && CLASS_HEADER.test(this.codeAt(other)));
    if (index < 0) return { class: undefined, method: lines.at(-1) };
    return { class: lines[index], method: lines[index - 1] };
  }

  #nameAt(line: BundleLine): string {
    const headers = this.#headersOf(line);
    const header = this.codeAt(headers.method ?? line);
    const method = DECLARED_NAME.exec(header)?.[1] ?? '';
    // esbuild appends a number to a top-level name that occurs in several files.
    if (headers.class === undefined) return method.replace(/\d+$/, '');
    // It also renames classes, and restores the name in the class's first statement.
    const firstLines = this.#lines.slice(headers.class, headers.class + CLASS_NAME_LINES).join('');
    const className = RESTORED_CLASS_NAME.exec(firstLines)?.[1];
    return className === undefined ? method : `${className}.${method}`;
  }
}
