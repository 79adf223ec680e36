/** Tests the dates and the renewal of a server's certificate. */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { unlinkSync } from 'node:fs';
import { test } from 'node:test';
import { openCertificate, SHORT_LIVED_TLS, TEST_TLS } from '../../support/certificate.ts';

const [BEFORE, DURING, AFTER] = [Date.UTC(2009, 6), Date.UTC(2010, 6), Date.UTC(2011, 6)];
const WITH_SHORT_CHAIN = { ...TEST_TLS, cert: TEST_TLS.cert + SHORT_LIVED_TLS.cert };

test('Certificate warns once when a certificate of its chain is outside its dates', (t) => {
  for (const [credentials, nowMs, warning] of [
    [SHORT_LIVED_TLS, BEFORE, /^warning: .* the certificate is not valid before Jan +1 .* 2010/],
    [SHORT_LIVED_TLS, AFTER, /^warning: .* the certificate expired on Jan +1 .* 2011.*https\.crt/],
    [WITH_SHORT_CHAIN, AFTER, /^warning: .* certificate 2 of the chain expired/],
  ] as const) {
    const { certificate, reports } = openCertificate(t, credentials);
    for (const time of [DURING, nowMs, nowMs]) certificate.refresh(time);
    assert.equal(reports.lines.length, 1);
    assert.match(reports.lines.join(), warning);
  }
});

test('Certificate keeps its credentials if the new ones are bad, and says why once', (t) => {
  for (const [renewal, why] of [
    [null, /https\.crt cannot be used: no such file/],
    [{ ...TEST_TLS, cert: TEST_TLS.cert.slice(0, 200) }, /expected a certificate/],
    [{ ...TEST_TLS, cert: new X509Certificate(TEST_TLS.cert).raw }, /in PEM format/],
    [{ ...TEST_TLS, key: SHORT_LIVED_TLS.key }, /https\.key cannot be used: it does not belong/],
    [SHORT_LIVED_TLS, /https\.crt, the certificate expired/],
  ] as const) {
    const { certificate, write, reports, certFile } = openCertificate(t);
    if (renewal === null) unlinkSync(certFile);
    else write(renewal);
    for (let round = 0; round < 3; round += 1) assert.equal(certificate.refresh(AFTER), false);
    assert.equal(certificate.credentials.cert, TEST_TLS.cert);
    assert.equal(reports.lines.length, 1);
    assert.match(reports.lines.join(), /^warning: HTTPS keeps its certificate: /);
    assert.match(reports.lines.join(), why);
    write(TEST_TLS);
    certificate.refresh(AFTER);
    assert.deepEqual(reports.lines.slice(1), ['HTTPS can use its certificate again']);
  }
});

test('Certificate does not warn of a renewal that has written only one file so far', (t) => {
  const { certificate, write, reports } = openCertificate(t);
  write({ ...TEST_TLS, cert: SHORT_LIVED_TLS.cert });
  certificate.refresh(DURING);
  write(SHORT_LIVED_TLS);
  assert.deepEqual([certificate.refresh(DURING), certificate.refresh(DURING)], [true, false]);
  assert.match(reports.lines.join(), /^HTTPS has a new certificate, valid until [^,]* 2011 GMT$/);
});

test('Certificate takes a renewal that came too early as soon as it is valid', (t) => {
  const { certificate, write } = openCertificate(t);
  write(SHORT_LIVED_TLS);
  assert.deepEqual([certificate.refresh(BEFORE), certificate.refresh(DURING)], [false, true]);
});

test('Certificate replaces an expired certificate even if the new chain has wrong dates', (t) => {
  const { certificate, write } = openCertificate(t, SHORT_LIVED_TLS);
  write(WITH_SHORT_CHAIN);
  assert.equal(certificate.refresh(AFTER), true);
});
