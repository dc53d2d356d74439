/**
 * Collects the names of the keys that a standalone node or a leader changes, and appends them to the feed's logs
 * (`docs/internals/change-feed.md`).
 *
 * 1. Names are logged before their log batch is written, and on a ring in the append of their changes. They therefore
 *    commit together with their changes, or not at all.
 * 2. Logging never refuses, restarts or syncs, because the changes have already been made.
 * 3. A leader defers a command's names if they are few, so that an append has one entry for each log. Deferred names
 *    precede the entry of a running command, so they are logged before that command changes a head.
 */
import { assert } from '@torc/base/assert';
import { ByteWriter } from '@torc/base/byte-writer';
import { copyBytes } from '@torc/base/bytes';
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import { SLOT_GROUP_BITS, slotGroupOf } from '@torc/base/position';
import { decodeRecord } from '@torc/base/record/codec';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { actorIdForHintedHandoffWrites } from '@torc/base/record/dot';
import type { TrailingEntry, TrailingEntrySource, TrailingScope } from '@torc/cluster/replication/changes';
import { FORMAT_VERSION_WITH_FEEDS } from '@torc/storage/commit-log/frame';
import { POSITIONS_PER_SLOT_GROUP } from '@torc/storage/flush-marks/mark';
import { type EngineKey, FIRST_COLLECTION_PAGE_BUCKET } from '@torc/storage/key';
import { isFlushCutoffKey } from '../store/flush-cutoffs.ts';
import type { KeyWriteCause } from '../store/key-write-signal.ts';
import type { FeedDeps } from './feed-deps.ts';
import type { FeedLogs } from './feed-logs.ts';
import { decodeChanges, EMPTY_LOG, type FeedEvent, type LogHead, type LogId, writeChange } from './feed-records.ts';

/** An entry ends with the name that takes it beyond this size. */
const ENTRY_BYTES = 64 * 1024;

/** The deferred entries must fit into the room that the largest command leaves in an append. */
const MAX_DEFERRED = { bytes: 32 * 1024, logs: 256 };

const NO_ENTRIES: readonly TrailingEntry[] = [];
const NO_KEY = new Uint8Array(0);

/** The changes of one database that are not in its log yet. They all lie in one partition. */
class UnloggedChanges implements LogId {
  readonly db: number;
  group = 0;
  /** The log batch that has the changed records. */
  batch = 0;
  refusedBatches = 0;
  readonly current = new ByteWriter();
  /** The changes of the entries before the current one. */
  earlier: Uint8Array[] = [];

  constructor(db: number) {
    this.db = db;
  }

  get isEmpty(): boolean {
    return this.current.end === 0;
  }

  add(event: FeedEvent, key: Uint8Array, start: number, end: number): void {
    const { current } = this;
    if (current.end >= ENTRY_BYTES) {
      this.earlier.push(current.bytes.slice(0, current.end));
      current.end = 0;
    }
    writeChange(current, event, key, start, end);
  }

  clear(): void {
    if (this.earlier.length > 0) this.earlier = [];
    this.current.end = 0;
  }
}

export class FeedWriter implements TrailingEntrySource {
  /** Whether any names have ever been deferred. */
  hasDeferred = false;
  /** The number of entries that this node has appended since it started. */
  appendedEntries = 0;
  readonly #deps: FeedDeps;
  readonly #logs: FeedLogs;
  readonly #byDatabase: (UnloggedChanges | undefined)[] = [];
  #unlogged: UnloggedChanges[] = [];
  /** Whether `#unlogged` belongs to a command that has ended, and whose entry may not be in an append yet. */
  #hasEnded = false;
  /** The names of earlier commands, by database and slot group. */
  readonly #deferred = new Map<number, UnloggedChanges>();
  #deferredBytes = 0;
  /** The deferred entries that have been logged, and that the leader has not taken yet. */
  #written: (TrailingEntry & { readonly refusedBatches: number })[] = [];
  readonly #omitsHints: boolean;

