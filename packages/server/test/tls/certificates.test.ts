/** Files with certificates as people bring them, and as they change. */
import assert from 'node:assert/strict';
import { createPrivateKey } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { loadCertificates } from '../../src/tls/certificates.ts';
import { daysLeft } from '../../src/tls/expiry.ts';
import { DAY_MS, TestAuthority } from '../support/certificates.ts';

test('a byte-order mark, UTF-16, CRLF, text around the blocks and a key in the same file change nothing', async () => {
  using authority = await TestAuthority.make();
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

test('a file that cannot be used is named, with the cause', async () => {
  using authority = await TestAuthority.make();
  const [n1, n2, client] = await Promise.all([authority.node('n1'), authority.node('n2'), authority.client('n3')]);
  assert.throws(() => loadCertificates({ ...n1, keyFile: n2.keyFile }), /n2\.key is not the key of .*n1\.crt/);
  assert.throws(() => loadCertificates({ ...n1, certFile: n1.keyFile }), /n1\.key holds no certificate/);
  assert.throws(() => loadCertificates({ ...n1, keyFile: n1.certFile }), /n1\.crt holds no private key/);
  assert.throws(() => loadCertificates({ ...n1, caFile: `${n1.caFile}x` }), /ca\.crtx: there is no such file/);
  assert.throws(() => loadCertificates({ ...n1, caFile: authority.folder }), /is not a file/);
  assert.throws(() => loadCertificates(n2, 'n1'), /n2\.crt is not a certificate of node n1/);
  assert.throws(() => loadCertificates(client, 'n3'), /n3\.crt is not a certificate of node n3/);
  const locked = { type: 'pkcs8', format: 'pem', cipher: 'aes-128-cbc', passphrase: 'x' } as const;
  writeFileSync(n2.keyFile, createPrivateKey(n2.pem.key).export(locked));
  assert.throws(() => loadCertificates(n2), /n2\.key is locked with a passphrase/);
  writeFileSync(n1.caFile, authority.cert + authority.cert.slice(0, 200));
  assert.throws(() => loadCertificates(n1), /ca\.crt holds a damaged certificate/);
});

test('changed files are taken when they fit together; a lasting fault is reported once', async () => {
  using authority = await TestAuthority.make();
  const old = await authority.node('n1');
  const certificates = loadCertificates(old);
  const heard: string[] = [];
  const look = (): void =>
    certificates.look({ reloaded: () => heard.push('reloaded'), failed: (problem) => heard.push(problem) });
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
