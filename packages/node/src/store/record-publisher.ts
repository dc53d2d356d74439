/** The last step of every write to the `RecordStore`, and the effect of a write on the count of keys. */
import { encodeRecordInto } from '@torc/base/record/codec';
import type { TorcRecord } from '@torc/base/record/record';
import { KEY_COUNT_INCREMENT, KEY_COUNT_DECREMENT, KEY_COUNT_UNCHANGED } from '@torc/storage/commit-log/entry';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import type { RecordView } from '@torc/storage/read/record-view';
import type { KeyWriteSignal } from './key-write-signal.ts';
import type { RunningCommand } from './running-command.ts';

export class RecordPublisher {
  readonly #engine: Engine;
  readonly #running: RunningCommand;
  readonly #keyWrites: KeyWriteSignal;

  constructor(engine: Engine, running: RunningCommand, keyWrites: KeyWriteSignal) {
    this.#engine = engine;
    this.#running = running;
    this.#keyWrites = keyWrites;
  }

  /** Makes the record that was prepared at memtable reference `ref` visible to reads. See `PointWriter.publish`. */
  publish(ref: number, key: EngineKey, old: RecordView, change: number): void {
    const engine = this.#engine;
    const running = this.#running;
    if (running.isActive) running.wrote(key.end - key.start + engine.memtable.recordBytes(ref));
    engine.writer.publish(ref, key, old, change);
    this.#keyWrites.signal(key, 'write');
  }

  /** Encodes and publishes a record, whose encoding has `sizeBytes`. */
  publishDecoded(record: TorcRecord, sizeBytes: number, key: EngineKey, old: RecordView, wasValue: boolean): void {
    const engine = this.#engine;
    const ref = engine.writer.stage(key, old, sizeBytes, false);
    encodeRecordInto(record, engine.memtable.bytesOf(ref), engine.memtable.recordAt(ref));
    this.publish(ref, key, old, keyCountDeltaOfWrite(wasValue, hasValue(record)));
  }
}

/**
 * How a write changes the number of values in its database (-1, 0 or 1), given whether the key has a value before and
 * after.
 */
export function keyCountDeltaOfWrite(before: boolean, after: boolean): number {
  if (before === after) return KEY_COUNT_UNCHANGED;
  return after ? KEY_COUNT_INCREMENT : KEY_COUNT_DECREMENT;
}

export function hasValue(record: TorcRecord | undefined): boolean {
  const winner = record?.siblings[0];
  return winner !== undefined && winner.tombstone !== true;
}
