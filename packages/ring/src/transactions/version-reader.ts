/**
 * A leader's part in the transactions that take no locks. It returns keys with their versions, and later verifies them.
 * It remembers nothing about a transaction, so none can delay a write, or needs to be released.
 *
 * 1. Neither step waits for a conflict to end. It fails, and the command runs again with locks.
 * 2. `verify` fails under an intent that writes the key, because the reader may have seen that transaction's other
 *    writes.
 * 3. Versions are compared only within one term. Two leaders may give the same stamp to different writes.
 */
import {
  databaseOfSlot,
  type Read,
  type SlotId,
  type TransactionResponse,
  type Verify,
} from '@torc/cluster/transactions/messages';
import type { NodeParts } from '@torc/node/node-parts';
import { keyNameOf } from '@torc/node/store/slot-locks';
import type { EngineKey } from '@torc/storage/key';
import type { Partitions } from '../replication/partitions.ts';
import { hasVersion, readAcquiredKeys } from './grant.ts';
import { engineKeyOf } from './slot-changes.ts';

const OK = { type: 'ok' } as const;
const CONFLICT = { type: 'lock-ended' } as const;
const NO_PAGES = [] as const;

export interface VersionReaderDeps {
  readonly node: Pick<NodeParts, 'engine' | 'evictor' | 'keyLocks' | 'ports' | 'recordStore'>;
  partitions(): Partitions;
  /** Returns a name that no node has used before. */
  readonly uniqueId: () => string;
}

/** `read` and `verify` throw as `Engine.read` does. */
export class VersionReader {
  readonly #deps: VersionReaderDeps;
  /** The token of each partition that has been read in its current term. */
  readonly #tokens = new Map<number, string>();
  readonly #ignoresIntents: boolean;
  readonly #ignoresVersions: boolean;
  readonly #ignoresExpiry: boolean;

  constructor(deps: VersionReaderDeps) {
    const { probe } = deps.node.ports;
    this.#deps = deps;
    this.#ignoresIntents = probe.planted('verify-ignores-intents');
    this.#ignoresVersions = probe.planted('verify-ignores-versions');
    this.#ignoresExpiry = probe.planted('verify-ignores-expiry');
  }

  read(slot: SlotId, partition: number, request: Read): TransactionResponse {
    const { node, uniqueId } = this.#deps;
    const db = databaseOfSlot(slot);
    const keys = request.keys.map((name) => engineKeyOf(db, name));
    if (!keys.every((key) => this.#isServed(key, partition) && !this.#hasIntent(key))) return CONFLICT;
    const acquired = readAcquiredKeys(node, keys, request);
    if (node.evictor.isActive) for (const key of keys) node.evictor.noteRead(db, key.bytes, key.start, key.end);
    const token = this.#tokens.getOrInsertComputed(partition, uniqueId);
    return { type: 'granted', token, keys: acquired, pages: NO_PAGES };
  }

  /** A success counts only once the partition's last entry is committed, and its leader is confirmed. */
  verify(slot: SlotId, partition: number, { token, versions }: Verify): TransactionResponse {
    const { node } = this.#deps;
    if (this.#tokens.get(partition) !== token) return CONFLICT;
    for (const version of versions) {
      const key = engineKeyOf(databaseOfSlot(slot), version.key);
      if (!this.#isServed(key, partition) || (this.#hasIntent(key) && !this.#ignoresIntents)) return CONFLICT;
      if (hasVersion(node, key, version) || this.#ignoresVersions) continue;
      if (!this.#ignoresExpiry || node.recordStore.stampOf(key) !== version.stamp) return CONFLICT;
    }
    return OK;
  }

  onTermEnd(isAffected: (partition: number) => boolean): void {
    for (const partition of this.#tokens.keys()) if (isAffected(partition)) this.#tokens.delete(partition);
  }

  /** False if the layout differs from the sender's or is changing, or if a flush or a long run has locked the key. */
  #isServed(key: EngineKey, partition: number): boolean {
    const { keyLocks } = this.#deps.node;
    const partitions = this.#deps.partitions();
    if (partitions.openAt(key.bucket, key.position) !== partition || partitions.isSwitching(partition)) return false;
    return (
      !keyLocks.any || (keyLocks.barrierOf(key.bucket) === undefined && !keyLocks.all.some((lock) => lock.covers(key)))
    );
  }

  #hasIntent(key: EngineKey): boolean {
    const { slotLocks } = this.#deps.node.recordStore;
    return slotLocks.any && slotLocks.lockOf(key)?.written?.has(keyNameOf(key)) === true;
  }
}
