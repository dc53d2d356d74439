/** Opens a data directory: reads the live tables from the manifest, and replays the unflushed log into a memtable. */
import { copyBytes } from '@torc/base/bytes';
import { DamageError, DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { RecordPatchView } from '@torc/base/record/patch';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { firstRetainedSegment } from './maintenance/log-retention.ts';
import type { MemtableWithCommitLogRange } from './maintenance/batch-rollback.ts';
import { recordOfCopy } from './copy-entry.ts';
import type { EntrySink } from './commit-log/entry.ts';
import type { LogFilePorts, LogFile } from './commit-log/log-file.ts';
import {
  CHECKPOINT_MANIFEST,
  checkpointName,
  checkpointNumbers,
  isTemporaryName,
  logSegmentFileName,
  logSegmentNumbers,
} from './commit-log/names.ts';
import { type TruncationPoint, LogRecovery, RecordPatchMismatchError } from './commit-log/recovery.ts';
import { StartupDamagePolicy, type SkippedDamagedRegion } from './commit-log/salvage.ts';
import { EngineKey, KEY_PREFIX_BYTES } from './key.ts';
import { readCheckpoint } from './legacy/checkpoint-reader.ts';
import { recordLossAtStart } from './loss-numbers.ts';
import { type RecoveredManifest, recoverManifest } from './manifest/manifest-recovery.ts';
import { Manifest } from './manifest/manifest.ts';
import { describeMissingManifest } from './manifest/missing-manifest.ts';
import type { MemtableSet } from './memtable/memtable-set.ts';
import type { Memtable } from './memtable/memtable.ts';
import type { EngineOptions } from './options.ts';
import { DiskReserve } from './disk-reserve.ts';
import { summaryName, summaryNumbers, tableName, tableNumbers } from './sstable/names.ts';
import { LiveKeyCounts } from './live-key-counts.ts';
import { openTables } from './version/open-tables.ts';
import type { VersionSet } from './version/version-set.ts';

export interface RecoveryReport {
  /** Whether the directory was empty. */
  readonly fresh: boolean;
  /** `checkpoint` means that the directory is a copy of one, which no engine has opened before. */
  readonly lastStop: 'clean' | 'crash' | 'checkpoint';
  readonly tables: number;
  readonly segments: number;
  readonly batches: number;
  /** Size of the replayed batches. */
  readonly logBytes: number;
  /** The newest batch that was durable. */
  readonly lastBatch: number;
  /** Number of keys replayed from the log. */
  readonly keys: number;
  /** Number of unreadable bytes discarded from the end of the log, and where they began. */
  readonly cutBytes: number;
  readonly cutAt: TruncationPoint | undefined;
  /** Number of unreadable bytes discarded from the end of the manifest. */
  readonly manifestCutBytes: number;
  /** The damaged regions that a salvage skipped. Empty without a salvage. */
  readonly gaps: readonly SkippedDamagedRegion[];
}

export interface RecoveredEngine {
  readonly manifest: Manifest;
  readonly memtables: MemtableSet;
  readonly state: Map<number, number>;
  readonly counts: LiveKeyCounts;
  /** The active memtable, together with the part of the commit log that holds its writes. */
  readonly logged: MemtableWithCommitLogRange;
  readonly file: LogFile;
  readonly nextBatch: number;
  readonly report: RecoveryReport;
}

export function recoverEngine(
  ports: LogFilePorts,
  options: EngineOptions,
  versionSet: VersionSet,
  makeMemtables: (hashKey0: number, hashKey1: number) => MemtableSet,
): RecoveredEngine {
  const { disk } = ports;
  const policy = new StartupDamagePolicy(options.salvage);
  // Sync the data directory before relying on its listing. The previous process may have created or renamed files
  // without syncing the directory.
  disk.syncDirectory('');
  const names = disk.list('');
  for (const name of names) if (isTemporaryName(name)) disk.remove(name);
  requireManifest(disk, names, policy);
  const found = recoverManifest(ports, policy);
  const contents = openTables(disk, found.contents, versionSet, policy);
  const recovered = { ...found, contents, salvaged: found.salvaged || contents !== found.contents };
  const memtables = makeMemtables(contents.hashKey0, contents.hashKey1);
  // If no memtable has ever been flushed, this directory may still be in the legacy storage format. In that case, its
  // checkpoint file must be loaded before the log is replayed. The keys must also be counted after the replay, because
  // legacy log entries do not say whether they add or remove a key.
  const isUnflushed = contents.logFloor === 0;
  const counts = new LiveKeyCounts();
  const sink = new MemtableSink(memtables.active.memtable, isUnflushed ? undefined : counts, policy);
  for (const [name, value] of contents.state) sink.state(name, value);
  const floor = isUnflushed ? readLegacyCheckpoint(ports, policy, sink) : contents.logFloor;
  const durableLogFloor = firstRetainedSegment(contents.state, recovered.durableLogFloor);
  const log = retryWithReserve(ports, durableLogFloor, () => {
    counts.reset(contents.counts);
    return new LogRecovery(ports, policy, sink).run(floor, contents.cleanEnd, found.version);
  });
  const lastStop = lastStopOf(recovered);
  const [state, { version }] = [new Map(contents.state), log.file];
  recordLossAtStart(state, sink.states, { ...options, lastStop, formatVersion: version });
  // Write the new manifest only after the rest of recovery has succeeded. Once the new manifest exists, startup no
  // longer reads the old one. If recovery then failed, the next startup would not report any damage in the old
  // manifest.
  const manifest = retryWithReserve(ports, durableLogFloor, () =>
    Manifest.begin(ports, { ...recovered, contents: { ...contents, state }, version }),
  );
  if (isUnflushed) countAll(sink.memtable, counts);
  removeStale(ports, contents.tables, floor, firstRetainedSegment(contents.state, floor));
  const report: RecoveryReport = {
    lastStop,
    fresh: recovered.numbers.length === 0 && floor === 0 && log.batches === 0,
    tables: contents.tables.size,
    segments: log.segments,
    batches: log.batches,
    logBytes: log.batchBytes,
    lastBatch: log.nextBatch - 1,
    keys: sink.memtable.count,
    cutBytes: log.cutBytes,
    cutAt: log.cutAt,
    manifestCutBytes: found.cutBytes,
    gaps: policy.gaps,
  };
  const isWhole = policy.gaps.length === 0 && (!isUnflushed || floor === 0);
  const logged = { memtable: sink.memtable, firstSegment: Math.max(floor, 1), isWhole };
  return { manifest, memtables, state: sink.states, counts, logged, file: log.file, nextBatch: log.nextBatch, report };
}

function lastStopOf({ contents, numbers }: RecoveredManifest): RecoveryReport['lastStop'] {
  if (contents.cleanEnd === undefined) return 'crash';
  return numbers.at(-1) === CHECKPOINT_MANIFEST ? 'checkpoint' : 'clean';
}

/**
 * Reports damage if the directory has lost its manifest. Without this check, the directory could be mistaken for one in
 * the legacy format, which has a log but no manifest.
 */
function requireManifest(disk: Disk, names: readonly string[], policy: StartupDamagePolicy): void {
  const detail = describeMissingManifest(disk, names);
  if (detail === undefined) return;
  const path = 'manifest';
  policy.handle(new DamageError(path, 0, detail), { path, fromBytes: 0, toBytes: 0, firstBatch: 0, detail });
}

/** Loads the newest legacy checkpoint file, if there is one. Returns the first log segment to replay after it. */
function readLegacyCheckpoint(ports: LogFilePorts, policy: StartupDamagePolicy, sink: EntrySink): number {
  const newest = checkpointNumbers(ports.disk.list('')).at(-1);
  if (newest === undefined) return 0;
  readCheckpoint(ports.disk, newest, policy, sink);
  return newest;
}

/**
 * Runs `work`. If it fails because the disk is full, frees space and runs it again, so that a node with a full disk can
 * still start. Space is freed by deleting obsolete log segments and the reserve file, which exists only to hold disk
 * space.
 */
function retryWithReserve<T>(ports: LogFilePorts, durableLogFloor: number, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'full') throw error;
    new DiskReserve(ports.disk).release();
    // Also delete the obsolete segments that were kept for recycling.
    for (const number of logSegmentNumbers(ports.disk.list('')))
      if (number < durableLogFloor) ports.disk.remove(logSegmentFileName(number));
    ports.probe.reached('reserve-spent-to-start');
    // Retry now that space has been freed. The retry may replay log entries that the first attempt already applied,
    // which is harmless because replay is idempotent.
    return work();
  }
}

