/** Fills the small disk of one member with the default options, restarts it, and frees it by deleting keys. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { statfsSync } from 'node:fs';
import process from 'node:process';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { whyTmpfsIsUnavailable } from '@torc/testkit/nemesis/faults/fillable-tmpfs';
import { NemesisRing, runTorc } from '@torc/testkit/nemesis/faults/ring';
import { until } from '@torc/testkit/until';

const MB = 1_000_000;
const DISK_BYTES = 250 * MB;
const WRITTEN_BYTES = 300 * MB;
const VALUE_BYTES = 10_000;
const BATCH_KEYS = 50;
/** With `--slow`, the writes take 150 s, so that flushes and compactions keep up with them. */
const BYTES_PER_SECOND = (process.argv.includes('--slow') ? 2 : 20) * MB;

const BATCHES = Array.from({ length: WRITTEN_BYTES / VALUE_BYTES / BATCH_KEYS }, (_, batch) =>
  Array.from({ length: BATCH_KEYS }, (_, n) => `k${batch}:${n}`),
);

async function overfill(client: RawRespClient): Promise<void> {
  const beganMs = performance.now();
  for (const [at, keys] of BATCHES.entries()) {
    await sleep(Math.max(0, beganMs + (1000 * at * BATCH_KEYS * VALUE_BYTES) / BYTES_PER_SECOND - performance.now()));
    assert.equal(await client.command('MSET', ...keys.flatMap((key) => [key, randomBytes(VALUE_BYTES)])), 'OK');
  }
}

const FREEING = {
  DEL: async (client: RawRespClient) => {
    for (const keys of BATCHES) assert.equal(await client.command('DEL', ...keys), BATCH_KEYS);
  },
  FLUSHALL: async (client: RawRespClient) => assert.equal(await client.command('FLUSHALL'), 'OK'),
};

for (const [name, free] of Object.entries(FREEING)) {
  test(`a full follower can restart, and is back within a minute of ${name}`, {
    skip: whyTmpfsIsUnavailable() ?? false,
  }, async (t) => {
    const ring = new NemesisRing();
    t.after(() => ring.remove(false));
    await ring.start({ hasSmallDisks: true });
    const [first, , full] = ring.machines;
    assert.ok(first !== undefined && full?.disk !== undefined);
    full.disk.resize(DISK_BYTES);
    using client = await RawRespClient.connect(first.port);
    await overfill(client);
    const statusText = async (): Promise<string> => (await runTorc(first.port, 'status')).output;
    const isExplained = async (): Promise<boolean> =>
      /n3 has a full disk and is missing writes/.test(await statusText());
    await until('status explains the full follower', 30_000, isExplained);
    assert.doesNotMatch(await statusText(), /torc recover|deletes still work|wait for it to catch up/);
    const { bavail, bsize } = statfsSync(full.data);
    t.diagnostic(`${((bavail * bsize) / MB).toFixed(0)} MB free on the full disk`);

    for (const signal of ['SIGTERM', 'SIGKILL', 'SIGTERM'] as const) {
      await full.end(signal);
      full.disk.topUp();
      await full.start();
    }
    if (name === 'DEL') full.disk.freeBallast();

    const beganMs = performance.now();
    await free(client);
    const freedMs = performance.now();
    await until('the ring is healthy', 60_000, async () => (await runTorc(first.port, 'status')).isOk);
    t.diagnostic(
      `${name} took ${(freedMs - beganMs).toFixed(0)} ms, the recovery ${(performance.now() - freedMs).toFixed(0)} ms`,
    );

    await first.end('SIGKILL');
    using survivor = await RawRespClient.connect(full.port);
    await until('the two others serve', 10_000, async () => (await survivor.command('SET', 'after', '1')) === 'OK');
    assert.equal(await survivor.command('DBSIZE'), 1);
    assert.deepEqual(full.crashes, []);
  });
}
