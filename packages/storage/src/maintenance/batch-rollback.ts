/**
 * Rolls back the active memtable when a batch of log writes is rejected because the disk is full.
 *
 * The rollback needs the records that the batch overwrote. The memtable normally keeps no copies of them, so that
 * ordinary writes pay nothing for this rare case. They are instead restored by a synchronous scan of the commit log,
 * newest segment first. Only the first rejected batch needs that scan, because the memtable does keep copies once disk
 * space is low.
 */
import { copyBytes, dataViewOf, enlarged } from '@torc/base/bytes';
import { DamageError, DiskError } from '@torc/base/errors';
import { RecordPatchView } from '@torc/base/record/patch';
import type { EntrySink } from '../commit-log/entry.ts';
import { FRAME_TYPE_CLEAN_SHUTDOWN } from '../commit-log/frame.ts';
import type { LogFilePorts } from '../commit-log/log-file.ts';
import type { LogWritePosition } from '../commit-log/log-ports.ts';
import { frameChecksumCoverageStart, LogReader, walkFrames } from '../commit-log/log-reader.ts';
import { logSegmentFileName } from '../commit-log/names.ts';
import { EngineKey } from '../key.ts';
import type { Memtable } from '../memtable/memtable.ts';

/** The active memtable, and the part of the commit log that contains its writes. */
export interface MemtableWithCommitLogRange {
  readonly memtable: Memtable;
  /** Every entry of the memtable was written to this log segment or a later one. */
  readonly firstSegment: number;
  /**
   * Whether the memtable can be restored from the commit log. That is the case if, for every key, the log entries
   * yield the record in the memtable.
   */
  readonly isWhole: boolean;
}

export class RejectedBatchRollback {
  readonly #ports: LogFilePorts;
  readonly #log: { readonly end: LogWritePosition };
  #logged: MemtableWithCommitLogRange;

  constructor(ports: LogFilePorts, log: { readonly end: LogWritePosition }, logged: MemtableWithCommitLogRange) {
    this.#ports = ports;
    this.#log = log;
    this.#logged = logged;
    this.expectRefusal(false);
  }

  /** Switches to a new active memtable. */
  switchMemtable(memtable: Memtable, firstSegment: number): void {
    const { savesReplaced } = this.#logged.memtable;
    this.#logged = { memtable, firstSegment, isWhole: true };
    this.expectRefusal(savesReplaced);
  }

  /**
   * `refusal` says whether the disk is so nearly full that the log may soon reject a batch of writes. If it is true,
   * the memtable keeps a copy of each record that it overwrites, so that a rejected batch can be rolled back.
   */
  expectRefusal(refusal: boolean): void {
    this.#logged.memtable.savesReplaced = refusal || !this.#logged.isWhole;
  }

  /** Rolls back the open batch. Returns an error if the log is unreadable, in which case the engine must stop. */
  rollBack(batch: number): Error | undefined {
    const missing = new Set(this.#logged.memtable.undoBatch(batch));
    if (missing.size === 0 || this.#ports.probe.planted('replaced-records-not-restored')) return undefined;
    this.#ports.probe.reached('replaced-records-read-from-log');
    try {
      this.#restore(missing);
    } catch (error) {
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
      // The log is unreadable, so some memtable records still hold writes of the rejected batch. Tag them with that
      // batch's number, so that reads do not treat them as durable.
      const { memtable } = this.#logged;
      for (const ref of missing) memtable.resize(ref, batch, memtable.recordBytes(ref));
      return error;
    }
    return undefined;
  }

  #restore(missing: Set<number>): void {
    const { memtable, firstSegment } = this.#logged;
    const sink = new ReplacedSink(memtable, missing);
    const newer: { number: number; limit: number }[] = [];
    let { number, endBytes: limit } = this.#log.end;
    for (; ; number -= 1) {
      if (number < firstSegment)
        throw new DamageError(
          logSegmentFileName(number + 1),
          0,
          'the commit log lacks records needed to undo a write batch',
        );
      const previousBytes = this.#read(number, limit, sink);
      if (sink.records.size === missing.size) break;
      newer.unshift({ number, limit });
      limit = previousBytes;
    }
    // The segments were read newest first. Read the newer ones again, so that their entries take effect in order.
    for (const segment of newer) this.#read(segment.number, segment.limit, sink);
    for (const [ref, { bytes, sizeBytes }] of sink.records) {
      if (sizeBytes !== memtable.recordBytes(ref))
        throw new DamageError(logSegmentFileName(number), 0, 'a record in the commit log does not match the memtable');
      copyBytes(bytes, 0, sizeBytes, memtable.bytesOf(ref), memtable.recordAt(ref));
      missing.delete(ref);
    }
  }

  /** Passes a segment's entries to `sink`, and returns the valid length of the previous segment. */
  #read(number: number, limit: number, sink: EntrySink): number {
    const reader = LogReader.open(
      this.#ports.disk,
      logSegmentFileName(number),
      'log',
      frameChecksumCoverageStart(this.#ports.probe),
    );
    const walk = walkFrames(reader, limit, (offset, frame) => {
      if (frame.type !== FRAME_TYPE_CLEAN_SHUTDOWN) reader.deliver(offset, frame, sink);
    });
    if (walk.endBytes !== limit) throw new DamageError(reader.path, walk.endBytes, 'invalid frame');
    return reader.header.previousBytes;
  }
}

/** A record that is being rebuilt from the log. */
class LoggedRecord {
  bytes: Uint8Array = new Uint8Array(0);
  words: DataView = dataViewOf(this.bytes);
  /** The record's size, or -1 if the entries so far do not yield it. */
  sizeBytes = 0;

