/** Tests `connect` against a real node, with a user, a password file, TLS and TORC_URL. */
import assert from 'node:assert/strict';
import { env } from 'node:process';
import { test } from 'node:test';
import { TestCertificateAuthority } from '@torc/testkit/processes/certificates';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TempSecretFiles } from '@torc/testkit/clients/acl-client';
import { connect } from 'torc/client';

test('a user limited to one key prefix can connect over TLS, and through the TORC_URL variable', async () => {
  using files = new TempSecretFiles();
  using authority = await TestCertificateAuthority.make();
  const [port, tlsPort] = await freePorts(2);
  const acl = files.write('acl', 'user default off\nuser app on >secret ~app:* +@read +@write\n');
  const ports = ['--port', String(port), '--tls-port', String(tlsPort)];
  await using node = await TorcProcess.start('--aclfile', acl, ...ports, ...(await authority.node('n1')).flags);
  const { pem: tls, caFile } = await authority.client('app');
  const url = `rediss://app@localhost:${tlsPort}`;

  const secure = await connect({ url, passwordFile: files.write('password', 'secret\r\n'), tls });
  await secure.put('app:1', 'one');
  await assert.rejects(secure.put('other', 'two'), { code: 'denied' });
  await secure.close();

  env['TORC_URL'] = `redis://app:secret@127.0.0.1:${node.port}`;
  const plain = await connect().finally(() => delete env['TORC_URL']);
  assert.equal(String(await plain.get('app:1')), 'one');
  await plain.close();

  await assert.rejects(connect({ url, password: 'wrong', tls }), { code: 'denied' });
  await assert.rejects(connect(url), { code: 'unavailable', message: /certificate/ });
  await assert.rejects(connect({ url, tls: { ca: caFile } }), { code: 'invalid', message: /content of a PEM file/ });
  await assert.rejects(connect({ url, tls: false }), { code: 'invalid' });
});
