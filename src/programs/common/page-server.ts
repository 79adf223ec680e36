/** HTTP server setup for programs that serve a page. Binds to loopback unless `--host` is given. */
import { once } from 'node:events';
import type { Server } from 'node:http';
import { type AddressInfo, isIP } from 'node:net';
import type { Command } from 'commander';
import { ConnectionLimit } from '../../beyond/http/connection-limit.ts';
import { formatAddress, isWildcardAddress } from '../../shell/config/cluster-file.ts';
import { parseWholeNumber } from '../../shell/program.ts';
import { describeError, Failure, UsageError } from '../../shell/runtime/failure.ts';
import { LOOPBACK } from './free-port.ts';

const MAX_PORT = 65_535;
/** The reserved descriptors are for the program's trace files and child processes. */
const CONNECTION_LIMIT = { maxConnections: 1_000, reservedDescriptors: 96 };

export interface ListenOptions {
  /** The TCP port, or 0 for any free port. */
  readonly port: number;
  /** The address to listen on. Defaults to loopback. */
  readonly host?: string;
}

/** Adds the options `--port` and `--host`. */
export function addListenOptions(command: Command): Command {
  return command
    .option('--port <NUMBER>', 'the port to listen on; 0 picks a free one', '0')
    .option('--host <HOST>', 'the address to listen on; 0.0.0.0 in a container', LOOPBACK);
}

/** Returns the values of `--port` and `--host`. Throws a `UsageError` if one is invalid. */
export function parseListenOptions(command: Command): ListenOptions {
  const { port, host } = command.opts<{ port: string; host: string }>();
  const number = parseWholeNumber('--port', port, 0, MAX_PORT);
  if (/^[\w.:%-]+$/.test(host)) return { port: number, host };
  throw new UsageError(`--host must be like 0.0.0.0, not ${JSON.stringify(host)}`);
}

/** Starts listening and returns the page's URL. On error, throws a `Failure` that names `what`. */
export async function startHttpServer(
  what: string,
  http: Server,
  { port, host = LOOPBACK }: ListenOptions,
): Promise<string> {
  new ConnectionLimit(http, CONNECTION_LIMIT);
  try {
    http.listen(port, host);
    await once(http, 'listening');
  } catch (error) {
    const where = host === LOOPBACK ? `port ${port}` : `port ${port} of ${host}`;
    throw new Failure(`${what} cannot be served at ${where}: ${describeError(error)}`);
  }
  const { port: boundPort } = http.address() as AddressInfo;
  const urlHost = isWildcardAddress({ host, port }) ? LOOPBACK : host;
  return `http://${formatAddress({ host: urlHost, port: boundPort })}/`;
}

/**
 * Whether a `Host` header names this machine. This protects against DNS rebinding, in which a site
 * points its own name at this machine so that its scripts can read the page. That is impossible
 * with `localhost`, an IP address, or a GitHub codespace's port-forwarding name. The value of
 * `--host` is allowed too. The port is ignored, because a tunnel or container may map it.
 */
export function isOwnHost(
  header: string,
  { host = LOOPBACK }: ListenOptions,
  env: NodeJS.ProcessEnv = process.env,
): boolean {
  const name = header.toLowerCase().replace(/:[0-9]+$/, '');
  if (isIP(name.replace(/^\[(.*)\]$/, '$1')) > 0) return true;
  const { CODESPACE_NAME: codespace, GITHUB_CODESPACES_PORT_FORWARDING_DOMAIN: domain } = env;
  const isCodespaceHost = name.replace(/-[0-9]+\./, '.') === `${codespace}.${domain}`.toLowerCase();
  return name === 'localhost' || name === host.toLowerCase() || isCodespaceHost;
}
