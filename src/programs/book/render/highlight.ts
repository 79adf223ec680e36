/**
 * Syntax highlighting with Shiki. Tokens get classes, which the style sheet colours per theme.
 *
 * Nothing is imported on demand: an import can fail during `npm ci`, and Node would remember that
 * failure for as long as the book is served. So highlighting does no I/O, and can be cached.
 */
import { posix } from 'node:path';
import {
  createCssVariablesTheme,
  createHighlighterCore,
  type HighlighterCore,
  type ThemedToken,
} from 'shiki/core';
import { createOnigurumaEngine } from 'shiki/engine/oniguruma';
import docker from 'shiki/langs/docker.mjs';
import json from 'shiki/langs/json.mjs';
import python from 'shiki/langs/python.mjs';
import typescript from 'shiki/langs/typescript.mjs';
import yaml from 'shiki/langs/yaml.mjs';
import wasm from 'shiki/wasm';
import { escapeHtml } from './html.ts';

/**
 * Maps a code block's language, or a file extension, to a grammar. Other text is not highlighted.
 */
const GRAMMARS: Readonly<Record<string, keyof typeof GRAMMAR_MODULES>> = {
  ts: 'typescript',
  typescript: 'typescript',
  js: 'typescript',
  mjs: 'typescript',
  javascript: 'typescript',
  json: 'json',
  yml: 'yaml',
  yaml: 'yaml',
  py: 'python',
  python: 'python',
  dockerfile: 'docker',
};
const GRAMMAR_MODULES = { typescript, json, yaml, python, docker };
/** The theme's colours are CSS variable names, which `renderToken` turns into classes. */
const THEME_NAME = 'classes';

let highlighter: Promise<HighlighterCore> | null = null;

/** The first version of each file that was highlighted. Many listings quote the same file. */
const highlightedFiles = new Map<string, { text: string; html: Promise<string[]> }>();

/** Returns the HTML of each line of a file. */
export function highlightFile(path: string, lines: readonly string[]): Promise<string[]> {
  const text = lines.join('\n');
  const cached = highlightedFiles.get(path);
  if (cached?.text === text) return cached.html;
  const html = highlight(lines, posix.extname(path).slice(1));
  if (cached === undefined) highlightedFiles.set(path, { text, html });
  return html;
}

/** Returns the HTML of each line. `language` is a language name or a file extension. */
export async function highlight(lines: readonly string[], language: string): Promise<string[]> {
  const lang = GRAMMARS[language];
  if (lang === undefined || lines.length === 0) return lines.map(escapeHtml);
  highlighter ??= createHighlighter();
  const shiki = await highlighter;
  if (!shiki.getLoadedLanguages().includes(lang)) await shiki.loadLanguage(GRAMMAR_MODULES[lang]);
  // Without a time limit, the result does not depend on how busy the machine is.
  const options = { lang, theme: THEME_NAME, tokenizeTimeLimit: 0, tokenizeMaxLineLength: 1_000 };
  const tokens = shiki.codeToTokensBase(lines.join('\n'), options);
  return tokens.map((line) => line.map(renderToken).join(''));
}

function createHighlighter(): Promise<HighlighterCore> {
  return createHighlighterCore({
    themes: [createCssVariablesTheme({ name: THEME_NAME, variablePrefix: '--' })],
    langs: [],
    engine: createOnigurumaEngine(wasm),
  });
}

function renderToken({ content, color = '' }: ThemedToken): string {
  const kind = /^var\(--token-(keyword|string|comment|constant|function)/.exec(color)?.[1];
  const text = escapeHtml(content);
  return kind === undefined ? text : `<span class="${kind}">${text}</span>`;
}
