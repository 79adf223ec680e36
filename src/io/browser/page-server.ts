/** The HTTP server of programs that serve a page. Binds to loopback unless `--host` is given. */
import { once } from 'node:events';
import { createServer, type RequestListener, type Server, type ServerResponse } from 'node:http';
import { type AddressInfo, isIP } from 'node:net';
import type { Command } from 'commander';
import { describeError, Failure, UsageError } from '../cli/failure.ts';
import { parseWholeNumber } from '../cli/program.ts';
import { formatAddress, isWildcardAddress } from '../cluster.ts';
import { ConnectionLimit } from '../http/connection-limit.ts';
import { LOOPBACK } from '../processes/free-port.ts';

const MAX_PORT = 65_535;
/** Matches a host name, or an IPv4 or IPv6 address. */
const HOST_PATTERN = /^[\w.:%-]+$/;
const PORT_SUFFIX = /:[0-9]+$/;
const IPV6_IN_BRACKETS = /^\[(.*)\]$/;
/** Captures the host of a URL that may lack a scheme. `new URL` refuses `{{port}}` as a port. */
const URL_HOST = /^(?:(?:https?:)?\/\/)?(?:[^/?#]*@)?(?!https?:)([\w{][^/:?#]*)/i;
/** The reserved file descriptors are for the program's trace files and child processes. */
const CONNECTION_LIMIT = { maxConnections: 1_000, reservedDescriptors: 96 };
/** How many consecutive ports to try, starting at the default. If all fail, the OS picks a port. */
const DEFAULT_PORT_ATTEMPTS = 10;

/** The answer to a request that fails `isOwnHost`. */
export const UNKNOWN_HOST_MESSAGE =
  'unknown Host header: open this page at localhost or an IP address. Behind a proxy, restart ' +
  "the program with the proxy's URL in the environment variable VSCODE_PROXY_URI. If that URL " +
  'contains {{host}}, replace it with the host name of your IDE; only {{port}} may stay';

export interface ListenOptions {
  /** The TCP port, or 0 for any free port. */
  readonly port: number;
  /** The address to listen on. Defaults to loopback. */
  readonly host?: string;
  /** True if `port` is only a default. If it is in use, another port is then tried. */
  readonly isDefaultPort?: boolean;
}

export interface Page {
  /** What an error calls the page, such as "the book". */
  readonly name: string;
  /** Answers a GET or HEAD request. */
  readonly handle: RequestListener;
  /** Whether this path and query may be requested under any host name. By default, none may. */
  readonly isPublic?: (url: string) => boolean;
}

/**
 * Adds the options `--port` and `--host`. Give a `defaultPort` if the page uses `localStorage`: a
 * browser keeps separate storage for each port, so a page on a random port would start empty every
 * time.
 */
export function addListenOptions(command: Command, defaultPort = 0): Command {
  const fallback = defaultPort === 0 ? '' : '; if the default is taken, the next free one is used';
  const portHelp = `the port to listen on; 0 picks a free one${fallback}`;
  return command
    .option('--port <NUMBER>', portHelp, String(defaultPort))
    .option('--host <HOST>', 'the address to listen on; 0.0.0.0 in a container', LOOPBACK);
}

/** Returns the values of `--port` and `--host`. Throws a `UsageError` if one is invalid. */
export function parseListenOptions(command: Command): ListenOptions {
  const { port, host } = command.opts<{ port: string; host: string }>();
  const number = parseWholeNumber('--port', port, 0, MAX_PORT);
  const isDefaultPort = command.getOptionValueSource('port') === 'default';
  if (HOST_PATTERN.test(host)) return { port: number, host, isDefaultPort };
  throw new UsageError(
    `--host must be a host name or an IP address like 0.0.0.0, not ${JSON.stringify(host)}`,
  );
}

/**
 * Starts a server for a page, and returns it with the page's URL. The server refuses a request with
 * an unknown host name, or with a method other than GET and HEAD. Throws a `Failure` if the port
 * cannot be bound.
 */
export async function servePage(
  { name, handle, isPublic }: Page,
  options: ListenOptions,
): Promise<{ http: Server; url: string }> {
  const { port, host = LOOPBACK, isDefaultPort = false } = options;
  const http = createServer((request, response) => {
    const { method, url = '/', headers } = request;
    response.setHeader('cache-control', 'no-store').setHeader('x-content-type-options', 'nosniff');
    if (!isPublic?.(url) && !isOwnHost(headers.host ?? '', options)) {
      return sendText(response, 403, UNKNOWN_HOST_MESSAGE);
    }
    if (method === 'GET' || method === 'HEAD') return handle(request, response);
    response.setHeader('allow', 'GET, HEAD');
    sendText(response, 405, 'method not allowed: use GET or HEAD');
  });
  new ConnectionLimit(http, CONNECTION_LIMIT); // attaches itself to the server
  try {
    if (isDefaultPort && port !== 0) await listenWithFallback(http, port, host);
    else await listen(http, port, host);
  } catch (error) {
    const where = host === LOOPBACK ? `port ${port}` : `port ${port} of ${host}`;
    throw new Failure(`${name} cannot be served at ${where}: ${describeError(error)}`);
  }
  const address = http.address() as AddressInfo;
  const urlHost = isWildcardAddress({ host, port }) ? LOOPBACK : host;
  return { http, url: `http://${formatAddress({ host: urlHost, port: address.port })}/` };
}

/** Ends a response with a line of plain text. */
export function sendText(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`${text}\n`);
}

/** Ends the response to an unknown `url` with a page that links to the server's first page. */
export function sendNotFound(response: ServerResponse, url: string): void {
  // The link is relative, because a proxy may serve the page below a path.
  const root = '../'.repeat(url.replace(/\?.*/, '').slice(1).split('/').length - 1);
  response.writeHead(404, { 'content-type': 'text/html; charset=utf-8' }).end(`<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width">
<title>Page not found</title>
<style>
:root { color-scheme: light dark; font: 1rem/1.5 system-ui, sans-serif; }
body { max-width: 36rem; margin: 20vh auto 0; padding: 0 1.5rem; }
</style>
<h1>Page not found</h1>
<p>There is no such page. <a href="./${root}">Go to the first page</a>.</p>
</html>
`);
}

async function listen(http: Server, port: number, host: string): Promise<void> {
  http.listen(port, host);
  await once(http, 'listening');
}

/**
 * Tries consecutive ports from `firstPort`, so that the next run is likely to get the same port.
 */
async function listenWithFallback(http: Server, firstPort: number, host: string): Promise<void> {
  const lastPort = Math.min(MAX_PORT, firstPort + DEFAULT_PORT_ATTEMPTS - 1);
  for (let port = firstPort; port <= lastPort; port += 1) {
    try {
      return await listen(http, port, host);
    } catch (error) {
      // Windows reports EACCES for the port ranges that it has reserved.
      const { code } = error as NodeJS.ErrnoException;
      if (code !== 'EADDRINUSE' && code !== 'EACCES') throw error;
    }
  }
  await listen(http, 0, host);
}

/**
 * Whether a `Host` header names this machine. This protects against DNS rebinding, in which a site
 * points its own name at this machine so that its scripts can read the page. The attack is
 * impossible with `localhost`, an IP address, or the name of a browser IDE's port proxy. The
 * value of `--host` is allowed too. The port is ignored, because a tunnel or container may map it.
 */
export function isOwnHost(
  header: string,
  { host = LOOPBACK }: ListenOptions,
  env: NodeJS.ProcessEnv = process.env,
): boolean {
  const name = header.toLowerCase().replace(PORT_SUFFIX, '');
  if (isIP(name.replace(IPV6_IN_BRACKETS, '$1')) > 0) return true;
  if (name === 'localhost' || name === host.toLowerCase()) return true;
  return proxyHosts(env).some((template) => {
    const parts = template.split('{{port}}').map((part) => part.replace(/\W/g, '\\$&'));
    return new RegExp(`^${parts.join('[0-9]+')}$`, 'i').test(name);
  });
}

/** Returns the host names of a browser IDE's proxy, in which `{{port}}` stands for any port. */
function proxyHosts(env: NodeJS.ProcessEnv): string[] {
  const { VSCODE_PROXY_URI = '', CODESPACE_NAME, GITHUB_CODESPACES_PORT_FORWARDING_DOMAIN } = env;
  const hosts = URL_HOST.exec(VSCODE_PROXY_URI)?.slice(1) ?? [];
  if (CODESPACE_NAME === undefined) return hosts;
  return [...hosts, `${CODESPACE_NAME}-{{port}}.${GITHUB_CODESPACES_PORT_FORWARDING_DOMAIN}`];
}
