/** Tests loading TLS certificate files in various encodings and layouts, and reloading them when they change. */
import assert from 'node:assert/strict';
import { createPrivateKey } from 'node:crypto';
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { loadPeerCredentials } from '../../src/peer-auth/peer-credentials.ts';
import type { CredentialFiles } from '../../src/process/credential-files.ts';
import { createAuthority } from '../../src/tls/authority.ts';
import { loadCertificates } from '../../src/tls/certificates.ts';
import { daysLeft } from '../../src/tls/expiry.ts';
import { DAY_MS, type IssuedCertificateFiles, TestCertificateAuthority } from '@torc/testkit/processes/certificates';

test('a byte-order mark, UTF-16, CRLF, surrounding text and a key in the same file are accepted', async () => {
  using authority = await TestCertificateAuthority.make();
  const files = await authority.node('n1');
  const clean = loadCertificates(files, 'n1').value;
  const { cert, key } = files.pem;
  const forms = [
    Buffer.from(`\uFEFF${cert}${key}`),
    Buffer.from(`\uFEFF${cert}${key}`.replaceAll('\n', '\r\n'), 'utf16le'),
    Buffer.from(`Bag Attributes\n\n${key}\nsubject=n1\n${cert}\n\n`),
  ];
  for (const form of forms) {
    writeFileSync(files.certFile, form);
    const { own } = loadCertificates({ ...files, keyFile: files.certFile }, 'n1').value;
    assert.equal(own.fingerprint256, clean.own.fingerprint256);
  }
  assert.deepEqual(daysLeft(clean, Date.now()), { certificateDays: 100, authorityDays: 1000 });
  assert.equal(daysLeft(clean, clean.expiresMs + 1).certificateDays, -1);
});

test('the error for an unusable file names the file and the cause', async () => {
  using authority = await TestCertificateAuthority.make();
  const [n1, n2, client] = await Promise.all([authority.node('n1'), authority.node('n2'), authority.client('n3')]);
  assert.throws(() => loadCertificates({ ...n1, keyFile: n2.keyFile }), /n2\.key is not the key of .*n1\.crt/);
  assert.throws(() => loadCertificates({ ...n1, certFile: n1.keyFile }), /n1\.key contains no PEM certificate/);
  assert.throws(() => loadCertificates({ ...n1, keyFile: n1.certFile }), /n1\.crt contains no PEM private key/);
  assert.throws(() => loadCertificates({ ...n1, caFile: `${n1.caFile}x` }), /ca\.crtx: there is no such file/);
  assert.throws(() => loadCertificates({ ...n1, caFile: authority.folder }), /is not a file/);
  assert.throws(() => loadCertificates(n2, 'n1'), /n2\.crt is not a certificate for node n1/);
  assert.throws(() => loadCertificates(client, 'n3'), /n3\.crt is not a certificate for node n3/);
  const locked = { type: 'pkcs8', format: 'pem', cipher: 'aes-128-cbc', passphrase: 'x' } as const;
  writeFileSync(n2.keyFile, createPrivateKey(n2.pem.key).export(locked));
  assert.throws(() => loadCertificates(n2), /n2\.key is protected by a passphrase/);
  writeFileSync(n1.caFile, authority.cert + authority.cert.slice(0, 200));
  assert.throws(() => loadCertificates(n1), /ca\.crt contains a damaged certificate/);
});

test('a new certificate and key are loaded only once they match, and a missing file is reported once', async () => {
  using authority = await TestCertificateAuthority.make();
  const old = await authority.node('n1');
  const certificates = loadCertificates(old);
  const heard: string[] = [];
  const look = (): void =>
    certificates.poll({ reloaded: () => heard.push('reloaded'), failed: (problem) => heard.push(problem) });
  const days = (): number => daysLeft(certificates.value, Date.now()).certificateDays;
  const renewed = await authority.node('n1', { endsMs: Date.now() + 200.5 * DAY_MS });
  writeFileSync(old.keyFile, old.pem.key);
  look();
  assert.deepEqual([heard, days()], [[], 100]);
  writeFileSync(old.keyFile, renewed.pem.key);
  look();
  look();
  assert.deepEqual([heard.splice(0), days()], [['reloaded'], 200]);
  rmSync(old.certFile);
  for (let i = 0; i < 5; i += 1) look();
  assert.deepEqual([heard, days()], [[`${old.certFile}: there is no such file`], 200]);
});

