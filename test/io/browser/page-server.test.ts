/** Tests how programs that serve a page choose their port and open a browser. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { Command } from 'commander';
import {
  addOpenOption,
  browserCommands,
  type Desktop,
  openBrowser,
} from '../../../src/io/browser/open-browser.ts';
import {
  addListenOptions,
  isOwnHost,
  type Page,
  parseListenOptions,
  servePage,
  UNKNOWN_HOST_MESSAGE,
} from '../../../src/io/browser/page-server.ts';
import { freePorts } from '../../../src/io/processes/free-port.ts';
import { temporaryDirectory } from '../../support/processes.ts';

/** Starts a server like a program with this default port and these arguments. */
async function serve(t: TestContext, defaultPort: number, ...args: string[]) {
  const command = addListenOptions(new Command(), defaultPort).parse(args, { from: 'user' });
  const page: Page = {
    name: 'the page',
    handle: (_request, response) => response.end(),
    isPublic: (url) => url === '/public',
  };
  const { http: server, url } = await servePage(page, parseListenOptions(command));
  t.after(() => server.close().closeAllConnections());
  return { server, url, port: Number(new URL(url).port) };
}

suite('servePage', () => {
  test('uses the default port, or the next port if the default is busy', async (t: TestContext) => {
    const [port = 0] = await freePorts(2);
    assert.equal((await serve(t, port)).port, port);
    assert.equal((await serve(t, port)).port, port + 1);
  });

  test('takes any free port if ten ports in a row are taken', async (t: TestContext) => {
    const [port = 0] = await freePorts(10);
    for (let taken = 0; taken < 10; taken += 1) await serve(t, port);
    assert.ok((await serve(t, port)).port > port + 10);
  });

  test('fails if the port given with --port is taken', async (t: TestContext) => {
    const { port } = await serve(t, 0);
    await assert.rejects(serve(t, port, '--port', String(port)), /cannot be served at port/);
  });

  test('refuses an unknown host name except on a public path, and any write', async (t) => {
    const { url } = await serve(t, 0);
    for (const [method, path, host, status] of [
      ['GET', '/', 'localhost', 200],
      ['HEAD', '/', 'localhost', 200],
      ['POST', '/', 'localhost', 405],
      ['GET', '/', 'other.test', 403],
      ['GET', '/public', 'other.test', 200],
      ['POST', '/public', 'other.test', 405],
    ] as const) {
      const sent = request(url, { method, path, headers: { host } }).end();
      const [response] = await once(sent, 'response');
      assert.equal(response.resume().statusCode, status, `${method} ${host}${path}`);
    }
  });
});

test('isOwnHost accepts the host in VSCODE_PROXY_URI, and no other', () => {
  for (const [VSCODE_PROXY_URI, host] of [
    ['https://IDE.example/proxy/{{port}}/', 'ide.example'],
    ['https://ide.example:{{port}}', 'ide.example:7280'],
    ['https://lab2-{{port}}.ide.example:8443', 'lab2-7280.ide.example:8443'],
    ['//{{port}}.ide.example', '7280.ide.example'],
    ['https://user:password@ide.example/', 'ide.example'],
    ['ide.example', 'ide.example'],
  ] as const) {
    const isOwn = (name: string) => isOwnHost(name, { port: 0 }, { VSCODE_PROXY_URI });
    assert.ok(isOwn(host), host);
    const similar = [`x${host}`, host.replace('.', '-'), host.replace('example', 'example.org')];
    assert.deepEqual([...similar, 'x.ide.example', 'lab3-7280.ide.example', ''].filter(isOwn), []);
  }
  assert.ok(!isOwnHost('https', { port: 0 }, { VSCODE_PROXY_URI: 'https://[::1]/' }));
  assert.ok(!isOwnHost('.', { port: 0 }, { VSCODE_PROXY_URI: './proxy/{{port}}' }));
});

