/**
 * The local part of a read without the leader: this node's replica, if it is complete, merged with its hints. A paged
 * string is returned whole, because its head is valid only with the pages of the same replica at the same moment.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import { decodeRecord } from '@torc/base/record/codec';
import type { TorcRecord } from '@torc/base/record/record';
import { PAGED_STRING } from '@torc/base/record/value-type';
import { PagedString } from '@torc/collections/types/paged-string';
import { ABSENT_RECORD_VERSION_DOT } from '@torc/storage/absent-record';
import { runInBackground } from '@torc/storage/background-errors';
import { FORMAT_VERSION_OF_RELEASE_0_4 } from '@torc/storage/commit-log/frame';
import { encodeFlushMark, flushMarkKeyOf } from '@torc/storage/flush-marks/mark';
import type { EngineKey } from '@torc/storage/key';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import { RecordView } from '@torc/storage/read/record-view';
import type { NodeParts } from '@torc/node/node-parts';
import { keysOfPageRange } from '@torc/node/store/collections/page-key';
import { KeyReadResultView } from '@torc/node/store/views';
import type { HintRecords } from '../replication/replica-store/hint-records.ts';
import type { MergedReplicaAndHintRecords } from './merged-replica-and-hint-records.ts';

/** The first load finds the heads of paged strings, and further ones their pages. After that, reads block. */
const MAX_LOADS = 3;

export interface LocalReplicaAndHintReaderDeps {
  readonly node: Pick<NodeParts, 'engine' | 'ports' | 'recordStore'>;
  hinted(): HintRecords;
  /** Whether this node has a complete replica of the key's partition. */
  hasCompleteReplica(key: EngineKey): boolean;
}

export class LocalReplicaAndHintReader {
  readonly #deps: LocalReplicaAndHintReaderDeps;

  constructor(deps: LocalReplicaAndHintReaderDeps) {
    this.#deps = deps;
  }

  /**
   * Adds the local records to `into`, then calls `onRead` in the same event-loop turn, passing whether a complete
   * replica was read.
   */
  read(
    keys: readonly EngineKey[],
    into: MergedReplicaAndHintRecords,
    onRead: (hasCompleteReplica: boolean) => void,
  ): void {
    const hasCompleteReplica = this.readCached(keys, into);
    if (hasCompleteReplica === undefined) this.#loadAndRead(keys, into, onRead, MAX_LOADS);
    else onRead(hasCompleteReplica);
  }

  #loadAndRead(
    keys: readonly EngineKey[],
    into: MergedReplicaAndHintRecords,
    onRead: (hasCompleteReplica: boolean) => void,
    loadsLeft: number,
  ): void {
    const { engine, ports, recordStore } = this.#deps.node;
    const now = (): boolean | undefined => this.readCached(keys, into);
    const loaded = engine.load([...keys, ...keysOfPageRange(recordStore.pages.takeMissedRange())], new RecordView());
    const read = (): void => {
      const mayLoadAgain = loadsLeft > 1 && engine.formatVersion >= FORMAT_VERSION_OF_RELEASE_0_4;
      const hasCompleteReplica = mayLoadAgain ? now() : engine.withLoaded(now) === true;
      if (hasCompleteReplica === undefined) this.#loadAndRead(keys, into, onRead, loadsLeft - 1);
      else onRead(hasCompleteReplica);
    };
    void runInBackground(ports.clock, loaded.catch(requireReadFailure).then(read));
  }

  /**
   * Synchronously adds the keys' local records and hinted writes to `into`. Returns whether a complete replica was
   * read, or `undefined` if a key must be loaded from disk first.
   */
  readCached(keys: readonly EngineKey[], into: MergedReplicaAndHintRecords): boolean | undefined {
    const hinted = this.#deps.hinted();
    for (const key of keys) into.add(key, hinted.recordOf(key));
    if (!keys.every((key) => this.#deps.hasCompleteReplica(key))) return false;
    try {
      for (const key of keys) {
        if (into.isForPeer || into.get(key) !== undefined) this.#addFlushMark(key, into);
        const record = this.#deps.node.recordStore.record(key);
        if (record?.siblings[0]?.dot.actor !== ABSENT_RECORD_VERSION_DOT.actor)
          into.add(key, record && this.#withWholeString(key, record));
      }
      return true;
    } catch (error) {
      if (error instanceof NeedsDisk) return undefined;
      requireReadFailure(error);
      return false;
    }
  }

  /** The version keeps its dot. A merge prefers the head, so the whole string never replaces it in a replica. */
  #withWholeString(key: EngineKey, record: TorcRecord): TorcRecord {
    const [winner, ...others] = record.siblings;
    if (winner?.type !== PAGED_STRING) return record;
    const { ports, recordStore } = this.#deps.node;
    const head = new KeyReadResultView();
    head.show(winner);
    const { type: _, ...version } = winner;
    const value = new PagedString(recordStore.collection(key, head)).read();
    ports.probe.reached('string: read whole without a leader');
    return { ...record, siblings: [{ ...version, value }, ...others] };
  }

  /** A hint or another replica may still have a version that a flush has deleted here. */
  #addFlushMark(key: EngineKey, into: MergedReplicaAndHintRecords): void {
    const { engine, ports } = this.#deps.node;
    const stamp = engine.flushMarks.stampOf(key);
    if (stamp > ABSENT_RECORD_VERSION_DOT.stamp && !ports.probe.planted('copies-ignore-flush'))
      into.add(flushMarkKeyOf(key), decodeRecord(encodeFlushMark(stamp, undefined)));
  }
}

/** Ignores read failures: an unreadable replica is treated as missing, and other replicas serve the read. */
function requireReadFailure(error: unknown): void {
  if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
}
