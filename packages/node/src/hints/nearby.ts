/** The local part of a read without the leader: this node's replica, if it is complete, merged with its hints. */
import { DamageError, DiskError } from '@torc/base/errors';
import { runAside } from '@torc/storage/run-aside';
import type { EngineKey } from '@torc/storage/key';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import { RecordView } from '@torc/storage/read/record-view';
import type { NodeParts } from '../node-parts.ts';
import type { HintRecords } from '../replication/copies/hint-records.ts';
import { NOBODY } from '../store/absent-record.ts';
import type { Gathered } from './gathered.ts';

export interface NearbyParts {
  readonly node: NodeParts;
  hinted(): HintRecords;
  /** Whether this node has a complete replica of the key's partition. */
  hasCopy(key: EngineKey): boolean;
}

export class Nearby {
  readonly #parts: NearbyParts;

  constructor(parts: NearbyParts) {
    this.#parts = parts;
  }

  /**
   * Adds the local records to `into`, then calls `onRead` in the same event-loop turn, passing whether a complete
   * replica was read.
   */
  read(keys: readonly EngineKey[], into: Gathered, onRead: (hasCopy: boolean) => void): void {
    const { engine, ports } = this.#parts.node;
    const now = (): boolean | undefined => this.#now(keys, into);
    const hasCopy = now();
    if (hasCopy !== undefined) return onRead(hasCopy);
    const loaded = engine.load(keys, new RecordView()).catch(requireReadFailure);
    void runAside(
      ports.clock,
      loaded.then(() => onRead(engine.withLoaded(now) === true)),
    );
  }

  /**
   * Synchronously adds the keys' local records and hinted writes to `into`. Returns whether a complete replica was
   * read, or `undefined` if a key must be loaded from disk first.
   */
  #now(keys: readonly EngineKey[], into: Gathered): boolean | undefined {
    const hinted = this.#parts.hinted();
    for (const key of keys) into.add(key, hinted.recordOf(key));
    if (!keys.every((key) => this.#parts.hasCopy(key))) return false;
    try {
      for (const key of keys) {
        const record = this.#parts.node.recordStore.record(key);
        if (record?.siblings[0]?.dot.actor !== NOBODY.actor) into.add(key, record);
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
