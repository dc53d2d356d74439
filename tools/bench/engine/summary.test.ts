/** Tests the ratios and costs computed from measurements, where an inverted ratio would go unnoticed. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { FillMeasurement, Measurement } from './protocol.ts';
import type { WorkloadResult } from './rounds.ts';
import { keyCountFor, workloadsFor } from './workloads.ts';
import { summarise } from './summary.ts';

function at(...rates: readonly number[]): readonly Measurement[] {
  return rates.map((opsPerSec) => ({ way: 'some', operations: 1, seconds: 1, opsPerSec, stallMs: opsPerSec / 100 }));
}

function row(stores: WorkloadResult['stores']): WorkloadResult {
  return { row: 'put-16', valueBytes: 100, keys: 10, stores };
}

describe('engine summary', () => {
  test("ratios divide Torc's throughput by the other store's, for each round", () => {
    const [summary] = summarise([row({ torc: at(600, 100), 'classic-level': at(100, 100), lmdb: at(200, 100) })]);
    assert.deepEqual(summary?.torcOver['classic-level'], { min: 1, median: 3.5, max: 6 });
    assert.deepEqual(summary?.torcOver.lmdb, { min: 1, median: 2, max: 3 });
    assert.equal(summary?.torcOver.torc, undefined);
    assert.equal(summary?.stallMs.torc, 6);
  });

  test('write and space amplification are computed per user byte, and memory per key', () => {
    const [measured] = at(1);
    const fill = { ...measured, memoryBytes: 500, writtenBytes: 2320, diskBytes: 1740 } as FillMeasurement;
    const [summary] = summarise([{ row: 'fill', valueBytes: 100, keys: 10, stores: { torc: [fill] } }]);
    assert.deepEqual(summary?.cost, {
      torc: { writeAmplification: 2, spaceAmplification: 1.5, memoryBytesPerKey: 50 },
    });
  });
});

describe('workload selection', () => {
  test('benchmarks with larger values use fewer keys, and skip some workloads', () => {
    assert.deepEqual(
      workloadsFor(1024, ['fill', 'put-1', 'ycsb-a', 'cold-get']).map(({ name }) => name),
      ['fill', 'ycsb-a'],
    );
    assert.equal(workloadsFor(100, ['fill', 'put-1']).length, 2);
    assert.equal(keyCountFor(100, 300_000), 300_000);
    assert.equal(keyCountFor(10_240, 300_000), 2930);
    assert.equal(keyCountFor(1024 * 1024, 300_000), 1000);
  });
});
