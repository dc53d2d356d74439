/** Tests which settings allow a node to listen on addresses other than loopback. No node is started. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { TestCertificateAuthority } from '@torc/testkit/processes/certificates';
import { resolveSettings } from '@torc/cli/settings/resolve-settings';
import { SettingsError } from '@torc/cli/settings/settings-error';
import { planStart } from '@torc/cli/settings/start-plan';
import { ALL_SETTINGS } from '@torc/cli/settings/start-settings';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

type Flags = Readonly<Record<string, string>>;

const authority = await TestCertificateAuthority.make();
after(() => authority[Symbol.dispose]());

function fileWith(name: string, text: string): string {
  writeFileSync(join(authority.folder, name), text);
  return join(authority.folder, name);
}

const { certFile, keyFile, caFile } = await authority.node('n1');
const CERTIFICATE = { 'tls-cert-file': certFile, 'tls-key-file': keyFile, 'tls-ca-cert-file': caFile };
const PASSWORD = { 'requirepass-file': fileWith('password', 'sesame') };
const SECRET = { 'peer-secret-file': fileWith('secret', 's'.repeat(32)) };
const OPEN = { bind: '0.0.0.0' };
const LISTED = { node: 'n1', peers: 'n1=db1.example.com:17379,n2=[2001:db8::2]:17379' };
const JOINS = { node: 'n1', join: 'db2.example.com:7379', advertise: 'db1.example.com' };

function problemsOf(flags: Flags): string {
  const given = new Map(Object.entries({ data: join(authority.folder, 'data'), ...flags }));
  try {
    const { resolved, options } = resolveSettings(ALL_SETTINGS, { flags: given, environment: {}, file: new Map() });
    planStart(resolved, options, '1.2.3');
    return '';
  } catch (error) {
    assert.ok(error instanceof SettingsError, String(error));
    return error.problems.join('\n');
  }
}

test('listening beyond loopback requires a client password or certificate on every port', () => {
  for (const flags of [
    OPEN,
    { bind: '127.0.0.1, ::' },
    { bind: '127.0.0.1.example.com' },
    { 'metrics-bind': '0.0.0.0' },
    { ...OPEN, ...CERTIFICATE, 'tls-port': '7380' },
    { ...OPEN, ...CERTIFICATE, 'tls-port': '0', port: '0' },
    { ...OPEN, ...CERTIFICATE, 'tls-port': '7379', 'tls-auth-clients': 'optional' },
    { ...OPEN, aclfile: fileWith('default-open.acl', 'user app on >sesame ~* +@all') },
    { ...OPEN, ...PASSWORD, aclfile: fileWith('guest.acl', 'user guest on nopass ~* +@read') },
    { ...LISTED, ...SECRET },
    { ...JOINS, ...SECRET },
  ]) {
    assert.match(problemsOf(flags), /clients need no password: set .*\n.*--insecure/, JSON.stringify(flags));
    assert.equal(problemsOf({ ...flags, insecure: 'true' }), '');
  }
  for (const flags of [
    { bind: 'localhost 127.0.0.2 [::1]' },
    { advertise: 'db1.example.com' },
    { ...OPEN, ...PASSWORD },
    { ...OPEN, aclfile: fileWith('closed.acl', 'user default off\nuser app on >sesame ~* +@all') },
    { ...OPEN, ...CERTIFICATE, 'tls-port': '7379' },
    { ...OPEN, ...CERTIFICATE, 'tls-port': '6379', port: '0' },
  ]) {
    assert.equal(problemsOf(flags), '', JSON.stringify(flags));
  }
});

test('a peer port beyond loopback requires a shared secret or certificates', () => {
  for (const ring of [LISTED, JOINS].map((flags) => ({ ...flags, ...PASSWORD }))) {
    for (const more of [{}, { ...SECRET, 'peer-auth': 'optional' }, { ...CERTIFICATE, 'tls-port': '7379' }]) {
      assert.match(
        problemsOf({ ...ring, ...more }),
        /^other machines can reach db1.example.com, and peers are not authenticated/,
      );
    }
    assert.equal(problemsOf({ ...ring, ...SECRET }), '');
    assert.equal(problemsOf({ ...ring, ...CERTIFICATE, 'tls-cluster': 'true' }), '');
  }
});

test('inconsistent TLS, peer and bind settings are rejected with the reason', () => {
  for (const [flags, why] of [
    [{ 'tls-port': '1' }, /needs --tls-cert-file/],
    [CERTIFICATE, /is set but not used/],
    [{ ...JOINS, ...CERTIFICATE, 'tls-cluster': 'true', node: 'n2' }, /not a certificate for node n2/],
    [{ join: 'db2:7379', ...CERTIFICATE, 'tls-cluster': 'true' }, /needs --node/],
    [{ join: 'db2:7379', ...OPEN }, /add --advertise/],
    [{ ...LISTED, 'peer-port': '7000' }, /sets the peer port to 17379/],
    [{ bind: 'db1:7379' }, /do not include a port/],
    [{ 'peer-secret-file': fileWith('short', 'sesame') }, /at least 32 characters/],
  ] as const) {
    assert.match(problemsOf(flags), why);
  }
});

test('--config-check exits with 2 for a non-loopback address without authentication', async () => {
  const place = new TorcShellSandbox();
  const { code, err } = await place.sh('torc start --bind 192.0.2.1 --config-check');
  await place.remove();
  assert.equal(code, 2);
  assert.match(err, /--requirepass-file/);
});
