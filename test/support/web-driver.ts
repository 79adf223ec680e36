/**
 * Drives Firefox and WebKitGTK by the WebDriver protocol. Playwright can drive only its own builds
 * of these browsers.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { freePort, TEST_TIMEOUT_MS, temporaryDirectory } from './processes.ts';

const POLL_MS = 50;
/** The key under which the protocol returns the id of an element. */
const ELEMENT = 'element-6066-11e4-a52e-4f735466cecf';

function findProgram(...names: readonly string[]): string | undefined {
  const directories = (process.env['PATH'] ?? '').split(delimiter);
  return names.flatMap((name) => directories.map((path) => join(path, name))).find(existsSync);
}

const FIREFOX = findProgram('firefox-esr', 'firefox');
const GECKODRIVER = findProgram('geckodriver');
const WEBKIT_DRIVER = findProgram('WebKitWebDriver');
/** WebKitGTK has no headless mode. */
const XVFB = findProgram('Xvfb');

export interface Engine {
  readonly name: string;
  /** The reason to skip its tests, or false. */
  readonly skip: string | false;
  readonly driver: string;
  readonly needsDisplay: boolean;
  /** Returns the session's capabilities. `host` is the address of the test's web server. */
  readonly capabilities: (host: string) => object;
}

export const ENGINES: readonly Engine[] = [
  {
    name: 'Firefox',
    skip: !(FIREFOX && GECKODRIVER) && 'needs Firefox and geckodriver on the PATH',
    driver: GECKODRIVER ?? '',
    needsDisplay: false,
    capabilities: (host) => ({
      'moz:firefoxOptions': { binary: FIREFOX, args: ['-headless'] },
      // Firefox's own requests, as for updates, must not leave the machine.
      proxy: { proxyType: 'manual', httpProxy: host, sslProxy: host },
    }),
  },
  {
    name: 'WebKit',
    skip: !(WEBKIT_DRIVER && XVFB) && 'needs WebKitWebDriver and Xvfb on the PATH',
    driver: WEBKIT_DRIVER ?? '',
    needsDisplay: true,
    capabilities: () => ({}),
  },
];

/** Calls `attempt` until it succeeds. The protocol has no events to wait for. */
async function retry<T>(attempt: () => Promise<T>): Promise<T> {
  const deadlineMs = Date.now() + TEST_TIMEOUT_MS;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (Date.now() > deadlineMs) throw error;
      await delay(POLL_MS);
    }
  }
}

async function request(url: string, method: string, body?: object) {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(url, {
    method,
    headers,
    ...(body && { body: JSON.stringify(body) }),
  });
  const { value } = await response.json();
  assert.ok(response.ok, `${method} ${url}: ${value?.message}`);
  return value;
}

/** A browser window. Each method waits for its element. */
export class DrivenBrowser {
  readonly #url: string;

  private constructor(url: string) {
    this.#url = url;
  }

  /** Starts a browser, which ends with the test. */
  static async open(t: TestContext, engine: Engine, host: string): Promise<DrivenBrowser> {
    const children: ChildProcess[] = [];
    let session: string | null = null;
    t.after(async () => {
      if (session !== null) await request(session, 'DELETE').catch(() => {}); // it may have crashed
      for (const child of children.toReversed()) child.kill();
    });
    const env: NodeJS.ProcessEnv = { ...process.env, HOME: temporaryDirectory(t) };
    if (engine.needsDisplay) {
      const args = ['-displayfd', '1', '-nolisten', 'tcp', '-screen', '0', '1280x900x24'];
      const display = spawn(XVFB ?? '', args, { stdio: ['ignore', 'pipe', 'ignore'] });
      children.push(display);
      env['DISPLAY'] = `:${String(await once(display.stdout, 'data')).trim()}`;
    }
    const port = await freePort();
    children.push(spawn(engine.driver, [`--port=${port}`], { env, stdio: 'ignore' }));
    const url = `http://127.0.0.1:${port}`;
    await retry(() => request(`${url}/status`, 'GET'));
    const capabilities = { alwaysMatch: engine.capabilities(host) };
    const { sessionId } = await request(`${url}/session`, 'POST', { capabilities });
    session = `${url}/session/${sessionId}`;
    await request(`${session}/window/rect`, 'POST', { width: 1_280, height: 900 });
    return new DrivenBrowser(session);
  }

  async goTo(url: string): Promise<void> {
    await request(`${this.#url}/url`, 'POST', { url });
  }

  async waitFor(selector: string): Promise<void> {
    await retry(() => this.#find(selector));
  }

  async click(selector: string): Promise<void> {
    await retry(async () => {
      const element = await this.#find(selector);
      await request(`${this.#url}/element/${element[ELEMENT]}/click`, 'POST', {});
    });
  }

  /** Waits until an element shows this text. */
  async waitForText(selector: string, pattern: RegExp): Promise<void> {
    await retry(async () => {
      const element = await this.#find(selector);
      assert.match(await request(`${this.#url}/element/${element[ELEMENT]}/text`, 'GET'), pattern);
    });
  }

  #find(value: string): Promise<Record<string, string>> {
    return request(`${this.#url}/element`, 'POST', { using: 'css selector', value });
  }
}
