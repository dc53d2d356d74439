/** Tests that a ring member's memory stays bounded while large replies are queued behind a slow one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { ResidentMemoryMeter } from '@torc/testkit/processes/resident-memory-meter';
import { infoNumber } from '@torc/testkit/clients/info';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

const MIB = 1024 * 1024;

test('memory stays bounded while large replies are queued behind a slow one', { timeout: 300_000 }, async () => {
  await using ring = await TorcRing.start({ layout: 'sharded' });
  const client = await RawRespClient.connect(ring.node(1).port);
  for (let n = 0; n < 20; n += 1) await client.command('GET', `k${n}`);
  const watcher = await RawRespClient.connect(ring.node(1).port);
  const resident = new ResidentMemoryMeter(ring.node(1).pid);
  process.kill(ring.node(2).pid, 'SIGSTOP');
  process.kill(ring.node(3).pid, 'SIGSTOP');
  try {
    const echo = encodeCommandAsResp(['ECHO', 'x'.repeat(8 * MIB)]);
    const begin = performance.now();
    const get = client.command('GET', 'k1').then(() => performance.now() - begin);
    for (let n = 0; n < 40; n += 1) client.socket.write(echo);
    let peakBytes = 0;
    let omem = 0;
    for (;;) {
      const done = await Promise.race([get, new Promise((r) => setTimeout(() => r(undefined), 100))]);
      if (done !== undefined) break;
      peakBytes = Math.max(peakBytes, resident.grownBytes);
      omem = Math.max(omem, await infoNumber(watcher, 'torc_unsent_reply_bytes'));
    }
    assert.ok(peakBytes < 64 * MIB, `${Math.round(peakBytes / MIB)} MiB more are resident`);
  } finally {
    process.kill(ring.node(2).pid, 'SIGCONT');
    process.kill(ring.node(3).pid, 'SIGCONT');
    client.socket.destroy();
    watcher.socket.destroy();
  }
});
