/**
 * An in-memory view of the records for a command that runs without the partition's leader. The records are gathered
 * from replicas and hinted writes, and the command's own writes are collected to be stored as new hints. This lets the
 * same command code run with or without a leader. One overlay serves all commands, since each runs synchronously.
 */
import type { VersionVector } from '@torc/base/record/version-vector';
import type { TorcRecord } from '@torc/base/record/record';
import type { EngineKey } from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import { Keyspace, type WriteBufferingRecordAccess } from '@torc/node/store/keyspace';
import type { ValueVersionToWrite, KeyReadResultView } from '@torc/node/store/views';
import { MergedReplicaAndHintRecords, encodeChange } from './merged-replica-and-hint-records.ts';
import type { HintedWrite, HintRecordBuilder } from './hint-record-builder.ts';

export interface LeaderlessRecordOverlayDeps {
  readonly node: Pick<NodeParts, 'recordStore' | 'stamps'>;
  readonly maker: HintRecordBuilder;
  /** Whether the budget of the key's database admits this write. */
  hasRoomFor(write: Pick<HintedWrite, 'key' | 'next'>): boolean;
}

/** The writes of one command. */
export interface OverlayWrites {
  /** Each write, encoded as a separate list of changes. */
  readonly changes: Uint8Array[];
  /** A lower bound on their timestamps. */
  stamp: number;
  isOverBudget: boolean;
}

export class LeaderlessRecordOverlay implements WriteBufferingRecordAccess {
  readonly mayBeStale = true;
  readonly #deps: LeaderlessRecordOverlayDeps;
  readonly #node: LeaderlessRecordOverlayDeps['node'];
  readonly #keyspace = new Keyspace(this);
  readonly #noRecords: MergedReplicaAndHintRecords;
  #merged: MergedReplicaAndHintRecords;
  #written: OverlayWrites = noWrites();
  #hasCompleteReplica = false;
  #sentStamp = 0;

  constructor(deps: LeaderlessRecordOverlayDeps) {
    this.#deps = deps;
    this.#node = deps.node;
    this.#noRecords = new MergedReplicaAndHintRecords(deps.node.recordStore);
    this.#merged = this.#noRecords;
  }

  /** Returns the keyspace for a command. `HintedWrite` explains the last two arguments. */
  begin(merged: MergedReplicaAndHintRecords, hasCompleteReplica: boolean, sentStamp: number): Keyspace {
    this.#merged = merged;
    this.#hasCompleteReplica = hasCompleteReplica;
    this.#sentStamp = sentStamp;
    return this.#keyspace;
  }

  end(): OverlayWrites {
    const written = this.#written;
    this.#written = noWrites();
    this.#merged = this.#noRecords;
    return written;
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
    const written = this.#written;
    const sentStamp = this.#sentStamp;
    const write = {
      key,
      next,
      context,
      base: this.record(key),
      hasCompleteReplica: this.#hasCompleteReplica,
      sentStamp,
    };
    written.isOverBudget ||= !this.#deps.hasRoomFor(write);
    const record = this.#deps.maker.make(write);
    written.stamp ||= sentStamp || this.lastStamp;
    written.changes.push(encodeChange(key, record));
    if (context === undefined && sentStamp === 0) this.#merged.replace(key, record);
    else this.#merged.add(key, record);
  }

  requireSizes(keyBytes: number, valueBytes: number, storedBytes = 0): void {
    this.#node.recordStore.requireSizes(keyBytes, valueBytes, storedBytes);
  }

  /**
   * Returns this overlay itself as the write set, because it already buffers its writes. The caller of `end` stores
   * them.
   */
  writeSet(): this {
    return this;
  }

  get size(): number {
    return this.#written.changes.length;
  }

  /**
   * Discards all buffered writes except the first `size`. The in-memory records that those writes changed are not
   * restored. This method is called only for a failed command, and nothing reads the records afterwards.
   */
  truncate(size: number): void {
    this.#written.changes.length = size;
  }

  apply(): void {}

  prepare(): void {
    this.#node.recordStore.prepare();
  }
}

function noWrites(): OverlayWrites {
  return { changes: [], stamp: 0, isOverBudget: false };
}
