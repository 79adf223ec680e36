/**
 * The facts in the book are right: its links work, and the files, names, options and commands that
 * it mentions exist. This test does not check the wording.
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join, posix } from 'node:path';
import { test } from 'node:test';
import { convert, LoggerManager, MemoryLogger } from '@asciidoctor/core';
import { listFiles } from '../../src/io/cli/list-files.ts';
import { GOALS } from '../../src/learn/playground/goals.ts';
import { ALL_BUGS } from '../../src/simulator/bugs/all.ts';
import { validateTraceEvent } from '../../src/trace/events.ts';
import {
  CHAPTERS,
  CODE_SPANS,
  LISTINGS,
  PROSE,
  parseCommand,
  parseListingCommands,
  readBookFile,
} from '../support/book.ts';
import { STORY_NAMES } from '../support/diagram-inputs.ts';
import { quickSample } from '../support/extent.ts';
import { PROJECT } from '../support/project.ts';

const isFile = (path: string) => path !== '' && existsSync(join(PROJECT, path));
const SOURCES = ['.', 'src', 'test'].flatMap((directory) => {
  const names = listFiles(join(PROJECT, directory), '.ts', { recursive: directory !== '.' });
  return names.map((name) => posix.join(directory, name));
});

// Listings.

test('a TypeScript listing titled with a path names a file that exists', () => {
  for (const { language, title, chapter } of LISTINGS) {
    const isPath = /^\S+\/\S+\.ts$/.test(title);
    assert.ok(language !== 'ts' || !isPath || isFile(title), `${chapter} shows ${title}`);
  }
});

test('the trace events shown in the book are valid', () => {
  for (const line of LISTINGS.flatMap(({ text }) => text.split('\n'))) {
    if (/^\{"at":.*\}$/.test(line)) assert.equal(validateTraceEvent(JSON.parse(line)), null, line);
  }
});

// Links.

/** Two ways to render a chapter: with Asciidoctor itself, and as a code host such as GitHub. */
const HOSTS = {
  Asciidoctor: { safe: 'safe', standalone: true, attributes: {} },
  'a code host': {
    safe: 'secure',
    standalone: false,
    attributes: { showtitle: '', idprefix: '', idseparator: '-', 'env-github': '' },
  },
} as const;

/** A fragment that opens the playground, such as `lesson=orphan`. The site's build checks these. */
const PLAYGROUND_FRAGMENT = /=|^(?:play|free|live)$/;

