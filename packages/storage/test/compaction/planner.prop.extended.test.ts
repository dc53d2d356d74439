/**
 * Tests the compaction planner on an in-memory model of tables. Every step must be valid, and compaction must
 * terminate.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { manifestEditForCompaction } from '../../src/background/compactor.ts';
import { LowGarbageTables } from '../../src/compaction/table-shrink.ts';
import { planCompaction, type CompactionPlan, type CompactionPlanOptions } from '../../src/compaction/planner.ts';
import { NO_COMPACTION_REQUEST } from '../../src/compaction/full-compaction-request.ts';
import type { ManifestTable } from '../../src/manifest/edit.ts';
import type { TableMeta } from '../../src/sstable/table-meta.ts';
import { IndexBlockBuilder } from '../../src/sstable/index-block.ts';
import type { Table } from '../../src/sstable/table.ts';
import { isKeyInRanges, groupIntoRuns, type LiveTable, type SortedRun } from '../../src/version/version.ts';

const KEY_BYTES = 8;
const TABLE_KEYS = 8;

/** The contents of each table: table number, then numeric key, then the time at which the key was written. */
type Held = Map<number, Map<number, number>>;

const ENCODED_KEYS = Array.from({ length: 2 ** 16 }, (_, key) => Uint8Array.of(0, 0, key >>> 8, key, 0, 0, 0));

function keyBytes(key: number): Uint8Array {
  return ENCODED_KEYS[key] as Uint8Array;
}

const PARTITION_KEYS = 4;

/** Builds the top-level index of a table with these keys. The planner reads no other block of a table. */
function topIndexOf(keys: readonly number[]): Uint8Array {
  const top = new IndexBlockBuilder();
  for (let at = 0; at < keys.length; at += PARTITION_KEYS) {
    const last = keys[Math.min(at + PARTITION_KEYS, keys.length) - 1] as number;
    top.begin();
    top.handle({ offset: 0, storedBytes: 0 });
    top.handle({ offset: Math.min(at + PARTITION_KEYS, keys.length) * KEY_BYTES, storedBytes: 0 });
    top.separator(keyBytes(last), 0, 7);
  }
  return top.finish().slice();
}

class Paper {
  readonly random: SimRandom;
  readonly options: CompactionPlanOptions;
  readonly held: Held = new Map();
  readonly lean = new LowGarbageTables();
  readonly #topIndexes = new Map<number, Uint8Array>();
  tables = new Map<number, ManifestTable>();
  next = 1;
  #now = 1;

  constructor(seed: number) {
    this.random = new SimRandom(seed);
    this.options = {
      tierRuns: 2 + this.random.below(3),
      upperShare: this.random.pick([0.1, 0.25, 1]),
      memtableBytes: 80,
      stepBytes: (1 + this.random.below(3)) * TABLE_KEYS * KEY_BYTES,
      isDiskFull: false,
      expectsDrops: false,
      roomBytes: Number.POSITIVE_INFINITY,
      replacedBytes: this.random.pick([0, Number.POSITIVE_INFINITY]),
      liveShare: 1,
      wallMs: 0,
      horizon: 0,
      tried: new Set(),
      lean: new Set(),
      requested: NO_COMPACTION_REQUEST,
      minReclaimBytes: 0,
    };
    for (let n = this.random.below(5); n > 0; n -= 1) this.flush();
  }

  get runs(): SortedRun[] {
    return groupIntoRuns(
      [...this.tables.values()].map((placed) => {
        const topIndex = this.#topIndexes.get(placed.meta.number);
        return { placed, table: { topIndex } as Table };
      }),
    );
  }

  flush(): void {
    const entries = new Map<number, number>();
    for (let n = 1 + this.random.below(20); n > 0; n -= 1) entries.set(this.random.below(400), this.#now++);
    const rank = Math.max(0, ...[...this.tables.values()].map((placed) => placed.rank)) + 1;
    this.#put(this.#table(entries), rank);
  }

  #table(entries: ReadonlyMap<number, number>): TableMeta {
    const sorted = new Map([...entries].sort(([a], [b]) => a - b));
    const keys = [...sorted.keys()];
    const number = this.next++;
    this.held.set(number, sorted);
    this.#topIndexes.set(number, topIndexOf(keys));
    const bytes = keys.length * KEY_BYTES;
    return {
      number,
      fileBytes: bytes,
      entries: keys.length,
      parts: 0,
      tombstones: this.random.below(keys.length + 1),
      expiring: 0,
      firstKey: keyBytes(keys[0] as number),
      lastKey: keyBytes(keys.at(-1) as number),
      lowStamp: 0,
      highStamp: 0,
      lowExpiryMs: 0,
      highExpiryMs: 0,
      keyBytes: bytes,
      recordBytes: 0,
      blocks: 1,
      filterBytes: 0,
      indexBytes: 0,
    };
  }

