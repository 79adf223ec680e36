/** Test support: self-signed certificates, whose keys are no secret. */
import { EventEmitter } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { Certificate, type TlsCredentials } from '../../src/io/http/certificate.ts';
import { temporaryDirectory } from './processes.ts';

/** A certificate for 127.0.0.1, from 2000 until 2200. */
export const TEST_TLS = {
  cert: `-----BEGIN CERTIFICATE-----
MIIBITCByKADAgECAgEBMAoGCCqGSM49BAMCMA8xDTALBgNVBAMMBHRlc3QwIBcN
MDAwMTAxMDAwMDAwWhgPMjIwMDAxMDEwMDAwMDBaMA8xDTALBgNVBAMMBHRlc3Qw
WTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAARILtkaC65fSJA7hRq7b/t7R/Z/g4lm
HI49Lekngsm+XrCEj6Dfu2dtAs9axuzK/qtKQZHwfknkgE9VPDYsl4bdoxMwETAP
BgNVHREECDAGhwR/AAABMAoGCCqGSM49BAMCA0gAMEUCIETQaCIxqQx+gHSjVGb+
nA/KuubSZW/nX68k2IIly3V3AiEA21V6sZcylo7C6oxBpJqMLuvmeDea8T4w5+vJ
mTm5jqU=
-----END CERTIFICATE-----
`,
  key: `-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgcl4rbW3+Mz9qQ1R2
trOPPHnenA/hbiTuit+8OlvTrDahRANCAARILtkaC65fSJA7hRq7b/t7R/Z/g4lm
HI49Lekngsm+XrCEj6Dfu2dtAs9axuzK/qtKQZHwfknkgE9VPDYsl4bd
-----END PRIVATE KEY-----
`,
};

/** A certificate for the year 2010. */
export const SHORT_LIVED_TLS = {
  cert: `-----BEGIN CERTIFICATE-----
MIIBGjCBwQIUWdnCXZNJ5acKZmNlX6YZwtILc+AwCgYIKoZIzj0EAwIwEDEOMAwG
A1UEAwwFc2hvcnQwHhcNMTAwMTAxMDAwMDAwWhcNMTEwMTAxMDAwMDAwWjAQMQ4w
DAYDVQQDDAVzaG9ydDBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABG+ds0pFoe9K
UqQfsAM8tY8FtI4V7rhrf6FG/4vz1LYCD5TiGXnAm5W71R4ZT/RY4/Iw8KhO+Mo/
ddhoT5jhBGEwCgYIKoZIzj0EAwIDSAAwRQIhALUciUyMSpHe6beZV5b+IAz692e4
D8WG8k/jsiOZgHAeAiBqy0p+mSf+iuXak2TujYmHBH+ynqmCfiXAz0tmEmFGgw==
-----END CERTIFICATE-----
`,
  key: `-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgRFTfVmz0oAcQDi8B
oR95FGbq5wmRfCFxFBZ+j+/r6eChRANCAARvnbNKRaHvSlKkH7ADPLWPBbSOFe64
a3+hRv+L89S2Ag+U4hl5wJuVu9UeGU/0WOPyMPCoTvjKP3XYaE+Y4QRh
-----END PRIVATE KEY-----
`,
};

/** Writes credentials to files, and opens them. `reports` emits and collects the reported lines. */
export function openCertificate(t: TestContext, credentials = TEST_TLS) {
  const directory = temporaryDirectory(t);
  const [certFile, keyFile] = [join(directory, 'https.crt'), join(directory, 'https.key')];
  const write = ({ cert, key }: TlsCredentials) => {
    writeFileSync(certFile, cert);
    writeFileSync(keyFile, key, { mode: 0o600 });
  };
  write(credentials);
  const reports = Object.assign(new EventEmitter(), { lines: [] as string[] });
  const certificate = new Certificate(certFile, keyFile, (line) => {
    reports.lines.push(line);
    reports.emit('line');
  });
  return { certificate, write, reports, certFile };
}
