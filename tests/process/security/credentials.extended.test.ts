/** Client commands accept a user, a password and TLS options, and `torc start` never prints a password. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { TestCertificateAuthority, tlsPortOf } from '@torc/testkit/processes/certificates';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

describe('a node with ACL users, a plain-text port and a TLS port', () => {
  const place = new TorcShellSandbox();
  let authority: TestCertificateAuthority;
  let node: TorcProcess;
  let tls: string;
  before(async () => {
    authority = await TestCertificateAuthority.make();
    const { certFile, keyFile } = await authority.client('app');
    const acl = join(place.folder, 'users.acl');
    writeFileSync(acl, 'user default off\nuser app on >p/ä@ss ~app:* +@all -@admin\n');
    writeFileSync(join(place.folder, 'password'), '\uFEFFp/ä@ss\r\n');
    const [port, tlsPort] = await freePorts(2);
    const ports = ['--port', String(port), '--tls-port', String(tlsPort)];
    node = await TorcProcess.start('--aclfile', acl, ...ports, ...(await authority.node('n1')).flags);
    tls = `--tls-ca ${authority.caFile} --tls-cert ${certFile} --tls-key ${keyFile}`;
  });
  after(async () => {
    await Promise.all([node.remove(), place.remove()]);
    authority[Symbol.dispose]();
  });

  test('accepts credentials from flags, environment variables and URLs', async () => {
    const login = '--user app --password-file password';
    const lines = [
      `torc put app:1 one ${login} --db 2`,
      `TORC_URL=rediss://app:p%2F%C3%A4%40ss@localhost:${tlsPortOf(node)}/2 torc get app:1 ${tls}`,
      `TORC_USER=app TORC_PASSWORD=p/ä@ss torc status --port ${tlsPortOf(node)} ${tls} --tls-server-name localhost`,
    ];
    const { code, text, err } = await place.sh(lines.join(' && '), node.port);
    assert.deepEqual([code, err], [0, '']);
    assert.match(text, /^one/m);
  });

  test('each login or TLS failure is reported with its cause and remedy', async () => {
    const secure = `--port ${tlsPortOf(node)}`;
    for (const [line, code, wanted] of [
      ['torc status', 2, /NOAUTH .*--password-file/],
      ['TORC_PASSWORD=wrong-secret torc get app:1 --user app', 2, /WRONGPASS .*--password-file/],
      ['torc get other --user app --password-file password', 1, /NOPERM/],
      ['torc get k --url redis://app:wrong-secret@127.0.0.1:1', 2, /visible to other users in ps/],
      ['torc get k --password-file none', 2, /none: there is no such file/],
      ['torc get k --tls-ca password', 2, /CA certificate is invalid/],
      [`torc get k ${secure}`, 2, /add --tls/],
      [`torc status ${secure} --tls`, 2, /--tls-ca/],
      [`torc status ${secure} --tls-ca ${authority.caFile}`, 2, /--tls-cert/],
      [`torc get k ${secure} ${tls} --tls-server-name other.test`, 2, /--tls-server-name/],
    ] as const) {
      const ran = await place.sh(line, node.port);
      assert.match(ran.err, wanted, line);
      assert.equal(ran.code, code, line);
      assert.doesNotMatch(ran.err, /-secret/);
    }
  });

  test('torc start warns of a password given as a flag, and never prints a password', async () => {
    const lines = [
      'torc start --requirepass a-secret --config-check',
      'TORC_REQUIREPASS=a-secret torc start --print-config',
      'echo requirepass a-secret > redis.conf; torc start --config redis.conf --config-check',
      'echo user a on a-secret > bad.acl; torc start --aclfile bad.acl --config-check',
    ];
    const { text, err } = await place.sh(lines.join('; '));
    assert.match(err, /other users can see --requirepass in ps.*torc start redis\.conf.*bad.acl, line 1: rule 2 of a/s);
    assert.match(text, /requirepass = \{ hidden = true \} +# secret, not shown; set by TORC_REQUIREPASS/);
    assert.doesNotMatch(text + err, /a-secret/);
  });
});
