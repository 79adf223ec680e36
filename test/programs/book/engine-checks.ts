/** One short journey through the built site in Firefox and in WebKit, for `site.long.ts`. */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname } from 'node:path';
import { type TestContext, test } from 'node:test';
import { CONTENT_TYPES } from '../../../src/programs/book/serve.ts';
import { key } from '../../support/playground-page.ts';
import { DrivenBrowser, ENGINES } from '../../support/web-driver.ts';
import type { UrlOf } from './navigation-checks.ts';

/** Serves the site on loopback, and returns the server's address. */
async function serve(t: TestContext, fileUrl: UrlOf): Promise<string> {
  const server = createServer(async ({ url = '/' }, response) => {
    const { pathname } = new URL(url, 'http://localhost');
    const body = await readFile(new URL(fileUrl(pathname.slice(1)))).catch(() => null);
    const type = CONTENT_TYPES[extname(pathname)] ?? 'text/plain';
    response.writeHead(body === null ? 404 : 200, { 'content-type': type }).end(body);
  });
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export function testEngines(fileUrl: UrlOf): void {
  for (const engine of ENGINES) {
    test(`${engine.name} plays a takeover, a "Break it" box and a lesson`, {
      skip: engine.skip,
    }, async (t) => {
      const host = await serve(t, fileUrl);
      const browser = await DrivenBrowser.open(t, engine, host);

      await browser.goTo(`http://${host}/index.html`);
      await browser.waitFor('.ready > iframe');
      // WebKit's driver loses a frame whose URL changes, so the takeover gets a window of its own.
      await browser.goTo(`http://${host}/playground.html#live`);
      await browser.click(`${key('live-speed')} option:last-child`);
      await browser.click(key('leader-dies'));
      await browser.waitForText('.sentence', /^B fills slot 8 with a no-op/);
      await browser.waitForText(key('live-play'), /^Play$/);
      await browser.click(key('live-submit'));
      await browser.click(key('live-play'));
      await browser.waitForText('.fates', /you1 chosen/);

      await browser.goTo(`http://${host}/src/docs/tutorial/acceptor.html`);
      await browser.click('.break-it .switch');
      await browser.waitForText('.break-it .verdict', /Broken code/);

      await browser.goTo(`http://${host}/playground.html#lesson=first-round`);
      await browser.click(key('press'));
      await browser.click(key('answer 2'));
      await browser.click(key('press'));
      await browser.waitForText('.verdict', /You were right/);
    });
  }
}
