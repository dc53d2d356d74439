/** The example's copy follows an ordinary Redis client, while leaders and the example are killed and the ring grows. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { Redis } from 'ioredis';

const EXAMPLE = join(import.meta.dirname, '../../../examples/sqlite-copy.ts');

/** Most keys are written once, so that a later write cannot hide a missed one. */
async function write(redis: Redis, signal: AbortSignal): Promise<void> {
  for (let n = 0; !signal.aborted; n += 1) {
    const value = JSON.stringify({ name: `product ${n}`, price: n });
    const command =
      n % 5 === 0 ? redis.del(`product:${n - 7}`) : redis.set(`product:${n % 7 === 0 ? n >> 1 : n}`, value);
    await command.catch(() => setTimeout(10));
  }
}

test('the copy equals the database', { timeout: 600_000 }, async (t) => {
  await using ring = await TorcRing.start();
  await ring.run('torc db feed 0');
  const file = join(ring.place.folder, 'copy.db');
  using copy = new DatabaseSync(file, { timeout: 10_000 });
  copy.exec('PRAGMA journal_mode = WAL');
  const startReader = (port: number) =>
    spawn(process.execPath, ['--conditions=torc-src', EXAMPLE, `redis://127.0.0.1:${port}`, file], {
      stdio: 'inherit',
    });
  let reader = startReader(ring.node(1).port);
  const redis = new Redis(ring.node(1).port).on('error', () => {});
  const writing = new AbortController();
  t.after(() => [reader.kill('SIGKILL'), redis.disconnect(), writing.abort()]);
  const written = write(redis, writing.signal);
  const leader = async (): Promise<string | undefined> =>
    (JSON.parse((await ring.run('torc db --json')).text) as { databases: [{ leader: string | null }] }).databases[0]
      .leader ?? undefined;
  // The example fails at once if its node is down when it starts.
  const untilCopied = async (): Promise<void> => {
    const id = `started-${reader.pid}`;
    await redis.set(`product:${id}`, JSON.stringify({ name: id, price: 0 }));
    await until('the example runs', 60_000, () => copy.prepare('SELECT 1 FROM products WHERE id = ?').get(id));
  };
  const disturb = async (victim: string): Promise<void> => {
    await ring.node(victim).kill();
    await setTimeout(1500);
    await ring.node(victim).restart();
    assert.ok(reader.kill('SIGKILL'), 'the example must have survived the failover');
    await once(reader, 'exit');
    reader = startReader(ring.node(1).port);
    await untilCopied();
  };

  await until('the table exists', 60_000, () =>
    copy.prepare("SELECT 1 FROM sqlite_master WHERE name = 'progress'").get(),
  );
  await untilCopied();
  for (let kills = 0; kills < 2; kills += 1) await disturb(await until('a leader is known', 60_000, leader));
  const added = await ring.standby('n4');
  await ring.run(`torc add 127.0.0.1:${added.port} --sharded 0 --yes`);
  assert.match((await ring.run('torc db')).text, /\n +0 +default +sharded/);
  for (const victim of ['n2', 'n3']) await disturb(victim);
  writing.abort();
  await written;

  const count = await until('the copy equals the database', 60_000, async () => {
    const keys = (await redis.keys('product:*')).sort();
    const stored = (await redis.mget(keys)).map((value, at) => [
      keys[at],
      (JSON.parse(value ?? '{}') as { price?: number }).price,
    ]);
    const rows = copy.prepare("SELECT 'product:' || id, price FROM products ORDER BY id").all();
    return isDeepStrictEqual(rows.map(Object.values), stored) && keys.length;
  });
  assert.ok(count > 1000, `only ${count} keys were written`);
});
