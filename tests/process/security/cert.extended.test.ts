/** `torc cert` creates files that TLS accepts, and never overwrites one by accident. */
import assert from 'node:assert/strict';
import { chmodSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { loadCertificates } from '@torc/server/tls/certificates';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

const place = new TorcShellSandbox();
const path = (name: string): string => join(place.folder, 'certs', name);
after(() => place.remove());

test('torc cert creates a CA, a node certificate for the given hosts, and a client certificate', async () => {
  assert.match((await place.sh('torc cert node n1')).err, /certs\/ca\.key does not exist: run torc cert init first/);
  const made = await place.sh(
    "torc cert init --days 30 && torc cert node n1 --host 'DB1.example.com, 192.0.2.1' --host [2001:db8::1] && torc cert client app --json",
  );
  assert.equal(made.code, 0, made.err);
  const files = { certFile: path('n1.crt'), keyFile: path('n1.key'), caFile: path('ca.crt') };
  const { own, expiresMs, authorityExpiresMs } = loadCertificates(files, 'n1').value;
  assert.equal(expiresMs, authorityExpiresMs, 'no certificate outlives its authority');
  for (const host of ['n1', 'db1.example.com', 'localhost']) assert.equal(own.checkHost(host), host);
  for (const address of ['192.0.2.1', '2001:db8::1', '::1']) assert.equal(own.checkIP(address), address);
  for (const key of ['ca.key', 'n1.key', 'app.key']) assert.equal(statSync(path(key)).mode & 0o777, 0o600);
  assert.match(made.text, /"certFile": "certs\/app\.crt"/);
});

test('a renewal keeps the hosts of a certificate, unless it names others', async () => {
  const renew = async (flags: string): Promise<string> =>
    String(
      (JSON.parse((await place.sh(`torc cert node n1 --force --json ${flags}`)).text) as { hosts: string[] }).hosts,
    );
  assert.equal(await renew(''), 'n1,db1.example.com,192.0.2.1,2001:db8::1,localhost,127.0.0.1,::1');
  assert.equal(await renew('--host db2'), 'n1,db2,localhost,127.0.0.1,::1');
});

test('torc cert overwrites a certificate only with --force, and never overwrites the CA', async () => {
  const before = readFileSync(path('app.key'), 'utf8');
  for (const [line, code, why] of [
    ['torc cert init --force', 1, /a CA is never overwritten/],
    ['torc cert client app', 1, /use --force to renew it/],
    ['torc cert client CA --force', 2, /is reserved for the certificate authority/],
    ['torc cert node ../n1', 2, /is not a valid name/],
  ] as const) {
    const ran = await place.sh(line);
    assert.equal(ran.code, code, line);
    assert.match(ran.err, why);
  }
  assert.equal(readFileSync(path('app.key'), 'utf8'), before);
  chmodSync(path('app.key'), 0o640);
  assert.equal((await place.sh('torc cert client app --force')).code, 0);
  assert.equal(statSync(path('app.key')).mode & 0o777, 0o640, 'the group of the service can still read the key');
  assert.notEqual(readFileSync(path('app.key'), 'utf8'), before);
});
