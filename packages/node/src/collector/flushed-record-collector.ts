/**
 * Frees the records that flush marks hide, on a standalone node and on the leaders of a ring
 * (`docs/internals/flushes.md`). A *pass* walks a database's keys in one partition, and then its pages and rows.
 *
 * 1. A hidden record becomes a tombstone. Reads cannot tell the two apart, so no lock is checked and no write is
 *    signalled. While all replicas are caught up, it is the absent record, which compaction may purge at once.
 *    Otherwise it is an ordinary tombstone, from which the missing replica can learn of the delete key by key.
 * 2. The marks are finished only by a pass that has read every record under the same marks, in one term, and without a
 *    rollback. A pass that another flush overtakes still runs to its end, so repeated flushes cannot starve it.
 * 3. The work shares the time slices of background expiry, but takes a step in every turn while the node writes
 *    records faster than it reads them.
 * 4. A round lets the marks commit first, because its work would delay the flush's reply on a busy node.
 */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { copyToSlab } from '@torc/base/slab';
import { runInBackground } from '@torc/storage/background-errors';
import { POSITIONS_PER_SLOT_GROUP, type SlotGroupRange, slotGroupsOfPart } from '@torc/storage/flush-marks/mark';
import { compareKeys, dataBucketsOf, EngineKey, type KeyRange, keyRangeOfRingPositions } from '@torc/storage/key';
import type { Snapshot } from '@torc/storage/read/snapshot';
import { RecordWalk } from '../store/record-walk.ts';
import { sleep } from '../time/sleep.ts';
import type { BackgroundWorkPacer } from '../pacing/background-work-pacer.ts';
import type { PageCollectorStepDeps } from './page-collector-step.ts';

/** The interval between rounds while any mark is pending. A follower polls too, because it may become the leader. */
const ROUND_INTERVAL_MS = 100;

/** A round waits at most this many more intervals for the commit of the marks, which another partition may hold up. */
const MAX_COMMIT_WAITS = 10;

/** The delay before a pass that has met a damaged block is repeated. */
const DAMAGE_RETRY_MS = 3_600_000;

/** While a commit has been pending for longer than this time, the collector sleeps for this time after each step. */
const SLOW_COMMIT_MS = 250;

/** A step ends after reading this many records or bytes. */
const STEP = { records: 512, bytes: 1024 * 1024 };

type Deps = Pick<PageCollectorStepDeps, 'backgroundWriter' | 'engine' | 'ports'> & {
  readonly pacer: BackgroundWorkPacer;
};

interface Pass {
  readonly groups: SlotGroupRange;
  readonly partition: number;
  readonly term: object;
  readonly stamp: number;
  readonly refusedBatches: number;
  /** The key ranges that are left. */
  readonly ranges: KeyRange[];
  /** Set if the pass has skipped a damaged block. */
  retryAtMs: number | undefined;
}

interface HiddenRecord {
  readonly key: EngineKey;
  readonly sizeBytes: number;
  readonly isValue: boolean;
  /** Undefined if the absent record is enough. */
  readonly tombstone: Uint8Array | undefined;
}

