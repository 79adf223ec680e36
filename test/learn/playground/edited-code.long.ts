/** Tests in Chromium that the playground runs a reader's edit, even one that spoils its lessons. */
import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { copyProject } from '../../programs/book/project-copy.ts';
import { closeBrowser, openBrowser, openPage, skip } from '../../support/browser.ts';
import { Program, temporaryDirectory } from '../../support/processes.ts';

const EDIT = `
Acceptor.prototype.receiveAccept = () => {
  throw new Error('xylophone');
};`;

test('if an acceptor throws, a lesson says so at that step, and the rest works', {
  skip,
}, async (t) => {
  const root = temporaryDirectory(t);
  copyProject(root);
  appendFileSync(join(root, 'src/composable-paxos.ts'), EDIT);
  const file = join(root, 'play.html');
  const play = new Program(join(root, 'src/programs/play/play.ts'), ['-o', file], { cwd: root });
  assert.equal((await play.end()).code, 0, play.stderr);

  await openBrowser();
  const page = await openPage(t);
  t.after(closeBrowser);
  const errors: Error[] = [];
  page.on('pageerror', (error) => errors.push(error));
  const open = async (fragment: string, selector: string) => {
    await page.goto(`${pathToFileURL(file)}#${fragment}`);
    await page.waitForSelector(selector);
  };
  await open('lesson=first-round:1', '#text h2');
  assert.equal(await page.textContent('.notice'), '');
  await open('lesson=first-round:99', '.follow-up');
  assert.match(await page.innerText('.notice'), /no longer fits the edited code/);
  await open('free', '#log');
  assert.deepEqual(errors, []);
});
