/**
 * Compares the table of directives with the real servers, and starts nodes on their files. Flags replace every address
 * and path of those files, so that nothing outside the test's folder is touched.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, describe, test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { redisCliOutput } from '@torc/testkit/clients/redis-cli';
import { findRedisServerOfVersion, RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { readStartConfig, startCommand } from '@torc/cli/commands/start';
import { DIRECTIVES, VARIADIC_DIRECTIVES } from '@torc/cli/redis-conf/directives';

const REDIS_6 = findRedisServerOfVersion('redis-server', '6.2', 'TORC_REDIS_6');
const REDIS_8 = findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8');
const VALKEY_9 = findRedisServerOfVersion('valkey-server', '9.1', 'TORC_VALKEY_9');
const DEBIAN = { name: "Debian's redis-server", program: 'redis-server', missing: redisServerMissing };

const place = new TorcShellSandbox();
after(() => place.remove());

/** Starts a node on the file, checks that it serves, and returns its log. */
async function serveWith(file: string): Promise<string> {
  const folder = mkdtempSync(join(place.folder, 'node-'));
  const paths = ['--dir', folder, '--pidfile', join(folder, 'pid'), '--logfile', join(folder, 'log')];
  const addresses = ['--bind', '127.0.0.1', '--port', '0', '--unixsocket', ''];
  const ready = /^torc ready resp=127\.0\.0\.1:(\d+)/m;
  const node = await place.start(ready, 'start', file, ...addresses, ...paths, '--daemonize', 'no');
  assert.equal(await redisCliOutput(Number(ready.exec(node.output)?.[1]), 'set', 'a', '1'), 'OK');
  assert.equal(await node.stop(), 0);
  return readFileSync(join(folder, 'log'), 'utf8');
}

describe('every directive that CONFIG GET lists is known, and all of their defaults are accepted', () => {
  for (const { name, program, missing } of [REDIS_6, DEBIAN, REDIS_8, VALKEY_9]) {
    test(name, { skip: missing }, async () => {
      // Redis 6.2 gives new users all channels by default, which Torc refuses.
      await using server = await RedisProcess.startProgram(program, '--acl-pubsub-default', 'resetchannels');
      using client = await RawRespClient.connect(server.port);
      const words = ((await client.command('CONFIG', 'GET', '*')) as Buffer[]).map(String);
      const pairs = words.flatMap((word, at) => (at % 2 === 0 ? [[word, words[at + 1] ?? ''] as const] : []));
      assert.ok(pairs.length > 150);
      assert.deepEqual(
        pairs.filter(([directive]) => !DIRECTIVES.has(directive)),
        [],
      );
      const lines = pairs.map(([directive, value]) => {
        const isList = VARIADIC_DIRECTIVES.has(directive) && value !== '';
        return `${directive} ${isList ? value : JSON.stringify(value)}\n`;
      });
      const file = join(place.folder, 'all.conf');
      writeFileSync(file, lines.join(''));
      assert.equal(readStartConfig(startCommand(), file, {}).plan.start.options.port, server.port);
      // This stands in for the file that Valkey ships, which its package lacks.
      if (program === VALKEY_9.program) await serveWith(file);
    });
  }
});

describe('a node starts with the shipped file, and reports the unnecessary directives in one line', () => {
  for (const [{ name, missing }, file] of [
    [DEBIAN, '/etc/redis/redis.conf'],
    [REDIS_8, join(dirname(REDIS_8.program), '../etc/redis.conf')],
  ] as const) {
    test(name, { skip: missing || (!existsSync(file) && `${file} is missing, or cannot be read`) }, async () => {
      const warnings = (await serveWith(file)).split('\n').filter((line) => line.includes('"level":"warn"'));
      const [report = '', ...others] = warnings.filter((line) => !line.includes('fewer-clients'));
      assert.match(report, /"event":"directives-ignored".* rdbcompression .* appendonly /);
      assert.deepEqual(others, []);
    });
  }
});

test('a node starts with a file that Valkey has rewritten, and has its users', { skip: VALKEY_9.missing }, async () => {
  const file = join(place.folder, 'valkey.conf');
  writeFileSync(file, '');
  const program = join(place.folder, 'valkey');
  writeFileSync(program, `#!/bin/sh\nexec '${VALKEY_9.program}' '${file}' "$@"\n`, { mode: 0o755 });
  await using server = await RedisProcess.startProgram(program);
  using admin = await RawRespClient.connect(server.port);
  assert.equal(await admin.command('ACL', 'SETUSER', 'app', 'on', '>a b', '~app:*', '+get', '(~tmp:* +set)'), 'OK');
  assert.equal(await admin.command('CONFIG', 'SET', 'requirepass', 'a "b" é', 'timeout', '300'), 'OK');
  assert.equal(await admin.command('CONFIG', 'REWRITE'), 'OK');

  using client = await RawRespClient.connect(await place.node(file, '--dir', place.folder));
  assert.match(JSON.stringify(await client.command('GET', 'a')), /NOAUTH/);
  assert.equal(await client.command('AUTH', 'a "b" é'), 'OK');
  assert.deepEqual(await client.command('CONFIG', 'GET', 'timeout'), [Buffer.from('timeout'), Buffer.from('300')]);
  assert.equal(await client.command('AUTH', 'app', 'a b'), 'OK');
  assert.equal(await client.command('SET', 'tmp:1', 'x'), 'OK');
  assert.match(JSON.stringify(await client.command('SET', 'app:1', 'x')), /NOPERM/);
});
