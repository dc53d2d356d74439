/**
 * Tests that popular clients and Torc's own can log in as a user restricted to one key prefix: on a standalone node and
 * on a ring, with and without TLS.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { TestCertificateAuthority } from '@torc/testkit/processes/certificates';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { redisCli, redisCliMissing } from '@torc/testkit/clients/redis-cli';
import { torcArgs } from '@torc/testkit/processes/torc-command';
import { TorcRing, type Founder } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { TempSecretFiles } from '@torc/testkit/clients/acl-client';
import { installPrograms } from './installed.ts';

const LIMIT_MS = 120_000;

/** An ACL file that follows `docs/operating/security.md`. */
const USERS = 'user default off\nuser admin on >admin ~* +@all\nuser app on >secret ~app:* +@all -@dangerous +info\n';

const [node, python, go] = [installPrograms('node'), installPrograms('python'), installPrograms('go')];

async function outputOf(file: string, args: readonly string[], options: object): Promise<string> {
  const { stdout } = await promisify(execFile)(file, args, { ...options, timeout: LIMIT_MS, killSignal: 'SIGKILL' });
  return stdout.trim();
}

/** Starts one node or a ring of three. If a certificate authority is given, the RESP ports use TLS. */
async function startNodes(nodes: number, aclFile: string, authority?: TestCertificateAuthority): Promise<TorcRing> {
  const flagsOf = async ({ name, port }: Pick<Founder, 'name' | 'port'>): Promise<string[]> => {
    const tls = authority === undefined ? [] : ['--tls-port', String(port), ...(await authority.node(name)).flags];
    return ['--aclfile', aclFile, ...tls];
  };
  if (nodes > 1) return TorcRing.start({ nodes, flagsOf });
  const [ring, port] = [new TorcRing(), await freePortRange(1)];
  await ring.startStandalone('--port', String(port), ...(await flagsOf({ name: 'n1', port })));
  return ring;
}

for (const [mode, isTls] of [
  ['single', false],
  ['single', true],
  ['cluster', false],
  ['cluster', true],
] as const) {
  describe(`${mode === 'single' ? 'a standalone node' : 'a ring in cluster mode'}, ${isTls ? 'TLS' : 'no TLS'}`, {
    skip: skipUnlessTorc,
  }, () => {
    const files = new TempSecretFiles();
    let authority: TestCertificateAuthority;
    let ring: TorcRing;
    let port = 0;
    const urlOf = (login: string): string => `${isTls ? 'rediss' : 'redis'}://${login}@127.0.0.1:${port}`;
    const pem = (name: string): string => `${authority.folder}/${name}`;
    const torc = (login: string, ...args: string[]): Promise<string> => {
      const tls = isTls && { TORC_TLS_CA: pem('ca.crt'), TORC_TLS_CERT: pem('app.crt'), TORC_TLS_KEY: pem('app.key') };
      return outputOf(process.execPath, torcArgs(...args), {
        env: { ...process.env, ...tls, TORC_URL: urlOf(login) },
      });
    };
    before(async () => {
      authority = await TestCertificateAuthority.make();
      await authority.client('app');
      ring = await startNodes(
        mode === 'single' ? 1 : 3,
        files.write('users.acl', USERS),
        isTls ? authority : undefined,
      );
      port = ring.node(1).port;
      // `torc status` fails until every member answers and every partition has a leader.
      await until('torc status is content', LIMIT_MS, () => torc('app:secret', 'status').catch(() => undefined));
    });
    after(async () => {
      await ring[Symbol.asyncDispose]();
      for (const folder of [files, authority]) folder[Symbol.dispose]();
    });

    for (const [name, { folder, missing }, file, program] of [
      ['ioredis and node-redis', node, process.execPath, 'login.mjs'],
      ['redis-py', python, 'venv/bin/python', 'login.py'],
      ['go-redis', go, './programs', 'login'],
    ] as const) {
      test(`a restricted user can log in with ${name}`, { skip: missing }, async () => {
        const args = [program, mode, urlOf('app:secret'), ...(isTls ? [authority.folder] : [])];
        assert.equal(await outputOf(file, args, { cwd: folder }), 'done');
      });
    }

    test('a restricted user can log in with redis-cli', { skip: redisCliMissing }, async () => {
      const tls = isTls ? ['--tls', '--cacert', pem('ca.crt'), '--cert', pem('app.crt'), '--key', pem('app.key')] : [];
      const args = [...(mode === 'cluster' ? ['-c'] : []), '--user', 'app', '--pass', 'secret', ...tls];
      const { stdout } = await redisCli(port, args, 'SET app:cli 1\nGET app:cli\nGET other\n');
      assert.match(stdout.toString(), /^OK\n1\nNOPERM/);
    });

    test('the torc command line logs in with a user name and password', async () => {
      await torc('app:secret', 'put', 'app:torc', 'value');
      assert.equal(await torc('app:secret', 'get', 'app:torc', '--level', 'all'), 'value');
      assert.match(await torc('admin:admin', 'bench', '--requests', '200', '--keys', '100', '--json'), /^\{/);
      if (mode === 'cluster') assert.match(await torc('admin:admin', 'recover'), /^Nothing to recover/);
    });
  });
}
