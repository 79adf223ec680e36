/** Parses and validates the `--http` flags: address, token, certificate and allowed origins. */
import { printAdvice } from '../cli/advice.ts';
import { describeError, UsageError } from '../cli/failure.ts';
import { type Address, formatAddress, isLoopback, parseAddress } from '../cluster.ts';
import { MIN_KEY_BYTES } from '../udp/envelope.ts';
import { readSecretText } from '../udp/shared-key.ts';
import type { Protection } from '../udp/udp-messenger.ts';
import { Certificate, useFile } from './certificate.ts';
import type { HttpOptions } from './server.ts';

const LOOPBACK = '127.0.0.1';

/** The values of the `--http` flags, as typed. */
export interface HttpFlags {
  readonly http?: string;
  readonly httpTokenFile?: string;
  readonly httpCertFile?: string;
  readonly httpKeyFile?: string;
  readonly httpAllowOrigin?: readonly string[];
}

/**
 * Returns the HTTP options, or null without `--http`. Reads the files that the flags name. Throws a
 * `UsageError` for invalid flags, and for those that would leave the store unprotected.
 */
export function parseHttpOptions(
  flags: HttpFlags,
  isStore: boolean,
  protection: Protection,
): HttpOptions | null {
  const { http, httpTokenFile, httpCertFile, httpKeyFile, httpAllowOrigin = [] } = flags;
  if (http === undefined) {
    const dependent = Object.entries({
      '--http-token-file': httpTokenFile,
      '--http-cert-file': httpCertFile,
      '--http-key-file': httpKeyFile,
      '--http-allow-origin': httpAllowOrigin[0],
    }).find(([, value]) => value !== undefined);
    if (dependent === undefined) return null;
    throw new UsageError(`${dependent[0]} requires --http`);
  }
  if (!isStore)
    throw new UsageError('--http requires --store, because it serves the key-value store');
  const options = {
    address: parseHttpAddress(http),
    token: httpTokenFile === undefined ? null : readTokenFile(httpTokenFile),
    tls: readTlsFiles(httpCertFile, httpKeyFile),
    origins: httpAllowOrigin.map(parseOrigin),
  };
  checkProtection(options, protection);
  return options;
}

/** Throws a `UsageError` if the network, or one of the two protocols, would bypass a secret. */
function checkProtection(
  { address, token, tls }: HttpOptions,
  { key, trustsNetwork }: Protection,
): void {
  const where = formatAddress(address);
  if (token === null) {
    if (key === null && isLoopback(address)) return;
    const risk = isLoopback(address)
      ? 'any program on this machine could use HTTP to bypass the shared key'
      : `any machine that reaches ${where} could change the store`;
    throw new UsageError(`${risk}: give HTTP clients a token with --http-token-file`);
  }
  if (trustsNetwork) return;
  if (tls === null && !isLoopback(address)) {
    throw new UsageError(
      `the token and the values would cross the network to ${where} unencrypted: ` +
        'serve HTTPS with --http-cert-file and --http-key-file, or pass --trust-network',
    );
  }
  if (key === null) {
    const risk = 'any program on this machine could use UDP to bypass the HTTP token';
    throw new UsageError(risk, { settingProblem: 'no key' });
  }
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
  return useFile('token', file, () => {
    const token = readSecretText(file);
    // `!` to `~` is the range of visible ASCII characters.
    if (!/^[!-~]*$/.test(token)) throw new Error('the token must be visible ASCII, without spaces');
    if (token.length >= MIN_KEY_BYTES) return token;
    throw new Error(
      `the token has ${token.length} characters, and needs at least ${MIN_KEY_BYTES}`,
    );
  });
}

/** Reads a certificate and its private key. Returns null if neither file is given. */
function readTlsFiles(certFile?: string, keyFile?: string): Certificate | null {
  if (certFile === undefined && keyFile === undefined) return null;
  if (certFile === undefined || keyFile === undefined) {
    throw new UsageError('--http-cert-file and --http-key-file must be given together');
  }
  return new Certificate(certFile, keyFile, printAdvice);
}
