/** Parses and validates the `--http` flags: address, token and allowed origins. */
import {
  type Address,
  formatAddress,
  isLoopback,
  parseAddress,
} from '../../shell/config/cluster.ts';
import { MIN_KEY_BYTES } from '../../shell/net/envelope.ts';
import { readSecretText } from '../../shell/net/shared-key.ts';
import { describeError, UsageError } from '../../shell/runtime/failure.ts';
import type { HttpOptions } from './server.ts';

export const TOKEN_FILE_HELP = `the bearer token for HTTP clients, ${MIN_KEY_BYTES} characters or \
more, in a file that only you may read`;

const LOOPBACK = '127.0.0.1';

export const ALLOW_ORIGIN_HELP =
  'allow CORS requests from this origin, like http://localhost:5173 (repeatable)';

/**
 * Returns the HTTP options, or null without `--http`. Throws a `UsageError` for invalid flags,
 * including a non-loopback address without a token. Reads the token file.
 */
export function parseHttpOptions(
  addressText: string | undefined,
  tokenFile: string | undefined,
  isStore: boolean,
  allowedOrigins: readonly string[] = [],
): HttpOptions | null {
  if (addressText === undefined) {
    if (tokenFile === undefined && allowedOrigins.length === 0) return null;
    const flag = tokenFile === undefined ? '--http-allow-origin' : '--http-token-file';
    throw new UsageError(`${flag} requires --http`);
  }
  if (!isStore)
    throw new UsageError('--http requires --store, because it serves the key-value store');
  const address = parseHttpAddress(addressText);
  const token = tokenFile === undefined ? null : readTokenFile(tokenFile);
  const origins = allowedOrigins.map(parseOrigin);
  if (token !== null || isLoopback(address)) return { address, token, origins };
  const risk = `any machine that reaches ${formatAddress(address)} could change the store`;
  throw new UsageError(`${risk}: give HTTP clients a token with --http-token-file`);
}

/** Parses `HOST:PORT`, or a port alone, which means the loopback interface. */
function parseHttpAddress(addressText: string): Address {
  try {
    const isPort = /^[0-9]+$/.test(addressText);
    const { host, port } = parseAddress(
      '--http',
      isPort ? `${LOOPBACK}:${addressText}` : addressText,
    );
    return { host: host === 'localhost' ? LOOPBACK : host, port };
  } catch (error) {
    throw new UsageError(describeError(error));
  }
}

/** Parses an origin, and normalizes it to the form that browsers send. */
function parseOrigin(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : null;
  const isOrigin = url !== null && /^https?:$/.test(url.protocol) && url.href === `${url.origin}/`;
  if (isOrigin && url.hostname !== '*') return url.origin;
  const examples = 'http://localhost:5173 or https://app.example';
  throw new UsageError(`--http-allow-origin must be like ${examples}, not ${JSON.stringify(text)}`);
}

function readTokenFile(file: string): string {
  try {
    const token = readSecretText(file);
    // `!` to `~` is the range of visible ASCII characters.
    if (!/^[!-~]*$/.test(token)) throw new Error('the token must be visible ASCII, without spaces');
    if (token.length >= MIN_KEY_BYTES) return token;
    throw new Error(
      `the token has ${token.length} characters, and needs at least ${MIN_KEY_BYTES}`,
    );
  } catch (error) {
    throw new UsageError(`the token file ${file} cannot be used: ${describeError(error)}`);
  }
}