/** Deletes files that the manifest does not list. A crash can leave both unfinished and obsolete ones. */
function removeStale(
  ports: LogFilePorts,
  tables: ReadonlyMap<number, unknown>,
  floor: number,
  firstKept: number,
): void {
  const { disk } = ports;
  const names = disk.list('');
  for (const number of logSegmentNumbers(names)) if (number < firstKept) disk.remove(logSegmentFileName(number));
  for (const number of checkpointNumbers(names)) if (number < floor) disk.remove(checkpointName(number));
  for (const number of tableNumbers(names)) if (!tables.has(number)) disk.remove(tableName(number));
  for (const number of summaryNumbers(names)) if (!tables.has(number)) disk.remove(summaryName(number));
  // Make the deletions durable. Otherwise repeated crashes could restore the files, and they would accumulate.
  disk.syncDirectory('');
}

function countAll(memtable: Memtable, counts: LiveKeyCounts): void {
  const key = new EngineKey();
  for (const table of memtable.tables) {
    for (const ref of table.refs()) {
      if (winningSiblingIsTombstone(memtable.bytesOf(ref), memtable.recordAt(ref))) continue;
      counts.add(memtable.keyOf(ref, key).bucket, 1);
    }
  }
}

class MemtableSink implements EntrySink {
  readonly memtable: Memtable;
  readonly states = new Map<number, number>();
  readonly #counts: LiveKeyCounts | undefined;
  readonly #policy: StartupDamagePolicy;
  readonly #key = new EngineKey();
  readonly #patch = new RecordPatchView();
  /**
   * The number of the log batch being replayed. Each replayed memtable entry is tagged with the number of the batch
   * that originally wrote it. Snapshots compare these numbers (their low 32 bits) to decide which entries they can see.
   */
  #batch = 0;

