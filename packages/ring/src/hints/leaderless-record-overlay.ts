/**
 * An in-memory view of the records for a command that runs without the partition's leader. The records are gathered
 * from replicas and hinted writes, and the command's own writes are collected to be stored as new hints. This lets the
 * same command code run with or without a leader.
 */
import type { VersionVector } from '@torc/base/record/version-vector';
import type { TorcRecord } from '@torc/base/record/record';
import type { EngineKey } from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import type { WriteBufferingRecordAccess } from '@torc/node/store/keyspace';
import type { ValueVersionToWrite, KeyReadResultView } from '@torc/node/store/views';
import { type MergedReplicaAndHintRecords, encodeChangeList } from './merged-replica-and-hint-records.ts';
import type { HintedWrite } from './hint-record-builder.ts';

type LocalParts = Pick<NodeParts, 'recordStore' | 'stamps'>;

type Make = (write: Pick<HintedWrite, 'key' | 'next' | 'context' | 'base'>) => TorcRecord;

export class LeaderlessRecordOverlay implements WriteBufferingRecordAccess {
  readonly mayBeStale = true;
  /** The command's writes, each encoded as a separate list of changes. */
  readonly written: Uint8Array[] = [];
  readonly #node: LocalParts;
  readonly #merged: MergedReplicaAndHintRecords;
  readonly #make: Make;

  constructor(node: LocalParts, merged: MergedReplicaAndHintRecords, make: Make) {
    this.#node = node;
    this.#merged = merged;
    this.#make = make;
  }

  get lastStamp(): number {
    return this.#node.stamps.last;
  }

  read(key: EngineKey, into: KeyReadResultView): boolean {
    return into.show(this.#node.recordStore.live(key.bucket, this.record(key))[0]);
  }

  stampOf(key: EngineKey): number {
    return this.record(key)?.siblings[0]?.dot.stamp ?? 0;
  }

  record(key: EngineKey): TorcRecord | undefined {
    return this.#merged.get(key);
  }

  write(key: EngineKey, next: ValueVersionToWrite): void {
    this.writeSeen(key, next, undefined);
  }

  writeSeen(key: EngineKey, next: ValueVersionToWrite, context: VersionVector | undefined): void {
    const record = this.#make({ key, next, context, base: this.record(key) });
    this.#merged.add(key, record);
    this.written.push(encodeChangeList([key], () => record));
  }

  requireSizes(keyBytes: number, valueBytes: number, storedBytes = 0): void {
    this.#node.recordStore.requireSizes(keyBytes, valueBytes, storedBytes);
  }

  /**
   * Returns this overlay itself as the write set, because it already buffers its writes. The code that created the
   * overlay takes the buffered writes from `written` and stores them.
   */
  writeSet(): this {
    return this;
  }

  get size(): number {
    return this.written.length;
  }

  /**
   * Discards all buffered writes except the first `size`. The in-memory records that those writes changed are not
   * restored. This method is called only for a failed command, and nothing reads the records afterwards.
   */
  truncate(size: number): void {
    this.written.length = size;
  }

  apply(): void {}

  prepare(): void {
    this.#node.recordStore.prepare();
  }
}
