/** The local part of a read without the leader: this node's replica, if it is complete, merged with its hints. */
import { DamageError, DiskError } from '@torc/base/errors';
import { runInBackground } from '@torc/storage/background-errors';
import type { EngineKey } from '@torc/storage/key';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import { RecordView } from '@torc/storage/read/record-view';
import type { NodeParts } from '../node-parts.ts';
import type { HintRecords } from '../replication/replica-store/hint-records.ts';
import { ABSENT_RECORD_VERSION_DOT } from '../store/absent-record.ts';
import type { MergedReplicaAndHintRecords } from './merged-replica-and-hint-records.ts';

export interface LocalReplicaAndHintReaderDeps {
  readonly node: NodeParts;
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
    const { engine, ports } = this.#deps.node;
    const now = (): boolean | undefined => this.#readCached(keys, into);
    const hasCompleteReplica = now();
    if (hasCompleteReplica !== undefined) return onRead(hasCompleteReplica);
    const loaded = engine.load(keys, new RecordView()).catch(requireReadFailure);
    void runInBackground(
      ports.clock,
      loaded.then(() => onRead(engine.withLoaded(now) === true)),
    );
  }

  /**
   * Synchronously adds the keys' local records and hinted writes to `into`. Returns whether a complete replica was
   * read, or `undefined` if a key must be loaded from disk first.
   */
  #readCached(keys: readonly EngineKey[], into: MergedReplicaAndHintRecords): boolean | undefined {
    const hinted = this.#deps.hinted();
    for (const key of keys) into.add(key, hinted.recordOf(key));
    if (!keys.every((key) => this.#deps.hasCompleteReplica(key))) return false;
    try {
      for (const key of keys) {
        const record = this.#deps.node.recordStore.record(key);
        if (record?.siblings[0]?.dot.actor !== ABSENT_RECORD_VERSION_DOT.actor) into.add(key, record);
      }
      return true;
    } catch (error) {
      if (error instanceof NeedsDisk) return undefined;
      requireReadFailure(error);
      return false;
    }
  }
}

/** Ignores read failures: an unreadable replica is treated as missing, and other replicas serve the read. */
function requireReadFailure(error: unknown): void {
  if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
}
