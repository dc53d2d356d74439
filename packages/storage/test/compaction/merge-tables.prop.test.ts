import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { decodeRecord, encodeRecord } from '@torc/base/record/codec';
import { isLive } from '@torc/base/record/visibility';
import {
  type MergeOutput,
  MultiTableMergeOutput,
  TableMerge,
  type SingleTableMergeOutput,
} from '../../src/compaction/merge-tables.ts';
import { MergeCursor } from '../../src/read/merge-cursor.ts';
import type { TableMeta } from '../../src/sstable/table-meta.ts';
import type { ArrayEntry } from '../read/array-cursor.ts';
import {
  ALWAYS_NEEDS_DISK,
  fakeBlockFor,
  type DiskMissSchedule,
  cyclicDiskMisses,
  FlakyCursor,
  NEVER_NEEDS_DISK,
} from '../read/flaky-cursor.ts';
import { EXPIRY_MIDPOINT_MS, HISTORY_STEPS } from '../read/history.ts';
import { anyDiskMisses, anyEntries, mergeModel } from '../read/cursor-calls.ts';
import { recordOf } from '../support/world.ts';

const anySources = fc.array(anyEntries, { maxLength: 5 });
const anyRule = fc.record({
  atBottom: fc.boolean(),
  horizon: fc.integer({ min: 0, max: HISTORY_STEPS }),
  wallMs: fc.constantFrom(0, EXPIRY_MIDPOINT_MS, EXPIRY_MIDPOINT_MS * 2),
});

class Collected implements MergeOutput {
  readonly entries: ArrayEntry[] = [];

  add(key: Uint8Array, keyAt: number, keyEnd: number, record: Uint8Array, at: number, end: number): void {
    this.entries.push({ key: key.slice(keyAt, keyEnd), record: record.slice(at, end) });
  }
}

function isOld({ record }: ArrayEntry, rule: { horizon: number; wallMs: number }): boolean {
  const { siblings } = decodeRecord(record);
  return siblings.every((version) => !isLive(version, rule.wallMs) && version.dot.stamp <= rule.horizon);
}

function bytesOf(entries: readonly ArrayEntry[]): number {
  return entries.reduce((sum, { key, record }) => sum + key.length + record.length, 0);
}

/** Runs the merge to completion, supplying each block that the input cursor requests. */
function drive(merge: TableMerge, input: MergeCursor, stepBytes: number): void {
  for (let steps = 0; steps < 10_000; steps += 1) {
    const before = merge.bytesIn;
    const progress = merge.step(stepBytes);
    if (progress === 'done') return;
    if (progress === 'needs-disk') input.provide(fakeBlockFor(input.wants));
    else assert.ok(merge.bytesIn - before >= Math.max(1, stepBytes) || merge.bytesIn > before);
  }
  assert.fail('a merge does not end');
}

/** Runs random merges, and throws if a result differs from the model. */
function agree(numRuns: number, delaysFrom: (numbers: number[]) => DiskMissSchedule): Promise<void> {
  const anyStepBytes = fc.constantFrom(0, 1, 100, 1000, Infinity);
  return fc.assert(
    fc.property(anySources, anyRule, anyDiskMisses, anyStepBytes, (sources, rule, numbers, stepBytes) => {
      const delays = delaysFrom(numbers);
      const input = new MergeCursor(sources.map((entries) => new FlakyCursor(entries, delays)));
      const output = new Collected();
      const merge = new TableMerge(input, output, rule);
      drive(merge, input, stepBytes);
      assert.equal(merge.step(1), 'done');

      const merged = mergeModel(sources);
      const gone = rule.atBottom ? merged.filter((entry) => isOld(entry, rule)) : [];
      const kept = merged.filter((entry) => !gone.includes(entry));
      assert.deepEqual(output.entries, kept);
      assert.equal(merge.bytesIn, bytesOf(merged));
      const values = gone.filter(({ record }) => decodeRecord(record).siblings[0]?.tombstone !== true);
      assert.deepEqual(
        merge.purgedKeys,
        values.map(({ key }) => key),
      );
    }),
    { numRuns, seed: 7 },
  );
}

test('a merge keeps the newest entries, and drops old tombstones and expired values at the bottom level', () =>
  agree(1500, cyclicDiskMisses));

test('a merge makes progress even if every cursor call needs a disk read', () => agree(500, () => ALWAYS_NEEDS_DISK));

test('a merge drops a tombstone only at the bottom level', () => {
  const entry = { key: Uint8Array.of(0, 1, 0, 0, 0, 0), record: encodeRecord(recordOf(1)) };
  const run = (atBottom: boolean): ArrayEntry[] => {
    const output = new Collected();
    new TableMerge(new FlakyCursor([entry], NEVER_NEEDS_DISK), output, { atBottom, horizon: 9, wallMs: 0 }).step(
      Infinity,
    );
    return output.entries;
  };
  assert.deepEqual(run(false), [entry]);
  assert.deepEqual(run(true), []);
});

/** A table writer that only counts. */
class Counted implements SingleTableMergeOutput {
  writtenBytes = 0;
  abandoned = false;
  #entries = 0;

  add(_key: Uint8Array, _at: number, _keyEnd: number, _record: Uint8Array, start: number, end: number): void {
    this.#entries += 1;
    this.writtenBytes += end - start;
  }

  finish(): TableMeta {
    return { entries: this.#entries } as TableMeta;
  }

  abandon(): void {
    this.abandoned = true;
  }
}

test('a compaction starts a new output table at the target size, and never creates an empty one', () => {
  const tables: Counted[] = [];
  const split = new MultiTableMergeOutput(() => {
    tables.push(new Counted());
    return tables.at(-1) as Counted;
  }, 100);
  const add = (bytes: number): void => split.add(new Uint8Array(6), 0, 6, new Uint8Array(bytes), 0, bytes);
  split.finish();
  assert.equal(tables.length, 0);
  for (const bytes of [60, 39, 1, 500, 10]) add(bytes);
  assert.deepEqual([tables.length, split.finished.length], [3, 2]);
  split.finish();
  split.finish();
  assert.deepEqual(
    split.finished.map(({ entries }) => entries),
    [3, 1, 1],
  );
  add(10);
  split.abandon();
  split.abandon();
  assert.deepEqual([split.finished.length, tables.map(({ abandoned }) => abandoned)], [3, [false, false, false, true]]);
});
