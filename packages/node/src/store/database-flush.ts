/**
 * Deletes all keys of some databases, on a standalone node or at the leader of an unsharded database
 * (`docs/internals/flushes.md`). A small database gets a tombstone for each key, in one log entry. A larger one gets
 * flush marks, or, on a ring with too many partitions for those, tombstones in many entries.
 *
 * Commands for these databases wait behind a barrier (`key-lock.ts`) meanwhile, so they see all keys or none. The
 * barrier also stops commands across slots, and the flush begins when their intents have been resolved.
 */
import { siblingCount, winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { slotGroupsOfPart } from '@torc/storage/flush-marks/mark';
import { EngineKey, keyRangeOfBucket } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import type { NodeParts } from '../node-parts.ts';
import { sleep } from '../time/sleep.ts';
import type { KeyLock } from './key-lock.ts';
import { RecordWalk } from './record-walk.ts';
import { KeyConflict } from './slot-locks.ts';
import { ValueVersionToWrite, KeyReadResultView } from './views.ts';

/** With `NodeLimits.flushKeys`, these make a database large. `keyBytes` also limits a batch of tombstones. */
export const SMALL_FLUSH: Readonly<Record<'keyBytes' | 'records' | 'recordBytes', number>> = {
  keyBytes: 1024 * 1024,
  records: 65_536,
  recordBytes: 16 * 1024 * 1024,
};

/** Records between yields to the event loop. Loading a batch does not yield if its keys are in memory. */
const PAUSE_EVERY = 1024;

/** A leader is at most this many batches ahead of its commits, so that its followers can keep up. */
const MAX_UNCOMMITTED_BATCHES = 4;
const COMMIT_POLL_MS = 1;

type Deps = Pick<
  NodeParts,
  'clock' | 'engine' | 'expirer' | 'flushMarkWriter' | 'keyLocks' | 'limits' | 'ports' | 'recordStore'
>;

export interface DatabaseFlushHost {
  /** The partition that this node leads. Undefined on a standalone node. */
  readonly partition: number | undefined;
  /**
   * Runs `work` and replicates its writes. Returns false if this node may no longer write to the database. `isLast`
   * says that these writes complete the flush.
   */
  write(db: number, work: () => void, isLast: boolean): boolean;
  /** The number of the last committed batch of the commit log. */
  agreedBatch(): number;
}

export class DatabaseFlush {
  readonly #deps: Deps;
  readonly #host: DatabaseFlushHost;
  readonly #databases: readonly number[];
  /** It is closed if the node stops or loses the leadership, which ends the flush. */
  readonly #barrier: KeyLock;
  /** The log batch of each recent batch of deletes, oldest first. */
  readonly #uncommitted: number[] = [];

  /** Commands wait until `run` has ended. */
  constructor(deps: Deps, host: DatabaseFlushHost, databases: readonly number[]) {
    this.#deps = deps;
    this.#host = host;
    // An empty database is skipped, so its commands need not wait. The count omits siblings behind a tombstone.
    this.#databases = databases.filter(
      (db) => deps.engine.valueCount(db) > 0 || deps.recordStore.keepsSiblings(db) || this.#isLocked(db),
    );
    this.#barrier = deps.keyLocks.openBarrier(host.partition, this.#databases);
  }

  /**
   * Resolves to false if the flush was interrupted. Otherwise the deletes are durable once the current log batch is
   * committed. Throws a `Refusal` if a write is rejected, and a `KeyConflict` if an intent is in doubt.
   */
  async run(): Promise<boolean> {
    try {
      // Let the command that asked for the flush return first, because the batches are not part of its log entry.
      await Promise.resolve();
      for (const db of this.#databases) if (!(await this.#flush(db))) return false;
      return this.#barrier.end === undefined;
    } finally {
      this.#barrier.close('released');
    }
  }

  #isLocked(db: number): boolean {
    const { ports, recordStore } = this.#deps;
    const { slotLocks } = recordStore;
    return (
      slotLocks.any &&
      !ports.probe.planted('flush-ignores-intents') &&
      slotLocks.isSlotLocked({ bucket: db, position: 0 })
    );
  }

  async #drain(db: number): Promise<void> {
    const { slotLocks } = this.#deps.recordStore;
    const place = { bucket: db, position: 0 };
    slotLocks.endLocks(place);
    const drained = slotLocks.drain(place);
    if ((await drained) === 'in-doubt') throw new KeyConflict(() => drained);
  }

  async #flush(db: number): Promise<boolean> {
    const { engine, flushMarkWriter, limits } = this.#deps;
    const isLast = db === this.#databases.at(-1);
    if (this.#isLocked(db)) await this.#drain(db);
    const end = engine.valueCount(db) > limits.flushKeys ? 'large' : await this.#deleteKeys(db, isLast, true);
    if (end !== 'large') return end;
    // Flushes that have waited for one another would otherwise all write their marks in the same turn.
    await engine.pause();
    if (!flushMarkWriter.isAllowed) return (await this.#deleteKeys(db, isLast, false)) === true;
    const work = (): void => flushMarkWriter.write(slotGroupsOfPart(db, 0, 0), this.#host.partition);
    return this.#barrier.end === undefined && this.#host.write(db, work, isLast);
  }

  /** Writes a tombstone for each key. With `onlyIfSmall`, it writes one batch or nothing. */
  async #deleteKeys(db: number, isLast: boolean, onlyIfSmall: boolean): Promise<boolean | 'large'> {
    const { engine, limits } = this.#deps;
    const snapshot = engine.snapshots.takeForListing();
    try {
      const walk = RecordWalk.overKeys(engine, snapshot, keyRangeOfBucket(db), engine.parts.blocks);
      let batch: EngineKey[] = [];
      let [records, keyBytes, readBytes] = [0, 0, 0];
      for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
        if (onlyIfSmall && (records >= SMALL_FLUSH.records || readBytes > SMALL_FLUSH.recordBytes)) return 'large';
        records += 1;
        readBytes += walk.cursor.recordEnd - walk.recordStart;
        if (records % PAUSE_EVERY === 0) await engine.pause();
        if (this.#barrier.end !== undefined) return false;
        const { recordBytes, recordStart } = walk;
        if (winningSiblingIsTombstone(recordBytes, recordStart) && siblingCount(recordBytes, recordStart) === 1)
          continue;
        const { bytes, start, end } = walk.key;
        const key = new EngineKey().pointAt(db, bytes.slice(start, end), 0, end - start);
        // A full batch is deleted only when another key follows, so that the last batch is not empty.
        if (batch.length >= limits.flushKeys || keyBytes >= SMALL_FLUSH.keyBytes) {
          if (onlyIfSmall) return 'large';
          if (!(await this.#delete(db, batch, false))) return false;
          [batch, keyBytes] = [[], 0];
        }
        batch.push(key);
        keyBytes += end - start;
      }
      return batch.length === 0 || (await this.#delete(db, batch, isLast));
    } finally {
      snapshot.close();
    }
  }

  async #delete(db: number, keys: readonly EngineKey[], isLast: boolean): Promise<boolean> {
    const { engine } = this.#deps;
    await this.#waitForCommits();
    await engine.load(keys, new RecordView());
    if (this.#barrier.end !== undefined) return false;
    const work = (): void => deleteKeys(this.#deps, keys, isLast && this.#host.partition !== undefined);
    if (!engine.withLoaded(() => this.#host.write(db, work, isLast))) return false;
    if (this.#host.partition !== undefined && engine.openBytes > 0) this.#uncommitted.push(engine.openBatch);
    return true;
  }

  async #waitForCommits(): Promise<void> {
    if (this.#uncommitted.length < MAX_UNCOMMITTED_BATCHES) return;
    const oldest = this.#uncommitted.shift() as number;
    while (this.#host.agreedBatch() < oldest && this.#barrier.end === undefined) {
      await sleep(this.#deps.ports.clock, COMMIT_POLL_MS);
    }
  }
}

/** With `mustWrite`, there is a log entry to carry the request id even if all the keys are already gone. */
function deleteKeys({ clock, expirer, recordStore }: Deps, keys: readonly EngineKey[], mustWrite: boolean): void {
  const view = new KeyReadResultView();
  const next = new ValueVersionToWrite();
  recordStore.prepare();
  for (const key of keys) {
    if (recordStore.read(key, view) || (mustWrite && key === keys[0])) recordStore.write(key, next.deletion());
    // Delete an expired value too, because it counts in DBSIZE until it is deleted.
    else expirer.expire(key, clock.wallMs());
  }
}
