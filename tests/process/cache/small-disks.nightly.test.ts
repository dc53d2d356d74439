/**
 * Tests a ring used as a cache. It gets values that expire and are never read, must reject no write, and must end
 * nearly empty. With `--whole`, as in `npm run test:nightly`, the test writes five times the size of a disk. By default
 * it writes less than a disk holds, because compaction falls behind on a machine that is busy with other tests.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { statfsSync } from 'node:fs';
import process from 'node:process';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply } from '@torc/testkit/clients/reply-reader';
import { until } from '@torc/testkit/until';
import { NemesisRing } from '@torc/testkit/nemesis/faults/ring';
import { whyTmpfsIsUnavailable } from '@torc/testkit/nemesis/faults/fillable-tmpfs';

const MB = 1_000_000;
const VALUE_BYTES = 10_000;
const BYTES_PER_SECOND = 5 * MB;
const CLIENTS = 24;

const DISK_BYTES = 400 * MB;
/** The disk usage allowed for an empty node: reserved space, the log's first blocks, and tombstones. */
const EMPTY_BYTES = 40 * MB;
const FLAGS = ['--memtable', '8mb', '--log-bytes', '32mb', '--reserve', '8mb'];
const [WRITTEN_BYTES, TTL_SECONDS] = process.argv.includes('--whole') ? [2000 * MB, 5] : [100 * MB, 1];

test('a ring on small disks frees the space of expired values that nobody reads', {
  skip: whyTmpfsIsUnavailable() ?? false,
}, async (t) => {
  const ring = new NemesisRing();
  t.after(() => ring.remove(false));
  await ring.start({ layout: 'sharded', hasSmallDisks: true, flags: FLAGS });
  for (const { disk } of ring.machines) disk?.resize(DISK_BYTES);
  const usedBytes = (): number =>
    Math.max(...ring.machines.map(({ data }) => statfsSync(data)).map((fs) => (fs.blocks - fs.bfree) * fs.bsize));

  const errors: string[] = [];
  const beganMs = performance.now();
  let [sent, peakBytes] = [0, 0];
  const write = async (port: number): Promise<void> => {
    using client = await RawRespClient.connect(port);
    while (sent * VALUE_BYTES < WRITTEN_BYTES && errors.length === 0) {
      const n = sent++;
      await sleep(Math.max(0, beganMs + (1000 * n * VALUE_BYTES) / BYTES_PER_SECOND - performance.now()));
      const reply = await client.command('SET', `k${n}`, randomBytes(VALUE_BYTES), 'EX', String(TTL_SECONDS));
      if (reply instanceof ErrorReply) errors.push(`after ${(n * VALUE_BYTES) / MB} MB: ${reply.message}`);
      if (n % 50 === 0) peakBytes = Math.max(peakBytes, usedBytes());
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, (_, n) => write(ring.ports[n % 3] as number)));
  assert.deepEqual(errors, []);
  const seconds = (performance.now() - beganMs) / 1000;
  t.diagnostic(
    `${WRITTEN_BYTES / MB} MB in ${seconds.toFixed(0)} s; at most ${(peakBytes / MB).toFixed(0)} MB on a disk`,
  );

  await until('the disks are nearly empty', 60_000, () => usedBytes() < EMPTY_BYTES);
  t.diagnostic(`${(usedBytes() / MB).toFixed(0)} MB at the end`);
  assert.deepEqual(
    ring.machines.flatMap(({ crashes }) => crashes),
    [],
  );
});