  constructor(memtable: Memtable, counts: LiveKeyCounts | undefined, policy: StartupDamagePolicy) {
    this.#policy = policy;
    this.memtable = memtable;
    memtable.savesReplaced = false;
    this.#counts = counts;
  }

  record(change: number, bytes: Uint8Array, keyStart: number, recordStart: number, recordEnd: number): void {
    if (recordStart - keyStart < KEY_PREFIX_BYTES) throw new DamageError('entry', keyStart, 'a key is too short');
    this.#put(change, this.#key.pointAtEncoded(bytes, keyStart, recordStart), bytes, recordStart, recordEnd);
  }

  /** A salvage skips a copy whose source was lost, and reports its batch. */
  copy(change: number, bytes: Uint8Array, keyStart: number, copyStart: number, copyEnd: number): void {
    if (copyStart - keyStart < KEY_PREFIX_BYTES) throw new RecordPatchMismatchError();
    const record = recordOfCopy(this.memtable, bytes, copyStart, copyEnd);
    if (record === undefined) return this.#onMissingBase(this.#policy.gaps.at(-1)?.firstBatch === this.#batch);
    const key = this.#key.pointAtEncoded(bytes, keyStart, copyStart);
    this.memtable.copies.add(this.#put(change, key, record, 0, record.length));
  }

  /** A salvage skips a patch whose base was lost, so the key keeps its last complete version. */
  patch(bytes: Uint8Array, keyStart: number, patchStart: number, patchEnd: number): void {
    if (patchStart - keyStart < KEY_PREFIX_BYTES) throw new RecordPatchMismatchError();
    const { memtable } = this;
    const key = this.#key.pointAtEncoded(bytes, keyStart, patchStart);
    const patch = this.#patch.pointAt(bytes, patchStart, patchEnd);
    const found = memtable.find(key);
    const at = found === 0 ? 0 : memtable.recordAt(found);
    if (found !== 0 && patch.fits(memtable.wordsOf(found), at, at + memtable.recordBytes(found))) {
      memtable.patch(found, patch, this.#batch);
      memtable.discardUndo();
    } else this.#onMissingBase(this.#policy.gaps.length > 0);
  }

  batch(batch: number): void {
    this.#batch = batch;
  }

  state(name: number, value: number): void {
    this.states.set(name, value);
  }

  #put(change: number, key: EngineKey, bytes: Uint8Array, start: number, end: number): number {
    this.#counts?.count(key.bucket, change, 0);
    const { memtable } = this;
    const found = memtable.find(key);
    const ref = memtable.stage(key, found, end - start, this.#batch, true);
    copyBytes(bytes, start, end, memtable.bytesOf(ref), memtable.recordAt(ref));
    memtable.publish(ref, key, found, this.#batch);
    memtable.discardUndo();
    return ref;
  }

  #onMissingBase(isReported: boolean): void {
    if (!this.#policy.salvage) throw new RecordPatchMismatchError();
    if (isReported) return;
    const gap = { firstBatch: this.#batch, lastBatch: this.#batch };
    this.#policy.handle(new DamageError('log', 0, new RecordPatchMismatchError().message), gap);
  }
}

/** Returns the names of the log segments and legacy checkpoint files numbered below `belowSegment`. */
export function logFileNamesBeforeSegment(disk: Disk, belowSegment: number): string[] {
  const names = disk.list('');
  const below = (number: number): boolean => number < belowSegment;
  return [
    ...logSegmentNumbers(names).filter(below).map(logSegmentFileName),
    ...checkpointNumbers(names).filter(below).map(checkpointName),
  ];
}

/**
 * Preserves the damaged log files by hard-linking them as `salvaged-*`. Call it before flushing the data recovered from
 * them, because a startup after that flush deletes the originals as obsolete.
 */
export function preserveDamagedLogs(disk: Disk, belowSegment: number): void {
  const names = disk.list('');
  for (const name of logFileNamesBeforeSegment(disk, belowSegment)) {
    if (!names.includes(`salvaged-${name}`)) disk.link(name, `salvaged-${name}`);
  }
  disk.syncDirectory('');
}