  #put(meta: TableMeta, rank: number): void {
    this.tables.set(meta.number, { rank, meta, holes: [], damaged: [] });
  }

  get bytes(): number {
    return [...this.tables.values()].reduce((sum, { meta }) => sum + meta.fileBytes, 0);
  }

  /** Returns the write time that a read would find for each key. */
  shown(runs: readonly SortedRun[] = this.runs): Map<number, number> {
    const shown = new Map<number, number>();
    for (const run of runs) {
      for (const { placed } of run.tables) {
        for (const [key, time] of this.held.get(placed.meta.number) as Map<number, number>) {
          const bytes = keyBytes(key);
          if (!shown.has(key) && !isKeyInRanges(placed.holes, bytes, 0, bytes.length)) shown.set(key, time);
        }
      }
    }
    return shown;
  }

  /** Applies a plan to the model, as a real compaction would. */
  carryOut(plan: CompactionPlan): void {
    const merged = new Map<number, number>();
    for (const { tables } of plan.inputs) {
      for (const { placed } of tables) {
        for (const [key, time] of this.held.get(placed.meta.number) as Map<number, number>) {
          const bytes = keyBytes(key);
          const counts = isKeyInRanges([plan.range], bytes, 0, 7) && !isKeyInRanges(placed.holes, bytes, 0, 7);
          if (counts && !merged.has(key)) merged.set(key, time);
        }
      }
    }
    for (const key of this.shown(plan.newer ?? []).keys()) merged.delete(key);
    const sorted = [...merged].sort(([a], [b]) => a - b);
    const metas: TableMeta[] = [];
    for (let at = 0; at < sorted.length; at += TABLE_KEYS) {
      metas.push(this.#table(new Map(sorted.slice(at, at + TABLE_KEYS))));
    }
    if (plan.why === 'covered' || plan.atBottom) for (const { number } of metas) this.lean.wrote(number);
    const { put, removed } = manifestEditForCompaction(plan, metas, this.tables);
    for (const number of removed) assert.ok(this.tables.delete(number), 'what goes was there');
    for (const placed of put) this.tables.set(placed.meta.number, placed);
  }

  /** The fraction of entries that are not replaced, computed as the engine does when there are no deletes. */
  get liveShare(): number {
    const entries = this.runs.reduce((sum, run) => sum + this.shown([run]).size, 0);
    return Math.max(0.2, this.shown().size / entries);
  }

  check(plan: CompactionPlan): void {
    const { runs } = this;
    const at = plan.inputs.map(({ rank }) => runs.findIndex((run) => run.rank === rank));
    if (plan.why === 'tier') {
      for (const [n, place] of at.entries()) assert.equal(place, (at[0] as number) + n, 'neighbours in age');
      assert.ok(at.length >= this.options.tierRuns);
      assert.ok(!plan.atBottom);
    } else {
      assert.ok(plan.atBottom && plan.outputRank === 0);
      // The plan may skip a sorted run only if that run has no keys in the compacted range.
      for (const run of runs.slice(at[0])) {
        if (at.includes(runs.indexOf(run))) continue;
        for (const { placed } of run.tables) {
          for (const key of (this.held.get(placed.meta.number) as Map<number, number>).keys()) {
            const bytes = keyBytes(key);
            const isMoved = isKeyInRanges([plan.range], bytes, 0, 7) && !isKeyInRanges(placed.holes, bytes, 0, 7);
            assert.ok(!isMoved, `a run that is left out has key ${key} in the range`);
          }
        }
      }
      const bottom = plan.inputs.find(({ rank }) => rank === 0);
      const bytes = bottom?.tables.slice(0, -1).reduce((sum, { placed }) => sum + placed.meta.fileBytes, 0) ?? 0;
      assert.ok(bytes < this.options.stepBytes, 'a step is bounded: without its last table it is not full');
    }
  }

  checkShape(): void {
    for (const run of this.runs) {
      for (const [n, { placed }] of run.tables.entries()) {
        const next = run.tables[n + 1]?.placed.meta.firstKey;
        if (next !== undefined) assert.ok(Buffer.compare(placed.meta.lastKey, next) < 0, 'a run is disjoint');
      }
    }
  }
}