/** Polls the files twice. Returns what was reported: `reloaded`, or the error message. */
function reload<T>(files: CredentialFiles<T>): string {
  const heard: string[] = [];
  const listener = { reloaded: () => heard.push('reloaded'), failed: (problem: string) => heard.push(problem) };
  files.poll(listener);
  files.poll(listener);
  return heard.join();
}

function install(from: IssuedCertificateFiles, to: IssuedCertificateFiles): void {
  copyFileSync(from.certFile, to.certFile);
  copyFileSync(from.keyFile, to.keyFile);
}

test('a reload keeps the current certificates if the new certificate or CA is expired or invalid', async (t) => {
  using authority = await TestCertificateAuthority.make();
  const files = await authority.node('n1');
  const certificates = loadCertificates(files);
  const good = certificates.value;
  await authority.node('n1', { endsMs: Date.now() - DAY_MS });
  assert.match(reload(certificates), /n1\.crt contains a certificate that has expired/);
  await authority.client('n1');
  assert.match(reload(certificates), /n1\.crt is not a server certificate/);
  await authority.node('n1');
  writeFileSync(files.caFile, (await createAuthority(Date.now() - DAY_MS)).cert);
  assert.match(reload(certificates), /ca\.crt contains no currently valid CA certificate/);
  writeFileSync(files.caFile, authority.cert);

  const nowMs = Date.now();
  t.mock.timers.enable({ apis: ['Date'], now: nowMs + DAY_MS });
  await authority.node('n1');
  t.mock.timers.setTime(nowMs);
  assert.match(reload(certificates), /n1\.crt contains a certificate that is not valid yet/);
  assert.equal(certificates.value, good);
  t.mock.timers.setTime(nowMs + DAY_MS);
  assert.equal(reload(certificates), 'reloaded');
});

test("a changed CA file is reloaded even if the node's own certificate has expired", async () => {
  using authority = await TestCertificateAuthority.make();
  using other = await TestCertificateAuthority.make();
  const files = await authority.node('n1', { endsMs: Date.now() - DAY_MS });
  const certificates = loadCertificates(files);
  writeFileSync(files.caFile, other.cert);
  assert.equal(reload(certificates), 'reloaded');
});

test('a reloaded peer CA file is rejected unless it keeps one of the current CAs', async () => {
  using old = await TestCertificateAuthority.make();
  using next = await TestCertificateAuthority.make();
  const [files, renewed] = [await old.node('n1'), await next.node('n1')];
  const certificates = loadCertificates({ ...files, peerCaFile: files.caFile });
  install(await old.node('n2'), files);
  assert.match(reload(certificates), /is not a certificate for node n1/);
  install(renewed, files);
  assert.match(reload(certificates), /n1\.crt is not signed by a valid CA/);
  writeFileSync(files.caFile, next.cert);
  assert.match(reload(certificates), /contains none of the current CA certificates/);
  writeFileSync(files.caFile, old.cert + next.cert);
  assert.equal(reload(certificates), 'reloaded');
  writeFileSync(files.caFile, next.cert);
  assert.equal(reload(certificates), 'reloaded');
  assert.equal(certificates.value.pem.peers.cert, readFileSync(renewed.certFile, 'utf8'));
});

test('a reloaded peer secrets file must keep one of the current secrets', async () => {
  using authority = await TestCertificateAuthority.make();
  const [path, first, second] = [`${authority.folder}/secret`, 'a'.repeat(64), 'b'.repeat(64)];
  writeFileSync(path, first);
  const secrets = loadPeerCredentials({ peerSecretFile: path }, undefined).secrets ?? assert.fail();
  writeFileSync(path, second);
  assert.match(reload(secrets), /contains none of the current secrets/);
  assert.deepEqual(secrets.value, [first]);
  writeFileSync(path, `${first}\n${second}`);
  assert.equal(reload(secrets), 'reloaded');
  writeFileSync(path, second);
  assert.deepEqual([reload(secrets), secrets.value], ['reloaded', [second]]);
});
