/** This node's own answer to a read beside the leader: its copy, if that is whole, merged with its hints. */
import { DamageError, DiskError } from '@torc/base/errors';
import { runAside } from '@torc/storage/run-aside';
import type { EngineKey } from '@torc/storage/key';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import { RecordView } from '@torc/storage/read/record-view';
import type { NodeParts } from '../node-parts.ts';
import type { HintRecords } from '../replication/copies/hint-records.ts';
import { NOBODY } from '../store/record-putter.ts';
import type { Gathered } from './gathered.ts';

export interface NearbyParts {
  readonly node: NodeParts;
  hinted(): HintRecords;
  /** Whether the copy of the key's partition is whole. */
  hasCopy(key: EngineKey): boolean;
}

export class Nearby {
  readonly #parts: NearbyParts;

  constructor(parts: NearbyParts) {
    this.#parts = parts;
  }

  /** Adds the records to `into`, and calls `onRead` in the same turn: with whether a whole copy was among them. */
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

  /** Undefined: a key has to be loaded. */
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

/** A copy that cannot be read counts as none: other replicas answer. */
function requireReadFailure(error: unknown): void {
  if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
}
