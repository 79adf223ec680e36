/** A fixture for browser tests of the live page that `npm run watch` opens. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Page } from 'playwright-core';
import { LiveServer } from '../../src/programs/watch/live-server.ts';
import { LiveRun } from '../../src/trace/diagram/live-run.ts';
import { renderLivePage } from '../../src/trace/diagram/page.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { openPage } from './browser.ts';
import { UIDS } from './trace-builder.ts';

/** A live run, the HTTP server that serves it, and a browser page connected to that server. */
export class LivePageFixture {
  readonly server: LiveServer;
  readonly page: Page;
  readonly errors: string[] = [];
  readonly requestedUrls: string[] = [];
  #live: LiveRun;

  private constructor(server: LiveServer, page: Page, maxEvents?: number) {
    this.server = server;
    this.page = page;
    this.#live = new LiveRun(UIDS, UIDS, [], maxEvents);
    page.on('pageerror', (error) => this.errors.push(error.message));
    page.on('console', (line) => line.type() === 'error' && this.errors.push(line.text()));
    page.on('request', (request) => this.requestedUrls.push(request.url()));
  }

  static async open(t: TestContext, maxEvents?: number, hash = ''): Promise<LivePageFixture> {
    const server = await LiveServer.open(0);
    t.after(() => server.close());
    const fixture = new LivePageFixture(server, await openPage(t), maxEvents);
    t.after(() => assert.deepEqual(fixture.errors, []));
    await fixture.page.goto(server.url + hash);
    return fixture;
  }

  get rows() {
    return this.#live.latest().diagram.rows.length;
  }

  /** Adds these events to the run, and waits until the page shows them. */
  async addEvents(events: readonly TraceEvent[], notes = ''): Promise<void> {
    for (const event of events) this.#live.observe(event);
    const page = renderLivePage(this.#live.latest(), notes);
    this.server.show(page);
    const [, height] = /<svg id="rows" width="[0-9.]+" height="([0-9.]+)"/.exec(page) ?? [];
    await this.waitForSelector(`#rows[height="${height}"]`);
  }

  /** Waits until an element matches `selector`. */
  waitForSelector(selector: string): Promise<void> {
    return this.page.locator(selector).waitFor({ state: 'attached' });
  }

  text(selector: string): Promise<string> {
    return this.page.locator(selector).innerText();
  }

  isAtEnd(): Promise<boolean> {
    const end = 'document.documentElement.scrollHeight';
    return this.page.evaluate(`innerHeight + scrollY >= ${end} - 2`);
  }
}
