/** Tests the validation of `--http` and the flags that depend on it. */
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { UsageError } from '../../../src/io/cli/failure.ts';
import { TEST_TLS } from '../../support/certificate.ts';
import { NEEDS_FILE_MODES } from '../../support/platform.ts';
import { temporaryDirectory } from '../../support/processes.ts';
import { readServerOptions } from '../../support/server-options.ts';

/** Returns a flag, and the path of a new private file with this text. */
function flagWithFile(t: TestContext, flag: string, text: string): [flag: string, file: string] {
  const file = join(temporaryDirectory(t), 'file');
  writeFileSync(file, text, { mode: 0o600 });
  return [flag, file];
}

const readHttpOptions = (...flags: string[]) => readServerOptions(['A', '--store', ...flags]).http;

test('invalid HTTP options are rejected with a one-line error', (t) => {
  const directory = temporaryDirectory(t);
  const writeTokenFile = (name: string, text: string) => {
    const file = join(directory, name);
    writeFileSync(file, text, { mode: 0o600 });
    return file;
  };
  const shortTokenFile = writeTokenFile('short', 'too-short\n');
  const spacedTokenFile = writeTokenFile('spaces', 'many words of a token\n');
  const httpFlags = ['--store', '--http', '8001'];
  const cases: readonly (readonly [says: RegExp, ...flags: string[]])[] = [
    [/^--http requires --store, because it serves the key-value store$/, '--http', '8001'],
    [/--http must be like 10\.0\.0\.1:1234/, '--store', '--http', '0'],
    [/--http must be like 10\.0\.0\.1:1234/, '--store', '--http', 'x'],
    [/^--http-token-file requires --http$/, '--store', '--http-token-file', shortTokenFile],
    [/^--http-cert-file requires --http$/, '--store', '--http-cert-file', 'x'],
    [/^--http-key-file requires --http$/, '--store', '--http-key-file', 'x'],
    [/must be given together$/, ...httpFlags, '--http-cert-file', 'x'],
    [/must be given together$/, ...httpFlags, '--http-key-file', 'x'],
    [/^--http-allow-origin requires --http$/, '--store', '--http-allow-origin', 'http://a'],
    [/must be like http:\/\/localhost/, ...httpFlags, '--http-allow-origin', '*'],
    [/must be like http:\/\/localhost/, ...httpFlags, '--http-allow-origin', 'http://*'],
    [/must be like http:\/\/localhost/, ...httpFlags, '--http-allow-origin', 'ftp://a'],
    [/, not "http:\/\/a\/b"$/, ...httpFlags, '--http-allow-origin', 'http://a/b'],
    [/^any machine that reaches 0\.0\.0\.0:8001 could/, '--store', '--http', '0.0.0.0:8001'],
    [/give HTTP clients a token with --http-token-file$/, '--store', '--http', '[::]:8001'],
    [/^any machine that reaches a\.example:1 could change/, '--store', '--http', 'a.example:1'],
    [/has 9 characters, and needs at least 16$/, ...httpFlags, '--http-token-file', shortTokenFile],
    [/must be visible ASCII, without spaces$/, ...httpFlags, '--http-token-file', spacedTokenFile],
    [/no such file/, ...httpFlags, '--http-token-file', `${shortTokenFile}x`],
  ];
  for (const [expected, ...flags] of cases) {
    const isExpectedError = (error: unknown) => {
      assert.ok(error instanceof UsageError);
      assert.match(error.message, expected);
      return !error.message.includes('\n');
    };
    assert.throws(() => readServerOptions(['A', ...flags]), isExpectedError, flags.join(' '));
  }
});

