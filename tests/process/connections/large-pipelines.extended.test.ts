/** Tests pipelines with megabytes of requests or replies. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { infoNumber } from '@torc/testkit/clients/info';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { ResidentMemoryMeter } from '@torc/testkit/processes/resident-memory-meter';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';

const MIB = 1024 * 1024;
const UNSHARDED_DB = '1';

function repeatedGet(key: string, count: number): Buffer {
  const get = Buffer.from(encodeCommandAsResp(['GET', key]));
  return Buffer.concat(Array.from({ length: count }, () => get));
}

/** Sends 10 MB of commands before it reads the first reply, as redis-py does with a pipeline. */
async function sendBeforeReading(client: RawRespClient): Promise<void> {
  const [count, key, value] = [10_000, 'k'.repeat(1000), Buffer.alloc(1500, 'v')];
  assert.equal(await client.command('SET', key, value), 'OK');
  const { socket } = client;
  const replies = client.sendMany(repeatedGet(key, count), count);
  socket.pause();
  if (socket.writableNeedDrain) await once(socket, 'drain');
  socket.resume();
  const values = await replies;
  assert.equal(values.length, count);
  assert.ok(values.every((one) => value.equals(one as Buffer)));
}

test('a standalone node answers a 10 MB pipeline that is sent before any reply is read', {
  timeout: 120_000,
}, async () => {
  await using torc = await TorcProcess.start();
  using client = await RawRespClient.connect(torc.port);
  await sendBeforeReading(client);
});

describe('a ring member', () => {
  let ring: TorcRing;
  before(async () => (ring = await TorcRing.start({ flags: [...FEW_PARTITIONS, '--unsharded', UNSHARDED_DB] })));
  after(() => ring[Symbol.asyncDispose]());

  // This test is first, because memory that other tests have left resident could hide the growth.
  test('keeps its memory bounded while large replies are queued behind a slow one', { timeout: 300_000 }, async () => {
    using client = await RawRespClient.connect(ring.node(1).port);
    using watcher = await RawRespClient.connect(ring.node(1).port);
    const keys = Array.from({ length: 20 }, (_, n) => `k${n}`);
    for (const key of keys) await client.command('GET', key);
    const resident = new ResidentMemoryMeter(ring.node(1).pid);
    const peers = [ring.node(2), ring.node(3)];
    for (const { pid } of peers) process.kill(pid, 'SIGSTOP');
    try {
      const echo = encodeCommandAsResp(['ECHO', 'x'.repeat(8 * MIB)]);
      // Only the reads of keys that a stopped peer leads are slow.
      const slow = Promise.all(keys.map((key) => client.command('GET', key))).then(() => true);
      for (let n = 0; n < 40; n += 1) client.socket.write(echo);
      let peakBytes = 0;
      while (!(await Promise.race([slow, sleep(100, false)]))) {
        peakBytes = Math.max(peakBytes, resident.grownBytes);
        await infoNumber(watcher, 'torc_unsent_reply_bytes');
      }
      assert.ok(peakBytes < 64 * MIB, `${Math.round(peakBytes / MIB)} MiB more are resident`);
    } finally {
      for (const { pid } of peers) process.kill(pid, 'SIGCONT');
    }
  });

  test('answers a pipeline of large reads completely while the ring is idle', { timeout: 300_000 }, async () => {
    await ring.waitUntilBalanced();
    for (const [bytes, reads] of [
      [900_000, 30],
      [100_000, 60],
    ] as const) {
      using client = await RawRespClient.connect(ring.node(1).port);
      await client.command('SET', 'large', 'x'.repeat(bytes));
      const late = sleep(60_000, undefined, { ref: false });
      const all = client.sendMany(repeatedGet('large', reads), reads).catch(() => undefined);
      const replies = await Promise.race([all, late]);
      assert.equal(replies?.length, reads, `${reads} reads of ${bytes} bytes`);
    }
  });

  test('answers a 10 MB pipeline that is sent before any reply is read', { timeout: 240_000 }, async () => {
    using client = await RawRespClient.connect(ring.node(1).port);
    assert.equal(await client.command('SELECT', UNSHARDED_DB), 'OK');
    await sendBeforeReading(client);
  });
});
