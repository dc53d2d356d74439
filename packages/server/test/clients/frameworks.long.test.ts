/**
 * Programs that assume a single Redis server do their main job with only a host and a port, on a ring whose database 0
 * is unsharded. Each is given the ports of the ring, a follower's first, and prints `done`.
 */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { type InstalledPrograms, installPrograms, JAVA_ARGUMENTS } from './installed.ts';

const [node, python, java] = [installPrograms('node'), installPrograms('python'), installPrograms('java')];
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

const PROGRAMS: readonly (readonly [name: string, InstalledPrograms, file: string, ...args: string[]])[] = [
  ['Bull', node, process.execPath, 'bull.mjs'],
  ['Dramatiq', python, 'venv/bin/python', 'dramatiq-jobs.py'],
  ["Django's cache", python, 'venv/bin/python', 'django-cache.py'],
  ['Django Channels', python, 'venv/bin/python', 'django-channels.py'],
  ['Flask-Limiter', python, 'venv/bin/python', 'flask-limiter.py'],
  ['Laravel', php, 'php', 'laravel-queue.php'],
  ['Rails', ruby, 'ruby', 'rails_cache.rb'],
  ['Spring Session', java, 'java', ...JAVA_ARGUMENTS, 'Sessions'],
];

describe('frameworks on a ring with the default layouts', { skip: skipUnlessTorc }, () => {
  let ring: TorcRing;
  before(async () => {
    ring = await TorcRing.start();
    // A quiesced node leads nothing, so it forwards every command.
    using client = await RawRespClient.connect(ring.node(1).port);
    await client.command('TORC.QUIESCE', 'n1', '3600000');
  });
  after(() => ring[Symbol.asyncDispose]());

  for (const [name, { folder, missing }, file, ...args] of PROGRAMS) {
    test(`${name} works with only a host and a port configured`, { skip: missing }, async () => {
      const options = { cwd: folder, timeout: 120_000, killSignal: 'SIGKILL' } as const;
      const { stdout } = await promisify(execFile)(file, [...args, ...ring.ports.map(String)], options);
      assert.equal(stdout, 'done\n');
    });
  }
});