test('a token file that other users can read is refused', NEEDS_FILE_MODES, (t) => {
  const file = join(temporaryDirectory(t), 'token');
  writeFileSync(file, 'long-enough-for-a-token\n');
  chmodSync(file, 0o644);
  const args = ['A', '--store', '--http', '8001', '--http-token-file', file];
  assert.throws(() => readServerOptions(args), { exitCode: 2, message: / `chmod 600 / });
});

test('--http binds a bare port to loopback', () => {
  assert.equal(readServerOptions(['A', '--store']).http, null);
  const originFlags = ['--http-allow-origin', 'http://LOCALHOST:80/'];
  const { http } = readServerOptions(['A', '--store', '--http', '8001', ...originFlags]);
  const address = { host: '127.0.0.1', port: 8001 };
  assert.deepEqual(http, { address, token: null, tls: null, origins: ['http://localhost'] });
});

test('--http is refused if a secret could be bypassed, or would travel in clear', (t) => {
  const key = flagWithFile(t, '--key-file', 'the key of this cluster');
  const token = flagWithFile(t, '--http-token-file', 'exactly-16-bytes\n');
  const tls = [
    ...flagWithFile(t, '--http-cert-file', TEST_TLS.cert),
    ...flagWithFile(t, '--http-key-file', TEST_TLS.key),
  ];
  const [local, open, trust] = [['--http', '8001'], ['--http', '0.0.0.0:8001'], '--trust-network'];
  for (const [message, ...flags] of [
    [/bypass the shared key: .* --http-token-file$/, ...local, ...key],
    [/bypass the shared key/, ...local, ...key, ...tls, trust],
    [/bypass the HTTP token/, ...local, ...token],
    [/bypass the HTTP token/, ...open, ...token, ...tls],
    [/unencrypted: .* --http-cert-file .* --trust-network$/, ...open, ...key, ...token],
    [/--http-token-file$/, ...open, ...tls, trust],
  ] as const) {
    assert.throws(() => readHttpOptions(...flags), { exitCode: 2, message }, flags.join(' '));
  }
  for (const flags of [
    [...local, ...key, ...token],
    [...open, ...key, ...token, ...tls],
    [...open, ...token, trust],
  ]) {
    assert.equal(readHttpOptions(...flags)?.token, 'exactly-16-bytes');
  }
});

test('a certificate or key that TLS cannot use is refused, and its file is named', (t) => {
  const { privateKey } = generateKeyPairSync('ed25519');
  const pem = { type: 'pkcs8', format: 'pem' } as const;
  const encrypted = privateKey.export({ ...pem, cipher: 'aes-256-cbc', passphrase: 'secret' });
  const { cert, key } = TEST_TLS;
  for (const [message, certText, keyText] of [
    [/^the certificate file .*: expected a certificate in PEM/, key, cert],
    [/^the certificate file .* cannot be used/, cert.slice(0, 200), key],
    [/^the private key file .*: expected a private key in PEM/, cert, cert],
    [/^the private key file .* without a passphrase$/, cert, `${encrypted}`],
    [/^the private key file .* does not belong to/, cert, `${privateKey.export(pem)}`],
  ] as const) {
    const certFlag = flagWithFile(t, '--http-cert-file', certText);
    const keyFlag = flagWithFile(t, '--http-key-file', keyText);
    const read = () => readHttpOptions('--http', '8001', ...certFlag, ...keyFlag);
    assert.throws(read, { exitCode: 2, message });
  }
});

test('a private key that other users can read is refused', NEEDS_FILE_MODES, (t) => {
  const cert = flagWithFile(t, '--http-cert-file', TEST_TLS.cert);
  const key = flagWithFile(t, '--http-key-file', TEST_TLS.key);
  const read = () => readHttpOptions('--http', '8001', ...cert, ...key);
  chmodSync(cert[1], 0o644);
  assert.equal(read()?.tls?.credentials.cert, TEST_TLS.cert);
  chmodSync(key[1], 0o644);
  assert.throws(read, { exitCode: 2, message: / `chmod 600 / });
});

test('one long file with the key and its chain, in either order, serves for both flags', (t) => {
  const chain = TEST_TLS.cert.repeat(20);
  for (const pem of [TEST_TLS.key + chain, chain + TEST_TLS.key]) {
    const [flag, file] = flagWithFile(t, '--http-cert-file', pem);
    const options = readHttpOptions('--http', '8001', flag, file, '--http-key-file', file);
    assert.equal(options?.tls?.credentials.cert, pem);
  }
});
