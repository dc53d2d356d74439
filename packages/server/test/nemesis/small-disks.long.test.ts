/**
 * A ring as a cache: it takes several times the size of its disks in values that expire and are never read, refuses no
 * write, and ends nearly empty. `TORC_FULL_SIZE=1`, which `npm run test:deep` sets, runs 2 GB on disks of 400 MB.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { statfsSync } from 'node:fs';
import process from 'node:process';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { RawClient } from '../support/raw-client.ts';
import { ErrorReply } from '../support/reply-reader.ts';
import { until } from '../support/until.ts';
import { NemesisRing } from './faults/ring.ts';
import { whyNoSmallDisk } from './faults/small-disk.ts';

const MB = 1_000_000;
const VALUE_BYTES = 10_000;
const BYTES_PER_SECOND = 5 * MB;
const CLIENTS = 24;

const SIZE =
  process.env['TORC_FULL_SIZE'] === '1'
    ? { diskBytes: 400 * MB, writtenBytes: 2000 * MB, ttlSeconds: 5, memtable: '8mb', log: '32mb', reserve: '16mb' }
    : { diskBytes: 130 * MB, writtenBytes: 200 * MB, ttlSeconds: 1, memtable: '2mb', log: '8mb', reserve: '4mb' };

test('a ring on small disks takes expiring values without end', { skip: whyNoSmallDisk() ?? false }, async (t) => {
  const ring = new NemesisRing();
  t.after(() => ring.remove(false));
  const flags = ['--memtable', SIZE.memtable, '--log-bytes', SIZE.log, '--reserve', SIZE.reserve];
  await ring.start({ nodes: 3, hasProxies: false, hasSmallDisks: true, flags });
  for (const { disk } of ring.machines) disk?.resize(SIZE.diskBytes);
  const usedBytes = (): number =>
    Math.max(...ring.machines.map(({ data }) => statfsSync(data)).map((fs) => (fs.blocks - fs.bfree) * fs.bsize));

  const errors: string[] = [];
  const beganMs = performance.now();
  let [sent, peakBytes] = [0, 0];
  const write = async (port: number): Promise<void> => {
    using client = await RawClient.connect(port);
    while (sent * VALUE_BYTES < SIZE.writtenBytes && errors.length === 0) {
      const n = sent++;
      await sleep(Math.max(0, beganMs + (1000 * n * VALUE_BYTES) / BYTES_PER_SECOND - performance.now()));
      const reply = await client.command('SET', `k${n}`, randomBytes(VALUE_BYTES), 'EX', String(SIZE.ttlSeconds));
      if (reply instanceof ErrorReply) errors.push(`after ${(n * VALUE_BYTES) / MB} MB: ${reply.message}`);
      if (n % 50 === 0) peakBytes = Math.max(peakBytes, usedBytes());
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, (_, n) => write(ring.ports[n % 3] as number)));
  assert.deepEqual(errors, []);
  const seconds = (performance.now() - beganMs) / 1000;
  t.diagnostic(
    `${SIZE.writtenBytes / MB} MB in ${seconds.toFixed(0)} s; at most ${(peakBytes / MB).toFixed(0)} MB on a disk`,
  );

  await until('the disks are three quarters free', 60_000, () => usedBytes() < SIZE.diskBytes / 4 || undefined);
  t.diagnostic(`${(usedBytes() / MB).toFixed(0)} MB at the end`);
  assert.deepEqual(
    ring.machines.flatMap(({ crashes }) => crashes),
    [],
  );
});
