/**
 * Rolls back the active memtable when a batch of log writes is rejected because the disk is full.
 *
 * The rollback needs the records that the batch overwrote. The memtable normally keeps no copies of them, so that
 * ordinary writes pay nothing for this rare case. They are instead restored by a synchronous scan of the commit log,
 * newest segment first. Only the first rejected batch needs that scan, because the memtable does keep copies once disk
 * space is low.
 */
import { copyBytes } from '@torc/base/bytes';
import { DamageError, DiskError } from '@torc/base/errors';
import type { EntrySink } from '../commit-log/entry.ts';
import { FRAME_CLOSED } from '../commit-log/frame.ts';
import type { FilePorts } from '../commit-log/log-file.ts';
import type { LogEnd } from '../commit-log/log-ports.ts';
import { coverOf, LogReader, walkFrames } from '../commit-log/log-reader.ts';
import { logName } from '../commit-log/names.ts';
import { EngineKey } from '../key.ts';
import type { Memtable } from '../memtable/memtable.ts';

/** The active memtable, and the part of the commit log that contains its writes. */
export interface LoggedMemtable {
  readonly memtable: Memtable;
  /** Every entry of the memtable was written to this log segment or a later one. */
  readonly firstSegment: number;
  /**
   * Whether the memtable can be restored from the commit log. That is the case if, for every key, the last log entry
   * matches the record in the memtable.
   */
  readonly isWhole: boolean;
}

export class ReplacedInLog {
  readonly #ports: FilePorts;
  readonly #log: { readonly end: LogEnd };
  #logged: LoggedMemtable;

  constructor(ports: FilePorts, log: { readonly end: LogEnd }, logged: LoggedMemtable) {
    this.#ports = ports;
    this.#log = log;
    this.#logged = logged;
    this.expect(false);
  }

  /** Switches to a new active memtable. */
  follow(memtable: Memtable, firstSegment: number): void {
    const { savesReplaced } = this.#logged.memtable;
    this.#logged = { memtable, firstSegment, isWhole: true };
    this.expect(savesReplaced);
  }

  /**
   * `refusal` says whether the disk is so nearly full that the log may soon reject a batch of writes. If it is true,
   * the memtable keeps a copy of each record that it overwrites, so that a rejected batch can be rolled back.
   */
  expect(refusal: boolean): void {
    this.#logged.memtable.savesReplaced = refusal || !this.#logged.isWhole;
  }

  /** Rolls back the open batch. Returns an error if the log is unreadable, in which case the engine must stop. */
  takeBack(batch: number): Error | undefined {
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
    let { number, endBytes: limit } = this.#log.end;
    for (; missing.size > 0; number -= 1) {
      if (number < firstSegment)
        throw new DamageError(logName(number + 1), 0, 'the commit log lacks records needed to undo a write batch');
      const reader = LogReader.open(this.#ports.disk, logName(number), 'log', coverOf(this.#ports.probe));
      restoreFrom(reader, limit, memtable, missing);
      limit = reader.header.previousBytes;
    }
  }
}

/**
 * Restores overwritten memtable records from one log segment. `missing` lists the memtable entries that still need
 * restoring; those restored here are removed from it.
 */
function restoreFrom(reader: LogReader, limit: number, memtable: Memtable, missing: Set<number>): void {
  const sink = new ReplacedSink(reader.path, memtable, missing);
  const walk = walkFrames(reader, limit, (offset, frame) => {
    if (frame.type !== FRAME_CLOSED) reader.deliver(offset, frame, sink);
  });
  if (walk.endBytes !== limit) throw new DamageError(reader.path, walk.endBytes, 'invalid frame');
  sink.end();
}

/**
 * Restores overwritten memtable entries by copying their records from the commit log. If the log has several entries
 * for a key, the last one is used.
 */
class ReplacedSink implements EntrySink {
  readonly #path: string;
  readonly #memtable: Memtable;
  readonly #missing: Set<number>;
  /**
   * For each memtable entry being restored, by address: whether the record from the log fits in the entry. It fits if
   * the key's last log entry has a record of the same size as the memtable entry's record.
   */
  readonly #fits = new Map<number, boolean>();
  readonly #key = new EngineKey();
  /**
   * A filter for the keys being restored, indexed by the low 16 bits of a key's position on the hash ring. It avoids a
   * memtable lookup for nearly all log entries.
   */
  readonly #positions = new Uint8Array(1 << 16);

  constructor(path: string, memtable: Memtable, missing: Set<number>) {
    this.#path = path;
    this.#memtable = memtable;
    this.#missing = missing;
    for (const ref of missing) this.#positions[positionLow(memtable.bytesOf(ref), memtable.keyAt(ref))] = 1;
  }

  record(_change: number, bytes: Uint8Array, keyStart: number, start: number, end: number): void {
    if (this.#positions[positionLow(bytes, keyStart)] === 0) return;
    const memtable = this.#memtable;
    const ref = memtable.find(this.#key.aimAt(bytes, keyStart, start));
    if (ref === 0 || !this.#missing.has(ref)) return;
    const fits = end - start === memtable.recordBytes(ref);
    if (fits) copyBytes(bytes, start, end, memtable.bytesOf(ref), memtable.recordAt(ref));
    this.#fits.set(ref, fits);
  }

  state(): void {}

  end(): void {
    for (const [ref, fits] of this.#fits) {
      if (!fits) throw new DamageError(this.#path, 0, 'a record in the commit log does not match the memtable');
      this.#missing.delete(ref);
    }
  }
}

/**
 * Returns the low 16 bits of a key's position on the hash ring. An encoded key stores that position after its two-byte
 * database number.
 */
function positionLow(bytes: Uint8Array, keyAt: number): number {
  return ((bytes[keyAt + 4] as number) << 8) | (bytes[keyAt + 5] as number);
}