export class FlushedRecordCollector {
  /** The number of hidden records freed since the node started. */
  freedRecords = 0;
  readonly #deps: Deps;
  /** The unfinished passes, by database and first slot group. */
  readonly #passes = new Map<string, Pass>();
  #state: 'new' | 'idle' | 'busy' | 'closed' = 'new';
  #timer: Timer | undefined;
  #round: Promise<void> = Promise.resolve();
  #sliceBeganMs = 0;
  /** While `Engine.publishedRecords` exceeds this, clients write faster than the collector reads. It then hurries. */
  #matchedRecords = 0;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  begin(): void {
    this.#state = 'idle';
    this.wake();
  }

  /** Call when a mark may have become pending. */
  wake(): void {
    const { flushMarks } = this.#deps.engine;
    if (this.#state !== 'idle') return;
    if (!flushMarks.any) return this.#passes.clear();
    this.#state = 'busy';
    this.#scheduleRound(flushMarks.lastBatch, MAX_COMMIT_WAITS);
  }

  /** Stops all further writes. Resolves when the current round has stopped reading tables. */
  close(): Promise<void> {
    this.#state = 'closed';
    this.#timer?.cancel();
    return this.#round;
  }

  #scheduleRound(marksBatch: number, waitsLeft: number): void {
    const { engine, ports } = this.#deps;
    this.#timer = ports.clock.setTimer(ROUND_INTERVAL_MS, () => {
      const isCommitted = marksBatch === 0 || engine.pending.of(marksBatch >>> 0) === 0;
      if (isCommitted || waitsLeft === 0) this.#round = runInBackground(ports.clock, this.#runRound());
      else this.#scheduleRound(marksBatch, waitsLeft - 1);
    });
  }

  async #runRound(): Promise<void> {
    const { backgroundWriter, engine, pacer, ports } = this.#deps;
    this.#sliceBeganMs = ports.clock.monotonicMs();
    this.#matchedRecords = engine.publishedRecords;
    try {
      for (const db of engine.flushMarks.databases) {
        for (let index = 0; index < 2 ** backgroundWriter.scope.partitions.bitsOfDatabase(db); index += 1) {
          const pass = this.#passOf(db, index);
          if (pass !== undefined) await this.#run(pass);
        }
      }
    } catch (error) {
      if (!(error instanceof Refusal || error instanceof DiskError)) throw error;
    } finally {
      pacer.worked('expiry', this.#sliceBeganMs);
      if (this.#state === 'busy') this.#state = 'idle';
      this.wake();
    }
  }

  /** Returns the pass for a part of a database, if this node leads it and it has pending marks. */
  #passOf(db: number, index: number): Pass | undefined {
    const { backgroundWriter, engine, ports } = this.#deps;
    const { scope } = backgroundWriter;
    const groups = slotGroupsOfPart(db, scope.partitions.bitsOfDatabase(db), index);
    const [first, last] = [groups.first * POSITIONS_PER_SLOT_GROUP, (groups.last + 1) * POSITIONS_PER_SLOT_GROUP - 1];
    const partition = scope.partitions.at(db, first);
    const term = partition === undefined ? undefined : scope.termOf(partition);
    const stamp = term === undefined ? 0 : engine.flushMarks.pendingStampIn(groups);
    if (partition === undefined || term === undefined || stamp === 0) return undefined;
    const { refusedBatches } = engine;
    const earlier = this.#passes.get(nameOf(groups));
    if (earlier?.term === term && earlier.groups.last === groups.last) {
      if (earlier.ranges.length > 0 || this.#mayFinish(earlier)) return earlier;
      if (earlier.stamp === stamp && ports.clock.monotonicMs() < (earlier.retryAtMs ?? 0)) return undefined;
    }
    const ranges = dataBucketsOf(db).map((bucket) => keyRangeOfRingPositions(bucket, first, last));
    const pass = { groups, partition, term, stamp, refusedBatches, ranges, retryAtMs: undefined };
    this.#passes.set(nameOf(groups), pass);
    return pass;
  }

  async #run(pass: Pass): Promise<void> {
    const { backgroundWriter, engine, ports } = this.#deps;
    while (pass.ranges.length > 0 && this.#mayWrite(pass)) {
      await this.#step(pass);
      await this.#pace();
    }
    if (pass.ranges.length > 0 || !this.#mayWrite(pass) || !this.#mayFinish(pass)) return;
    this.#passes.delete(nameOf(pass.groups));
    backgroundWriter.write(pass.partition, () => engine.flushMarks.finish(pass.groups));
    ports.probe.reached('flush: marks finished');
  }

  #mayFinish({ refusedBatches, retryAtMs, groups, stamp }: Pass): boolean {
    const { engine, ports } = this.#deps;
    const hasSameMarks = engine.flushMarks.pendingStampIn(groups) === stamp || ports.probe.planted('flush-ends-early');
    return hasSameMarks && engine.refusedBatches === refusedBatches && retryAtMs === undefined;
  }

  /**
   * The collector pauses while the memtables are full. On a full disk they cannot be flushed, so it continues until
   * they reach their hard limit.
   */
  #mayWrite({ partition, term }: Pass): boolean {
    const { backgroundWriter, engine } = this.#deps;
    const { scope } = backgroundWriter;
    const hasRoom = !(engine.isFull ? engine.isOverHardLimit : engine.isMemoryFull);
    return this.#state === 'busy' && hasRoom && scope.termOf(partition) === term && scope.canWrite(partition);
  }

  /** Frees the hidden records among the next few, or makes no progress if the tables have changed meanwhile. */
  async #step(pass: Pass): Promise<void> {
    const { backgroundWriter, engine, ports } = this.#deps;
    const { dropping, memtables, versionSet } = engine.parts;
    const { refusedBatches } = engine;
    const snapshot = engine.snapshots.takeUncommitted().withHiddenRecords();
    try {
      const hidden: HiddenRecord[] = [];
      const next = await this.#list(pass, snapshot, hidden);
      if (dropping.any) return await sleep(ports.clock, ROUND_INTERVAL_MS);
      const isUnchanged = memtables.active === snapshot.active && versionSet.current.runs === snapshot.runs;
      if (!isUnchanged || engine.refusedBatches !== refusedBatches || !this.#mayWrite(pass)) return;
      const free = (): void => {
        for (const { key, sizeBytes, isValue, tombstone } of hidden)
          engine.flushMarks.free(key, sizeBytes, isValue, tombstone);
      };
      if (hidden.length > 0 && !backgroundWriter.write(pass.partition, free)) return;
      this.freedRecords += hidden.length;
      // Each step keeps up with `STEP.records` writes of clients. Its own writes do not count against it.
      this.#matchedRecords = Math.min(engine.publishedRecords, this.#matchedRecords + hidden.length + STEP.records);
      if (next === undefined) pass.ranges.shift();
      else pass.ranges[0] = { ...pass.ranges[0], from: next };
    } finally {
      snapshot.close();
    }
  }

  /** Adds hidden records to `into`. Resolves to the key at which the range continues, if it does. */
  async #list(pass: Pass, snapshot: Snapshot, into: HiddenRecord[]): Promise<Uint8Array | undefined> {
    const { backgroundWriter, engine, ports } = this.#deps;
    const needsTombstones = !backgroundWriter.scope.areAllCaughtUp(pass.partition);
    const range = pass.ranges[0] as KeyRange;
    const walk = new RecordWalk(engine, snapshot, range, engine.parts.blocks.uncached);
    let [records, bytes] = [0, 0];
    try {
      for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
        const { keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd } = walk.cursor;
        if (records >= STEP.records || bytes >= STEP.bytes) return copyToSlab(keyBytes, keyStart, keyEnd);
        records += 1;
        bytes += keyEnd - keyStart + recordEnd - recordStart;
        if (!engine.flushMarks.hides(walk.key, recordBytes, recordStart)) continue;
        into.push({
          key: new EngineKey().pointAtEncoded(copyToSlab(keyBytes, keyStart, keyEnd), 0, keyEnd - keyStart),
          sizeBytes: recordEnd - recordStart,
          isValue: !winningSiblingIsTombstone(recordBytes, recordStart),
          tombstone: needsTombstones
            ? engine.flushMarks.tombstoneOf(walk.key, recordBytes, recordStart, recordEnd)
            : undefined,
        });
      }
      return undefined;
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      pass.retryAtMs = ports.clock.monotonicMs() + DAMAGE_RETRY_MS;
      const after = engine.parts.compactor.rangeOfDamage(error)?.to;
      return after !== undefined && compareKeys(after, range.from) > 0 ? after : undefined;
    }
  }

  async #pace(): Promise<void> {
    const { engine, pacer, ports } = this.#deps;
    const { clock } = ports;
    if (clock.monotonicMs() - pacer.committingSinceMs > SLOW_COMMIT_MS) await sleep(clock, SLOW_COMMIT_MS);
    else if (this.#matchedRecords < engine.publishedRecords) await engine.pause();
    else {
      pacer.worked('expiry', this.#sliceBeganMs);
      await pacer.slice('expiry');
    }
    this.#sliceBeganMs = clock.monotonicMs();
  }
}

function nameOf({ db, first }: SlotGroupRange): string {
  return `${db} ${first}`;
}