  constructor(deps: FeedDeps, logs: FeedLogs) {
    const { engine, ports } = deps;
    this.#deps = deps;
    this.#logs = logs;
    this.#omitsHints = ports.probe.planted('feed-omits-hints');
    engine.format.whenAtLeast(FORMAT_VERSION_WITH_FEEDS, () => this.#listen());
  }

  /** Logs that any key of the database's part of a partition may have changed. */
  noteAll(db: number, position: number): void {
    if (this.#logs.exist(db)) this.#changesOf(db, position).add('all', NO_KEY, 0, 0);
  }

  takeEntries(scope: TrailingScope): readonly TrailingEntry[] {
    if (scope === 'all') this.#deferEnded();
    if (scope !== 'written') this.#logDeferred();
    if (this.#written.length === 0) return NO_ENTRIES;
    const { refusedBatches } = this.#deps.engine;
    return this.#written.splice(0).filter((entry) => entry.refusedBatches === refusedBatches);
  }

  #listen(): void {
    const { ports, recordStore } = this.#deps;
    const { keyWrites, running } = recordStore;
    const isLate = ports.probe.planted('feed-names-in-later-entry');
    const isLateAtCuts = ports.probe.planted('feed-batch-cut-before-names');
    keyWrites.set('feed', (key, cause) => this.#note(key, cause));
    running.beforeCommit = (isBatch) => {
      this.#deferEnded();
      if (isBatch) this.#logDeferred();
      if (this.#unlogged.length === 0) return;
      if (isBatch ? isLateAtCuts : isLate) this.#logLater();
      else if (!isBatch && this.#mayDefer()) this.#hasEnded = this.hasDeferred = true;
      else this.#logAll();
    };
  }

  #mayDefer(): boolean {
    const { backgroundWriter, recordStore } = this.#deps;
    const { isHalted, roomBytes } = recordStore.running;
    if (!backgroundWriter.scope.isReplicated || isHalted || this.#deferred.size >= MAX_DEFERRED.logs) return false;
    let sizeBytes = 0;
    for (const { current, earlier } of this.#unlogged) sizeBytes += current.end + earlier.length * ENTRY_BYTES;
    return sizeBytes <= Math.min(roomBytes, MAX_DEFERRED.bytes - this.#deferredBytes);
  }

  #deferEnded(): void {
    if (!this.#hasEnded) return;
    this.#hasEnded = false;
    for (let changes; (changes = this.#unlogged.pop()) !== undefined; changes.clear()) {
      const { db, group, batch, refusedBatches, current } = changes;
      const id = (db << SLOT_GROUP_BITS) + group;
      let deferred = this.#deferred.get(id);
      // A rollback has discarded the changes of the earlier names.
      if (deferred?.refusedBatches !== refusedBatches) {
        deferred = Object.assign(new UnloggedChanges(db), { group, batch, refusedBatches });
        this.#deferred.set(id, deferred);
      }
      const at = deferred.current.grow(current.end);
      copyBytes(current.bytes, 0, current.end, deferred.current.bytes, at);
      this.#deferredBytes += current.end;
    }
  }

  #logDeferred(): void {
    if (this.#deferred.size === 0) return;
    const { backgroundWriter, engine, recordStore } = this.#deps;
    const all = [...this.#deferred.values()];
    this.#deferred.clear();
    this.#deferredBytes = 0;
    for (const deferred of all) {
      const { db, group, refusedBatches } = deferred;
      if (refusedBatches !== engine.refusedBatches) continue;
      const changes = recordStore.running.apart(() => this.#logUnlessStopped(deferred, Infinity));
      const partition = backgroundWriter.scope.partitions.at(db, group * POSITIONS_PER_SLOT_GROUP) as number;
      if (changes !== undefined) this.#written.push({ partition, changes, refusedBatches });
    }
  }

  #note(key: EngineKey, cause: KeyWriteCause): void {
    if (key.bucket >= FIRST_COLLECTION_PAGE_BUCKET || !this.#logs.exist(key.bucket)) return;
    if (cause === 'absence' && isFlushCutoffKey(key.bytes, key.start, key.end)) return;
    const { memtable } = this.#deps.engine;
    const ref = memtable.find(key);
    assert(ref !== 0, 'a name is noted after its record has been written');
    const [record, at] = [memtable.bytesOf(ref), memtable.recordAt(ref)];
    if (this.#omitsHints && isHint(record, at, at + memtable.recordBytes(ref))) return;
    const event = cause === 'expiry' ? cause : winningSiblingIsTombstone(record, at) ? 'delete' : 'write';
    this.#changesOf(key.bucket, key.position).add(event, key.bytes, key.start, key.end);
  }

  /** A leader appends to the log of its partition's first slot group. */
  #changesOf(db: number, position: number): UnloggedChanges {
    this.#deferEnded();
    const changes = (this.#byDatabase[db] ??= new UnloggedChanges(db));
    const shift = Math.max(0, SLOT_GROUP_BITS - this.#deps.backgroundWriter.scope.partitions.bitsOfDatabase(db));
    const group = (slotGroupOf(position) >>> shift) << shift;
    assert(changes.isEmpty || changes.group === group, 'the unlogged changes of a database lie in one partition');
    if (!changes.isEmpty) return changes;
    changes.group = group;
    changes.batch = this.#deps.engine.openBatch;
    changes.refusedBatches = this.#deps.engine.refusedBatches;
    this.#unlogged.push(changes);
    return changes;
  }

  #logAll(): void {
    const { running } = this.#deps.recordStore;
    this.#logDeferred();
    for (let changes; (changes = this.#unlogged.pop()) !== undefined; changes.clear()) {
      // A halted command's changes have been rolled back.
      if (!(running.isActive && running.isHalted)) running.wrote(this.#logUnlessStopped(changes, running.roomBytes));
    }
  }

  #logUnlessStopped(changes: UnloggedChanges, roomBytes: number): number {
    const { engine } = this.#deps;
    // A rollback discards the open batch.
    const isRolledBack = engine.refusedBatches !== changes.refusedBatches;
    try {
      const sizeBytes = this.#log(changes, roomBytes);
      assert(engine.openBatch === changes.batch || isRolledBack, 'names commit with their changes');
      return sizeBytes;
    } catch (error) {
      // The commit log has stopped, so the changes are lost too.
      if (!(error instanceof Refusal)) throw error;
      return 0;
    }
  }

  /** Returns the size of the new entries. Names that exceed `roomBytes` are replaced with `all`. */
  #log(changes: UnloggedChanges, roomBytes: number): number {
    const { clock, random } = this.#deps;
    const head = this.#headOf(changes);
    if (head === undefined || head.keepSeconds === 0) return 0;
    const { current, earlier } = changes;
    if (earlier.reduce((sum, { length }) => sum + length, current.end) > roomBytes) {
      changes.clear();
      changes.add('all', NO_KEY, 0, 0);
    }
    const timeMs = Math.floor(clock.wallMs());
    let { last, lastCheck, sizeBytes } = head;
    for (let at = 0; at <= changes.earlier.length; at += 1) {
      [last, lastCheck] = [last + 1, random.uint32()];
      const entry = { check: lastCheck, timeMs, changes: changes.earlier[at] ?? current.written };
      sizeBytes += this.#logs.putEntry(changes, last, entry);
      if (this.#deps.waiters.anyForFeeds) this.#tellWaiters(changes.db, entry.changes);
    }
    this.appendedEntries += last - head.last;
    const { id, keepSeconds, trimmed, trimmedCheck } = head;
    const oldestMs = trimmed === head.last ? timeMs : head.oldestMs;
    this.#logs.putHead(changes, { id, keepSeconds, trimmed, trimmedCheck, last, lastCheck, sizeBytes, oldestMs });
    return sizeBytes - head.sizeBytes;
  }

  /** A woken reader's read waits for the commit. */
  #tellWaiters(db: number, encoded: Uint8Array): void {
    const changes = decodeChanges(encoded);
    const isAll = changes.some(({ event }) => event === 'all');
    const keys = changes.map(({ key }) => key);
    this.#deps.waiters.noteFeed(db, isAll ? undefined : { sizeBytes: encoded.length, keys });
  }

  /** It may block on the disk. An unreadable head is replaced by a stopped one, so that readers get an error. */
  headToChange(log: LogId): LogHead | undefined {
    this.logDeferredNames();
    return this.#headOf(log);
  }

  /** Call before reading a head to change it. Replicas could otherwise get two heads in the wrong order. */
  logDeferredNames(): void {
    this.#deferEnded();
    this.#logDeferred();
  }

  #headOf(log: LogId): LogHead | undefined {
    try {
      return this.#logs.head(log);
    } catch (error) {
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
    }
    this.#deps.ports.probe.reached('feed: a damaged head stops its log');
    // Stamps rise faster than entries are appended, so this exceeds every number that the log has used.
    const stopped = { ...EMPTY_LOG, id: 0, keepSeconds: 0, last: this.#deps.stamps.last };
    this.#logs.putHead(log, stopped);
    return stopped;
  }

  /** A planted bug. */
  #logLater(): void {
    const { backgroundWriter, ports } = this.#deps;
    for (const changes of this.#unlogged.splice(0)) {
      this.#byDatabase[changes.db] = undefined;
      const partition = backgroundWriter.scope.partitions.at(changes.db, changes.group * POSITIONS_PER_SLOT_GROUP);
      ports.clock.setTimer(50, () => backgroundWriter.write(partition ?? 0, () => this.#log(changes, Infinity)));
    }
  }
}

function isHint(record: Uint8Array, start: number, end: number): boolean {
  return (decodeRecord(record, start, end).siblings[0]?.dot.actor ?? 0) >= actorIdForHintedHandoffWrites(0);
}