suite('openBrowser', () => {
  const URL_WITH_SHELL_SYNTAX = 'http://127.0.0.1:1/?a=$HOME&b=`id`;c="%PATH%"';
  const LINUX: Desktop = { isTerminal: true, platform: 'linux', env: { DISPLAY: ':0' } };
  const skip = process.platform === 'win32' && 'Windows cannot execute a script with a #! line';
  const commandWith = (...args: string[]) =>
    addOpenOption(new Command()).parse(args, { from: 'user' });
  const commandOn = (desktop: Partial<Desktop>) =>
    browserCommands(URL_WITH_SHELL_SYNTAX, { ...LINUX, ...desktop })[0] ?? null;

  test('gives the URL to the first browser that exists', { skip }, async (t: TestContext) => {
    const { server, url } = await serve(t, 0);
    const fakeBrowser = join(temporaryDirectory(t), 'browser');
    const report = `fetch('${url}', { headers: { args: JSON.stringify(process.argv.slice(2)) } });`;
    writeFileSync(fakeBrowser, `#!/usr/bin/env node\n${report}\n`, { mode: 0o755 });
    const browsers = `${fakeBrowser}-missing:${fakeBrowser}`;
    const desktop = { ...LINUX, env: { PATH: process.env['PATH'], BROWSER: browsers } };
    const unusedDesktop = {
      ...LINUX,
      get env(): never {
        return assert.fail('--no-open must not look for a browser');
      },
    };
    openBrowser(URL_WITH_SHELL_SYNTAX, commandWith('--no-open'), unusedDesktop);
    openBrowser(URL_WITH_SHELL_SYNTAX, commandWith(), desktop);
    const [{ headers }] = (await once(server, 'request')) as [IncomingMessage];
    assert.equal(headers['args'], JSON.stringify([URL_WITH_SHELL_SYNTAX]));
  });

  test('ignores a browser that cannot be started', (t: TestContext) => {
    for (const browser of [join(temporaryDirectory(t), 'missing'), 'null\0byte']) {
      const desktop = { ...LINUX, env: { BROWSER: browser } };
      assert.doesNotThrow(() => openBrowser(URL_WITH_SHELL_SYNTAX, commandWith(), desktop));
    }
  });

  test("uses each platform's own command for opening URLs", () => {
    assert.deepEqual(commandOn({}), ['xdg-open', URL_WITH_SHELL_SYNTAX]);
    assert.deepEqual(commandOn({ platform: 'darwin' }), ['open', URL_WITH_SHELL_SYNTAX]);
    assert.equal(commandOn({ platform: 'win32' })?.[0], 'rundll32');
  });

  test('reads BROWSER as a list, in which %s stands for the URL', () => {
    const url = URL_WITH_SHELL_SYNTAX;
    assert.deepEqual(commandOn({ env: { BROWSER: ':lynx -new %s:w3m' } }), ['lynx', '-new', url]);
    const windows = { platform: 'win32', env: { BROWSER: 'C:\\My Web\\a.exe;b' } } as const;
    assert.deepEqual(commandOn(windows), ['C:\\My Web\\a.exe', url]);
  });

  test('opens nothing without a terminal, without a display, or with BROWSER=none', () => {
    assert.equal(commandOn({ isTerminal: false }), null);
    assert.equal(commandOn({ env: {} }), null);
    assert.equal(commandOn({ env: { DISPLAY: ':0', BROWSER: 'none' } }), null);
    assert.deepEqual(browserCommands('--help', LINUX), []);
  });
});

test('isOwnHost does not take {{host}} for a wildcard, and the advice says to replace it', () => {
  const accepts = (VSCODE_PROXY_URI: string) =>
    isOwnHost('app-80.ide.example', { port: 80 }, { VSCODE_PROXY_URI });
  assert.ok(!accepts('https://app-{{port}}.{{host}}/'));
  assert.ok(accepts('https://app-{{port}}.ide.example/'));
  assert.ok(UNKNOWN_HOST_MESSAGE.includes('{{host}}'));
});