/** `TORC_ROUNDS` multiplies the number of seeds. */
const SEEDS = 80 * Number(process.env['TORC_ROUNDS'] ?? 1);

test('for random flushes, compaction terminates, merges only adjacent sorted runs and changes no read result', () => {
  let [tiers, bottoms, interrupted] = [0, 0, 0];
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const paper = new Paper(seed);
    try {
      for (let round = 0; round < 12; round += 1) {
        paper.flush();
        for (let steps = 0; ; steps += 1) {
          // With `expectsDrops`, the planner may postpone an unfinished compaction while other steps proceed.
          const waiting = { ...paper.options, expectsDrops: seed % 2 === 0 };
          const plan = planCompaction(paper.runs, waiting) ?? planCompaction(paper.runs, paper.options);
          if (plan === undefined) break;
          assert.ok(steps < 1000, 'it comes to an end');
          const before = paper.shown();
          paper.check(plan);
          paper.carryOut(plan);
          paper.checkShape();
          assert.deepEqual(paper.shown(), before);
          if (plan.why === 'tier') tiers += 1;
          else bottoms += 1;
          // Occasionally flush in the middle of a multi-step compaction, as a real engine does.
          if (paper.random.chance(0.1) && steps < 50) {
            interrupted += 1;
            paper.flush();
          }
        }
        assert.ok(
          [...paper.tables.values()].every(({ holes }) => holes.length === 0),
          'no hole is left',
        );
        assert.ok(paper.runs.length <= paper.options.tierRuns * 8, `${paper.runs.length} runs`);
      }
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
  }
  assert.ok(tiers > 20 && bottoms > 200 && interrupted > 20, `${tiers} ${bottoms} ${interrupted}`);
});

test('with little free disk space, every planned compaction fits in that space and changes no read result', () => {
  let [steps, covered, waits] = [0, 0, 0];
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const paper = new Paper(seed);
    try {
      for (let round = 0; round < 12; round += 1) {
        paper.flush();
        const capacity = paper.bytes + paper.random.below(400);
        const isDiskFull = paper.random.chance(0.5);
        const rewritten = new Set<number>();
        for (let step = 0; ; step += 1) {
          const roomBytes = capacity - paper.bytes;
          const before = paper.bytes;
          const { liveShare, runs } = paper;
          const lean = paper.lean.at(liveShare, isDiskFull, runs);
          const plan = planCompaction(runs, { ...paper.options, isDiskFull, liveShare, lean, roomBytes });
          if (plan === undefined) break;
          assert.ok(step < 200, 'it comes to an end');
          assert.ok(plan.bytes * liveShare <= roomBytes + 1, `${plan.bytes} of ${roomBytes} bytes`);
          const shown = paper.shown();
          const next = paper.next;
          paper.carryOut(plan);
          paper.checkShape();
          assert.deepEqual(paper.shown(), shown);
          if (plan.why === 'covered') {
            covered += 1;
            assert.ok(paper.bytes <= before, 'it frees what it leaves out');
            const [{ placed }] = (plan.inputs[0] as SortedRun).tables as readonly [LiveTable];
            assert.ok(placed.holes.length > 0 || !rewritten.has(placed.meta.number), 'no table is rewritten twice');
            for (let number = next; number < paper.next; number += 1) rewritten.add(number);
          }
          // Allow for estimation error: in each table, the planner may count half of an index partition that is fully
          // included.
          assert.ok(paper.bytes - before <= roomBytes + 8 * PARTITION_KEYS * KEY_BYTES);
          steps += 1;
        }
        if (paper.tables.size > 1) waits += 1;
      }
      for (let step = 0; ; step += 1) {
        const plan = planCompaction(paper.runs, paper.options);
        if (plan === undefined) break;
        assert.ok(step < 200, 'it comes to an end');
        paper.carryOut(plan);
      }
      assert.ok([...paper.tables.values()].every(({ holes }) => holes.length === 0));
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
  }
  assert.ok(steps > 200 && covered > 100 && waits > 50, `${steps} ${covered} ${waits}`);
});
