/**
 * Runs small programs that use popular client libraries and frameworks in their documented way, and checks their
 * results against a ring. Each program is given the ports of the ring.
 */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { RING_LAYOUTS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until, pollNumberUntil } from '@torc/testkit/until';
import { installPrograms, type InstalledPrograms, JAVA_ARGUMENTS } from './installed.ts';
import { TESTED_PROGRAMS } from './tested-programs.ts';

const LIMIT_MS = 120_000;

const [node, python, go, java] = [
  installPrograms('node'),
  installPrograms('python'),
  installPrograms('go'),
  installPrograms('java'),
];
const hasLaravel = spawnSync('php', ['-r', 'new Redis(); require "Illuminate/Queue/autoload.php";']).status === 0;
const php: InstalledPrograms = {
  folder: fileURLToPath(new URL('php', import.meta.url)),
  missing: !hasLaravel && 'needs PHP and Laravel (Debian: php-cli, php-redis, php-illuminate-{events,queue,redis})',
};
const hasRails = spawnSync('ruby', ['-e', 'require "active_support"; require "redis"']).status === 0;
const ruby: InstalledPrograms = {
  folder: fileURLToPath(new URL('ruby', import.meta.url)),
  missing: !hasRails && 'needs Ruby and Active Support (Debian: ruby-activesupport, ruby-redis)',
};

/** These assume a single Redis server, so they need an unsharded database 0. Each prints `done`. */
const FRAMEWORKS: readonly (readonly [name: string, InstalledPrograms, ...argv: string[]])[] = [
  ['Bull', node, process.execPath, 'bull.mjs'],
  ['Dramatiq', python, 'venv/bin/python', 'dramatiq-jobs.py'],
  ["Django's cache", python, 'venv/bin/python', 'django-cache.py'],
  ['Django Channels', python, 'venv/bin/python', 'django-channels.py'],
  ['Flask-Limiter', python, 'venv/bin/python', 'flask-limiter.py'],
  ['Laravel', php, 'php', 'laravel-queue.php'],
  ['Rails', ruby, 'ruby', 'rails_cache.rb'],
  ['Spring Session', java, 'java', ...JAVA_ARGUMENTS, 'Sessions'],
];

async function outputOf({ folder }: InstalledPrograms, ring: TorcRing, ...argv: readonly string[]): Promise<string> {
  const [file = '', ...args] = [...argv, ...ring.ports.map(String)];
  const { stdout } = await promisify(execFile)(file, args, { cwd: folder, timeout: LIMIT_MS, killSignal: 'SIGKILL' });
  return stdout.trim();
}

async function empty(ring: TorcRing): Promise<void> {
  using client = await RawRespClient.connect(ring.node(1).port);
  await until('the ring is empty', LIMIT_MS, async () => (await client.command('FLUSHALL')) === 'OK');
}

describe('programs with client libraries on a ring of three', { skip: skipUnlessTorc }, () => {
  for (const layout of RING_LAYOUTS) {
    describe(`in the ${layout} layout`, () => {
      let ring: TorcRing;
      before(async () => {
        ring = await TorcRing.start({ layout });
        await empty(ring);
      });
      after(() => ring[Symbol.asyncDispose]());

      for (const { name, covers, environment, script } of TESTED_PROGRAMS) {
        if (script === undefined) continue;
        const [language, file] = environment === 'python' ? [python, 'venv/bin/python'] : [node, process.execPath];
        test(`${name} works: ${covers}`, { skip: language.missing }, async () => {
          assert.equal(await outputOf(language, ring, file, script), 'done');
        });
      }

      test('go-redis: DBSize of a plain client counts the whole ring', { skip: go.missing }, async () => {
        await empty(ring);
        assert.equal(await outputOf(go, ring, './dbsize', 'single'), '200');
      });

      if (layout !== 'default') return;
      describe('through a follower', () => {
        before(async () => {
          await empty(ring);
          // A quiesced node leads nothing, so it forwards every command.
          using client = await RawRespClient.connect(ring.node(1).port);
          await client.command('TORC.QUIESCE', 'n1', '3600000');
        });

        for (const [name, language, ...argv] of FRAMEWORKS) {
          test(`${name} works with only a host and a port configured`, { skip: language.missing }, async () => {
            assert.equal(await outputOf(language, ring, ...argv), 'done');
          });
        }
      });
    });
  }

  test('go-redis: DBSize of a cluster client is right with --key-scope node', { skip: go.missing }, async () => {
    await using scoped = await TorcRing.start({ layout: 'sharded', flags: ['--key-scope', 'node'] });
    await empty(scoped);
    // The sum is not a snapshot: a partition that changes its leader meanwhile is counted twice or not at all.
    const sum = async (): Promise<number> => Number(await outputOf(go, scoped, './dbsize', 'cluster'));
    await pollNumberUntil('the sum over all masters is 200', LIMIT_MS / 4, sum, (keys) => keys === 200);
  });
});