  replace(from: Uint8Array, start: number, end: number): void {
    this.#reserve(end - start);
    copyBytes(from, start, end, this.bytes, 0);
    this.sizeBytes = end - start;
  }

  apply(patch: RecordPatchView): void {
    if (this.sizeBytes < 0 || !patch.fits(this.words, 0, this.sizeBytes)) {
      this.sizeBytes = -1;
      return;
    }
    this.#reserve(patch.peakBytes);
    patch.applyTo(this.bytes, this.words, 0);
    this.sizeBytes = patch.sizeBytes;
  }

  #reserve(sizeBytes: number): void {
    if (sizeBytes <= this.bytes.length) return;
    this.bytes = enlarged(this.bytes, Math.max(sizeBytes, 2 * this.bytes.length));
    this.words = dataViewOf(this.bytes);
  }
}

/** Rebuilds the records of the `missing` memtable entries, each from its last whole entry and the patches after it. */
class ReplacedSink implements EntrySink {
  /** The records for which a whole entry has been seen, by the address of their memtable entry. */
  readonly records = new Map<number, LoggedRecord>();
  readonly #memtable: Memtable;
  readonly #missing: ReadonlySet<number>;
  readonly #key = new EngineKey();
  readonly #patch = new RecordPatchView();
  /**
   * A filter for the keys being restored, indexed by the low 16 bits of a key's position on the hash ring. It avoids a
   * memtable lookup for nearly all log entries.
   */
  readonly #positions = new Uint8Array(1 << 16);

  constructor(memtable: Memtable, missing: ReadonlySet<number>) {
    this.#memtable = memtable;
    this.#missing = missing;
    for (const ref of missing) this.#positions[positionLow(memtable.bytesOf(ref), memtable.keyAt(ref))] = 1;
  }

  record(_change: number, bytes: Uint8Array, keyStart: number, start: number, end: number): void {
    const ref = this.#find(bytes, keyStart, start);
    if (!this.#missing.has(ref)) return;
    const record = this.records.getOrInsertComputed(ref, () => new LoggedRecord());
    record.replace(bytes, start, end);
  }

  patch(bytes: Uint8Array, keyStart: number, start: number, end: number): void {
    this.records.get(this.#find(bytes, keyStart, start))?.apply(this.#patch.pointAt(bytes, start, end));
  }

  /** A record that was logged as a copy is restored from memory, so only a later entry can be needed here. */
  copy(_change: number, bytes: Uint8Array, keyStart: number, copyStart: number): void {
    const record = this.records.get(this.#find(bytes, keyStart, copyStart));
    if (record !== undefined) record.sizeBytes = -1;
  }

  state(): void {}

  #find(bytes: Uint8Array, keyStart: number, keyEnd: number): number {
    if (this.#positions[positionLow(bytes, keyStart)] === 0) return 0;
    return this.#memtable.find(this.#key.pointAtEncoded(bytes, keyStart, keyEnd));
  }
}

/**
 * Returns the low 16 bits of a key's position on the hash ring. An encoded key stores that position after its two-byte
 * database number.
 */
function positionLow(bytes: Uint8Array, keyAt: number): number {
  return ((bytes[keyAt + 4] as number) << 8) | (bytes[keyAt + 5] as number);
}
