/** Tests that the same seed and calls produce an identical simulated disk, and that another seed does not. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { DiskError } from '@torc/base/errors';
import { UNSYNCED_DATA_LOSS_MODES } from '../../src/disk/loss.ts';
import { SimRandom } from '../../src/random.ts';
import { filledBytes, makeDisk } from './fixtures.ts';

/** Runs a workload with faults, crashes it, restarts it in every mode, and returns the results as a list of numbers. */
async function runWorkload(seed: number): Promise<number[]> {
  const rates = { shortWrites: 0.3, ioErrors: 0.02, syncFailures: 0.1, writeBack: 0.2, laterMs: [0, 5] as const };
  const disk = makeDisk(seed, { faults: rates, capacityBytes: 60_000 });
  const program = new SimRandom(seed).fork('program');
  const pending: Promise<unknown>[] = [];
  const path = (): string => `f${program.below(4)}`;
  const traces = createHash('sha1');
  for (let i = 0; i < 300; i++) {
    try {
      const which = program.below(8);
      if (which === 0) disk.create(path());
      else if (which === 1) disk.rename(path(), path());
      else if (which === 2) disk.syncDirectory('');
      else if (which === 3) disk.open(path()).syncNow();
      else if (which === 4) pending.push(disk.open(path()).syncLater().catch(String));
      else if (which === 5)
        pending.push(
          disk
            .open(path())
            .writeLater(filledBytes(900, i), 0, 900, i * 50)
            .catch(String),
        );
      else disk.open(path()).writeNow(filledBytes(700, i), 0, 700, program.below(20_000));
    } catch (error: unknown) {
      if (!(error instanceof DiskError)) throw error;
    }
    if (i % 20 === 0) await disk.clock.scheduler.runFor(1);
    traces.update(disk.trace().join());
  }
  const restarts = UNSYNCED_DATA_LOSS_MODES.flatMap((mode) =>
    [1, 2].map((label) => disk.restart(mode, { label: `${label}` }).digest()),
  );
  return [disk.operations, traces.digest().readUInt32LE(), disk.digest(), ...restarts];
}

test('the same seed and calls produce an identical disk', async () => {
  for (const seed of [1, 2, 3]) assert.deepEqual(await runWorkload(seed), await runWorkload(seed));
});

test('different seeds produce different disks', async () => {
  const seen = new Set<number>();
  for (let seed = 1; seed <= 10; seed++) for (const number of (await runWorkload(seed)).slice(1)) seen.add(number);
  assert.ok(seen.size > 60, `${seen.size} different numbers`);
});

test('restarts of a simulated disk with the same random seed label lose the same unsynced data', () => {
  const disk = makeDisk(1);
  disk.create('a').writeNow(filledBytes(9000, 1), 0, 9000, 0);
  disk.syncDirectory('');
  const digest = (label: string): number => disk.restart('random', { label }).digest();
  assert.equal(digest('x'), digest('x'));
  assert.ok(new Set(['x', 'y', 'z', 'u', 'v'].map(digest)).size > 3);
});