for (const [host, options] of quickSample(Object.entries(HOSTS), 2)) {
  test(`${host} renders the book with no warning, altered code or dead link`, async () => {
    const log = MemoryLogger.create();
    LoggerManager.logger = log;
    const pages = new Map<string, string>();
    for (const chapter of CHAPTERS) {
      pages.set(chapter, String(await convert(readBookFile(chapter), options)));
    }
    const warnings = log.getMessages().map((entry) => `${entry.getSeverity()} ${entry.getText()}`);
    assert.deepEqual(warnings, []);
    // Asciidoctor writes each typographic replacement, such as a curly apostrophe, as a number.
    const spans = [...pages.values()].join('').match(/<code>.*?<\/code>/gs) ?? [];
    const altered = spans.filter((span) => /&#\d+;/.test(span));
    assert.deepEqual(altered, [], 'these need marks like this: `+text+`');

    const linked = new Set(['README.adoc']);
    const deadLinks: string[] = [];
    const exists = (file: string, id = '') => {
      return isFile(file) && (id === '' || valuesOf(pages.get(file) ?? '', 'id').includes(id));
    };
    for (const [chapter, page] of pages) {
      const ids = valuesOf(page, 'id');
      assert.equal(new Set(ids).size, ids.length, `${chapter} has an id twice`);
      const links = [
        ...valuesOf(page, 'href'),
        ...valuesOf(page, 'src'),
        ...valuesOf(page, 'srcset'),
      ];
      for (const link of links.filter((link) => !/^(?:https?|data):/.test(link))) {
        const [path = '', id = ''] = link.split('#');
        const file = path === '' ? chapter : posix.join(posix.dirname(chapter), path);
        const anchor = PLAYGROUND_FRAGMENT.test(id) ? '' : id;
        if (!exists(file, anchor)) deadLinks.push(`${chapter}: ${link}`);
        linked.add(file);
      }
    }
    assert.deepEqual(deadLinks, []);
    assert.deepEqual(
      CHAPTERS.filter((chapter) => !linked.has(chapter)),
      [],
      'no page links to these chapters',
    );
  });
}

/** The values of all attributes with this name on a page. */
function valuesOf(page: string, attribute: string): string[] {
  const found = page.matchAll(new RegExp(` ${attribute}="([^"]*)"`, 'g'));
  return [...found].map(([, value = '']) => value);
}

test('the book contains no machine-specific paths', () => {
  const text = CHAPTERS.map(readBookFile).join('\n');
  assert.doesNotMatch(text, /\/(?:work|root|tmp|home|Users)\//);
});

// Names.

test('every file path and identifier that the book mentions exists', () => {
  const paths = PROSE.match(/\b(?:src|test)\/[\w./-]*[\w/]/g) ?? [];
  assert.deepEqual(
    paths.filter((path) => !isFile(path)),
    [],
    'the book mentions files that do not exist',
  );

  const code = [...SOURCES, 'tsconfig.json', 'package.json'].map(readBookFile);
  const sourceWords = new Set(code.join('\n').toLowerCase().match(/#?\w+/g));
  const names = CODE_SPANS.filter((quote) => /^#?(?:[a-z]+[A-Z]\w*|[A-Z]+[a-z]\w*)$/.test(quote));
  assert.deepEqual(
    names.filter((name) => !sourceWords.has(name.toLowerCase())),
    [],
    'the book mentions names that occur in no source file',
  );
});

test('the goals, stories and broken rules in the book exist', () => {
  const breaks = ALL_BUGS.map(({ name }) => name);
  const known = { goal: GOALS.map(({ name }) => name), at: STORY_NAMES, break: breaks };
  const commands = LISTINGS.flatMap(({ text }) => parseListingCommands(text));
  for (const text of [...CODE_SPANS, ...commands]) {
    const found = text.matchAll(/(?:^#|--)(goal|at|break)[= ]([a-z0-9-]+)/g);
    for (const [, kind, name = ''] of found) {
      assert.ok(known[kind as keyof typeof known].includes(name), text);
    }
  }
});

// Commands.

/** Returns the source of a program, followed by that of all project files it imports. */
function programText(path: string, seen = new Set<string>()): string {
  if (seen.has(path) || !isFile(path)) return '';
  seen.add(path);
  const text = readBookFile(path);
  const imports = [...text.matchAll(/\b(?:from |import\()'(\.[^']+)'/g)];
  return (
    text +
    imports.map(([, to = '']) => programText(posix.join(posix.dirname(path), to), seen)).join('')
  );
}

test('every command in the book exists, and so do its options', () => {
  const shown = LISTINGS.flatMap(({ text }) => parseListingCommands(text));
  const quoted = CODE_SPANS.filter((quote) => /^(?:npm run|npx tsx|node) /.test(quote));
  const texts = new Map<string, string>();
  for (const line of [...shown, ...quoted]) {
    const command = parseCommand(line);
    if (command === null) continue;
    const { file, args } = command;
    assert.ok(isFile(file), line);
    if (!texts.has(file)) texts.set(file, programText(file));
    // The words after -- are a command of their own.
    const ownArgs = args.includes('--') ? args.slice(0, args.indexOf('--')) : args;
    for (const option of ownArgs.filter((arg) => /^--[a-z]/.test(arg))) {
      const isKnown = new RegExp(`[\\s'\`"]${option}\\b(?!-)`).test(texts.get(file) ?? '');
      assert.ok(isKnown, `${file} has no option ${option}: ${line}`);
    }
  }
});
