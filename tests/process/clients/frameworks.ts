/** Small programs that use a framework in its documented way, with only a host and a port configured. */
import { execFile, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import type { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { installPrograms, type InstalledPrograms, JAVA_ARGUMENTS } from './installed.ts';

export const LIMIT_MS = 120_000;

export const [node, python] = [installPrograms('node'), installPrograms('python')];
const java = installPrograms('java');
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

/** These assume a single Redis server, and use database 0. Each prints `done`. */
export const FRAMEWORKS = {
  Bull: [node, process.execPath, 'bull.mjs'],
  Dramatiq: [python, 'venv/bin/python', 'dramatiq-jobs.py'],
  "Django's cache": [python, 'venv/bin/python', 'django-cache.py'],
  'Django Channels': [python, 'venv/bin/python', 'django-channels.py'],
  'Flask-Limiter': [python, 'venv/bin/python', 'flask-limiter.py'],
  Laravel: [php, 'php', 'laravel-queue.php'],
  Redisson: [java, 'java', ...JAVA_ARGUMENTS, 'RedissonTransactions'],
  "Redisson's Bloom filter": [java, 'java', ...JAVA_ARGUMENTS, 'RedissonBloomFilter'],
  'Spring Session': [java, 'java', ...JAVA_ARGUMENTS, 'Sessions'],
} as const satisfies Record<string, readonly [InstalledPrograms, ...string[]]>;

/** Rails allows one second for a write of 10 MB, so it cannot share the machine with other tests. */
export const RAILS = [ruby, 'ruby', 'rails_cache.rb'] as const;

/** Runs a program with the ports of the ring as its last arguments. */
export async function outputOf(
  { folder }: InstalledPrograms,
  ring: TorcRing,
  ...argv: readonly string[]
): Promise<string> {
  const [file = '', ...args] = [...argv, ...ring.ports.map(String)];
  const { stdout } = await promisify(execFile)(file, args, { cwd: folder, timeout: LIMIT_MS, killSignal: 'SIGKILL' });
  return stdout.trim();
}

export async function empty(ring: TorcRing): Promise<void> {
  using client = await RawRespClient.connect(ring.node(1).port);
  await until('the ring is empty', LIMIT_MS, async () => (await client.command('FLUSHALL')) === 'OK');
}

/** A quiesced node leads nothing, so it forwards every command. */
export async function forwardEverything(ring: TorcRing, node: number): Promise<void> {
  using client = await RawRespClient.connect(ring.node(node).port);
  await client.command('TORC.QUIESCE', `n${node}`, '3600000');
}
