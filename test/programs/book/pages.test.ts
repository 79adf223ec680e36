/** Tests the book's generator and server on a small project. `site.long.ts` uses a browser. */
import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { servePage } from '../../../src/io/browser/page-server.ts';
import { applyBreak } from '../../../src/programs/book/break-it.ts';
import { diffLines } from '../../../src/programs/book/line-diff.ts';
import { LiveSite } from '../../../src/programs/book/live-site.ts';
import { writeOutputDirectory } from '../../../src/programs/book/output-directory.ts';
import { SearchIndex } from '../../../src/programs/book/page/search.ts';
import { ProjectFiles } from '../../../src/programs/book/project-files.ts';
import { locateQuotation } from '../../../src/programs/book/quotation.ts';
import { createBookHandler } from '../../../src/programs/book/serve.ts';
import { Site } from '../../../src/programs/book/site.ts';
import { temporaryDirectory } from '../../support/processes.ts';

const README = `= Small book

[#chapters]
== Chapters

.Part I: Paxos
|===
| link:src/README.adoc[1. Read it] | The source.
|===

.Reference
|===
| link:.github/CONTRIBUTING.adoc#tests[Contributing] | Tests.
|===
`;

function createProject(t: TestContext, overrides: Record<string, string> = {}): string {
  const root = temporaryDirectory(t);
  const files = {
    'README.adoc': README,
    'src/README.adoc': '= Read it\n\nPlease read link:lease.ts[the file].\n',
    'src/lease.ts': '/** A lease expires. */\nexport const LEASE_MS = 10;\n',
    'src/notes.txt': 'one\n<b>two</b>\nthree\n',
    '.github/CONTRIBUTING.adoc': '= Contributing\n\n[#tests]\n== Tests\n',
    ...overrides,
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return root;
}

const siteOf = (root: string) => new Site(new ProjectFiles(root), null);

const CONTENTS = {
  'src/docs/contents.adoc': '= Contents\n\n.Part II: More\n|===\n| link:two.adoc[2. Two]\n|===\n',
  'src/docs/two.adoc': '= Two\n',
};

test("the navigation has the README's pages, those of Contents, then the rest", async (t) => {
  const chapters = await siteOf(createProject(t, CONTENTS)).navigation();
  assert.deepEqual(
    chapters.map(({ group, part, title, path }) => [group, part, title, path]),
    [
      ['', null, 'Introduction', 'README.adoc'],
      ['Part I: Paxos', 'I', '1. Read it', 'src/README.adoc'],
      ['Reference', null, 'Contributing', '.github/CONTRIBUTING.adoc'],
      ['Part II: More', 'II', '2. Two', 'src/docs/two.adoc'],
      ['More pages', null, 'Contents', 'src/docs/contents.adoc'],
    ],
  );
});

test('the sidebar unfolds only part I and the group of the current page', async (t) => {
  const site = siteOf(createProject(t, CONTENTS));
  const openGroupsOn = async (path: string) =>
    (await site.pageHtml(path)).match(/(?<=<details open><summary[^>]*>)[^<]+/g);
  assert.deepEqual(await openGroupsOn('README.adoc'), ['Part I: Paxos']);
  assert.deepEqual(await openGroupsOn('src/docs/two.adoc'), ['Part I: Paxos', 'Part II: More']);
});

test('Site rewrites hyperlinks for the website, so .github/ becomes github/', async (t) => {
  const site = siteOf(createProject(t));
  assert.match((await site.page('README.adoc')).html, /href="github\/CONTRIBUTING.html#tests"/);
  assert.match((await site.page('src/README.adoc')).html, /href="..\/source.html#src\/lease.ts"/);
  assert.deepEqual(await site.findProblems(), []);
});

test('findProblems reports dead links, missing images and stale quotations', async (t) => {
  const page = [
    '= Read it',
    'link:gone.adoc[a] link:../README.adoc#gone[b] <<nowhere,c>>',
    'image::gone.svg[d]',
    '.src/notes.txt\n----\none\nthree\n----',
    '.src/gone.ts\n----\nx\n----',
  ];
  const site = siteOf(createProject(t, { 'src/README.adoc': page.join('\n\n') }));
  assert.deepEqual(
    (await site.findProblems()).map((problem) => problem.replace('src/README.adoc: ', '')),
    [
      'dead link gone.adoc: the book has no file src/gone.adoc',
      'dead link gone.svg: the book has no file src/gone.svg',
      'stale quotation: src/notes.txt no longer has the listing that begins "one"',
      'a listing quotes src/gone.ts, which does not exist',
      'dead link: README.adoc has no anchor #gone',
      'dead link: src/README.adoc has no anchor #nowhere',
    ],
  );
});

test("a quotation's bar names the declarations that it quotes", async (t) => {
  const source = [
    'export function Layer(Base) {',
    '  abstract class Layer extends Base {',
    '    /** Starts the class of timers. */',
    '    protected override start(',
    '      now: number,',
    '    ): void {',
    '      if (now > 0) this.#stop();',
    '    }',
    '    #stop(): void {}',
    '  }',
    '}',
    'const LIMIT = 1;',
  ];
  const ranges = [
    [2, 4],
    [6, 7],
    [0, 10],
    [11, 12],
  ] as const;
  const page = ranges.map(
    (range) => `.src/layer.ts\n----\n${source.slice(...range).join('\n')}\n----`,
  );
  const files = { 'src/layer.ts': source.join('\n'), 'src/README.adoc': page.join('\n\n') };
  const { html } = await siteOf(createProject(t, files)).page('src/README.adoc');
  assert.deepEqual(
    [...html.matchAll(/<b [^>]*>([^<]*)/g)].map(([, names]) => names),
    ['Layer.start', 'Layer.start', 'Layer.start, #stop', 'LIMIT'],
  );
});

test('search finds word prefixes in pages and file headers, not in quiz answers', async (t) => {
  const page =
    '= Read it\n\nPlease.\n\n.Who wins?\n[%collapsible]\n====\nThe lease holder.\n====\n';
  const site = siteOf(createProject(t, { 'src/README.adoc': page }));
  const index = new SearchIndex(await site.searchIndex());
  const urlsFor = (query: string) => index.search(query).map(({ entry }) => entry.url);
  assert.deepEqual(urlsFor('LEASE'), ['source.html#src/lease.ts']);
  assert.deepEqual(urlsFor('wins plea'), ['src/README.html']);
  assert.deepEqual(urlsFor('tests'), ['github/CONTRIBUTING.html#tests', 'index.html#chapters']);
  assert.deepEqual(urlsFor('( .* \\'), []);
});

test('LiveSite serves a faulty page with a warning, and notices when it is fixed', async (t) => {
  const root = createProject(t, { 'src/README.adoc': '= Read it\n\nlink:gone.adoc[Gone]\n' });
  const warnings: string[] = [];
  const site = new LiveSite(root, (problem) => warnings.push(problem));
  const { version } = site.changesSince(0);
  assert.match(String(await site.read('src/README.html')), />Gone</);
  writeFileSync(join(root, 'src/README.adoc'), '= Read it\n\nCorrected.\n');
  assert.deepEqual(site.changesSince(version).paths, ['src/README.adoc']);
  assert.match(String(await site.read('src/README.html')), /Corrected/);
  assert.equal(warnings.length, 1);
});

test('LiveSite says in a quotation or a box that it no longer fits the code', async (t) => {
  const commands = '$ npm run story -- test/stories/a.txt\n$ git checkout src/lease.ts';
  const page = [
    '.src/lease.ts\n----\nexport const LEASE_MS = 4;\n----',
    `.Break it: delete \`WINDOW\`\n----\n${commands}\n----`,
    '.src/notes.txt\n----\none\n----',
  ];
  const files = { 'src/README.adoc': page.join('\n\n'), 'test/stories/a.txt': '' };
  const html = await new LiveSite(createProject(t, files), () => {}).read('src/README.html');
  const [, ...figures] = String(html).split('<figure');
  assert.deepEqual(
    figures.map((figure) => /"outdated">[^<]*(LEASE_MS|WINDOW)/.exec(figure)?.[1]),
    ['LEASE_MS', 'WINDOW', undefined],
  );
});

test('Site reports a box whose title has an edit but no rule', async (t) => {
  const commands = '$ npm run story -- test/stories/a.txt\n$ git checkout src/a.ts';
  const page = `.Break it: delete \`b\`\n[situation=x,ending=y]\n----\n${commands}\n----`;
  const files = { 'src/README.adoc': page, 'src/a.ts': 'b', 'test/stories/a.txt': '' };
  const problems = await siteOf(createProject(t, files)).findProblems();
  assert.match(problems.join('\n'), /its title must be "RULE\. Break it: EDIT"/);
});

test("LiveSite serves only the project's pages and sources, as escaped text", async (t) => {
  const secrets = {
    'state/A.json': '{}',
    'cluster.json': '{}',
    'src/.secret.txt': 'key',
    'src/key.txt': 'key',
    'test/state/A.json': '{}',
  };
  const page = { 'src/docs/notes.adoc': '= Notes\n\nlink:../notes.txt[Notes]\n' };
  const site = new LiveSite(createProject(t, { ...secrets, ...page }), assert.fail);
  assert.match(String(await site.read('data/source/src/notes.txt.js')), /&lt;b&gt;two/);
  for (const path of [...Object.keys(secrets), 'src/../cluster.json']) {
    assert.equal(await site.read(path), null);
    assert.equal(await site.read(`data/source/${path}.js`), null);
  }
});

test('the book server decodes URL paths, and answers 404 to invalid escapes', async (t) => {
  const root = createProject(t, { 'test/stories/my größe.txt': '' });
  const handle = createBookHandler(root, assert.fail);
  const { http, url } = await servePage({ name: 'the book', handle }, { port: 0 });
  t.after(() => http.close().closeAllConnections());
  assert.equal((await fetch(`${url}data/story/%zz`)).status, 404);
  assert.equal((await fetch(`${url}data/source/test/stories/my größe.txt.js`)).status, 200);
});

test('LiveSite fails to serve a page, and names the README, if that is deleted', async (t) => {
  const root = createProject(t);
  const site = new LiveSite(root, assert.fail);
  unlinkSync(join(root, 'README.adoc'));
  await assert.rejects(site.read('src/README.html'), /^\w+: README.adoc cannot be read: no such/);
});

test('Site renders a page again after it has failed to read the file', async (t) => {
  const root = createProject(t);
  const site = siteOf(root);
  unlinkSync(join(root, 'README.adoc'));
  await assert.rejects(site.page('README.adoc'), /cannot be read/);
  writeFileSync(join(root, 'README.adoc'), README);
  assert.equal((await site.page('README.adoc')).title, 'Small book');
});

test('writeOutputDirectory replaces the files of an earlier build, and no others', (t) => {
  const directory = join(temporaryDirectory(t), 'site');
  assert.equal(writeOutputDirectory(directory, new Map([['src/old.html', 'old']])), false);
  writeFileSync(join(directory, 'CNAME'), 'mine');
  assert.equal(writeOutputDirectory(directory, new Map([['index.html', 'new']])), true);
  assert.equal(existsSync(join(directory, 'src/old.html')), false);
  const colliding = new Map([['CNAME', 'generated']]);
  assert.throws(() => writeOutputDirectory(directory, colliding), /CNAME, which no earlier build/);
  assert.equal(readFileSync(join(directory, 'CNAME'), 'utf8'), 'mine');
  assert.equal(readFileSync(join(directory, 'index.html'), 'utf8'), 'new');
});

test('writeOutputDirectory refuses to overwrite a file, or a directory it did not create', (t) => {
  const directory = temporaryDirectory(t);
  const file = join(directory, 'index.html');
  writeFileSync(file, 'mine');
  const site = new Map([['index.html', 'new']]);
  assert.throws(() => writeOutputDirectory(directory, site), /not an earlier build of the book/);
  assert.throws(() => writeOutputDirectory(file, site), /cannot be written to .*index.html/);
  assert.deepEqual([readdirSync(directory), readFileSync(file, 'utf8')], [['index.html'], 'mine']);
});

test('locateQuotation matches the quoted lines in order, skipping the source at each "…"', () => {
  const lines = ['b', 'a', '', 'c', 'b'];
  assert.deepEqual(locateQuotation(['a', '', 'c'], lines), [1, 2, 3]);
  assert.deepEqual(locateQuotation(['a', '', '  …', 'b'], lines), [1, null, null, 4]);
  assert.equal(locateQuotation(['c', '…', 'a'], lines), null);
});

test('applyBreak edits only the named method, and rejects an ambiguous or missing place', () => {
  const source = 'first() {\n  save();\n}\noverride #second(x) {\n  save();\n}';
  const edit = (text: string) => applyBreak(source, `Break it: ${text}`);
  assert.equal(edit('in `first`, change `+save+` to `$&`'), source.replace('save', '$$&'));
  assert.match(edit('in `#second`, delete the line with `save`'), /save.*second\(x\) \{\n\}$/s);
  assert.throws(() => edit('delete `save`'), /must occur once in the file, not 2 times/);
  assert.throws(() => edit('in `first`, delete `load`'), /once in first, not 0 times/);
});

test('a link to a lesson opens the playground, and names the link as the way back', async (t) => {
  const page = '= Read it\n\nlink:../README.adoc#lesson=orphan[Lesson 4]\n';
  const site = siteOf(createProject(t, { 'src/README.adoc': page }));
  const href = '../playground.html?from=src/README.html%23to-lesson-orphan#lesson=orphan';
  const { html } = await site.page('src/README.adoc');
  assert.ok(html.includes(`<a id="to-lesson-orphan" href="${href}">Lesson 4</a>`), html);
  assert.deepEqual(await site.findProblems(), []);
});

test('a quotation is coloured as in its file, and a diff by its signs', async (t) => {
  const page = '= Read it\n\n.src/a.ts\n----\nconst b\n----\n\n[source,diff]\n----\n-x\n+y\n----\n';
  const files = { 'src/README.adoc': page, 'src/a.ts': '/*\nconst b\n*/\n' };
  const { html } = await siteOf(createProject(t, files)).page('src/README.adoc');
  assert.match(html, /"comment">const b<.*"removed">-x<.*"added">\+y</s);
});

test('diffLines keeps the common lines between two separate edits', () => {
  const [before, after] = [[...'abcde'], [...'aXcdYe']];
  const diff = diffLines(before, after).map(({ oldIndex, newIndex }) => {
    if (oldIndex === null) return `+${after[newIndex ?? 0]}`;
    return `${newIndex === null ? '-' : ''}${before[oldIndex]}`;
  });
  assert.equal(diff.join(' '), 'a -b +X c d +Y e');
});
