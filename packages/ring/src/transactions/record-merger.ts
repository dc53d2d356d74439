/**
 * Merges the intents and commit records of one other replica into the leader's, after a restore or for a repair. The
 * protocol of commands across slots then completes or aborts each command, as it does after a failover.
 *
 * 1. An intent is valid only for the versions of its keys that it was prepared on. A later version shows that it was
 *    resolved on the replica that has that version, so the intent is dropped.
 * 2. Records change only before the leader serves, because it loads them then. By that time it has merged a majority,
 *    which includes every committed record if the replicas are from one moment.
 * 3. A valid intent that cannot be taken is reported, because its command may be committed.
 */
import { latin1Text } from '@torc/base/bytes';
import { STRING } from '@torc/base/record/value-type';
import { copyHeadWithNewCollectionId, readCollectionId } from '@torc/collections/pages/head';
import { databaseOfSlot, type Intent, type Value } from '@torc/cluster/transactions/messages';
import type { EngineKey, KeyRange } from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import { noteLossInRestore } from '../membership/restore-record.ts';
import type { ReplicaCollectionMerger } from '../replication/replica-store/replica-collection-merger.ts';
import type { ReplicaTransactionMerger } from '../replication/replica-store/replica-merger.ts';
import { engineKeyOf } from './slot-changes.ts';
import { decodeStoredRecord, type StoredRecord, StoredRecords } from './stored-records.ts';

type LocalParts = Pick<NodeParts, 'engine' | 'identity' | 'recordStore'>;
type LocalIds = Pick<ReplicaCollectionMerger, 'localIdOf'>;

export class TransactionRecordMerger implements ReplicaTransactionMerger {
  readonly #node: LocalParts;
  readonly #partition: number;
  readonly #ranges: () => readonly KeyRange[];
  /** The other replica's records that are not merged yet, by slot and number. */
  readonly #theirs = new Map<string, StoredRecord>();
  #own: StoredRecords | undefined;

  constructor(node: LocalParts, partition: number, ranges: () => readonly KeyRange[]) {
    this.#node = node;
    this.#partition = partition;
    this.#ranges = ranges;
  }

  beginPage(): void {
    this.#own = undefined;
  }

  takeRecord(key: EngineKey, bytes: Uint8Array, start: number, end: number): void {
    const record = decodeStoredRecord(this.#partition, key, bytes, start, end);
    if (record !== undefined) this.#theirs.set(`${record.slot} ${record.number}`, record);
  }

  dropIntentsOn({ bucket, bytes, start, end }: EngineKey, before: number): void {
    const own = this.#ownRecords();
    if (own.isEmpty) return;
    const name = latin1Text(bytes, start, end);
    for (const record of own.all()) {
      const { content, slot, stamp } = record;
      if (content.type === 'intent' && stamp < before && databaseOfSlot(slot) === bucket && content.keys.includes(name))
        own.delete(record);
    }
  }

  *writes(isServing: boolean, ids: LocalIds): Generator<() => void> {
    for (const [name, record] of this.#theirs) {
      yield () => {
        this.#merge(withLocalIds(record, ids), isServing);
        this.#theirs.delete(name);
      };
    }
  }

  #merge(record: StoredRecord, isServing: boolean): void {
    const own = this.#ownRecords();
    const { content, slot, stamp } = record;
    if ((own.find(slot, content.transaction.id)?.stamp ?? 0) >= stamp) return;
    let replaced: StoredRecord[] = [];
    if (content.type === 'intent') {
      const overlaps = ({ content: other }: StoredRecord): boolean =>
        other.type === 'intent' && other.keys.some((key) => content.keys.includes(key));
      replaced = [...own.all()].filter((other) => other.slot === slot && overlaps(other));
      const fit = this.#fitOf(record, content);
      if (fit === 'outdated') return;
      if (isServing || fit === 'moved') return noteLossInRestore(this.#node.engine, 'intents');
      if (replaced.some((other) => other.stamp > stamp)) return;
    } else if (isServing) return;
    this.#node.engine.admit(false);
    for (const other of replaced) own.delete(other);
    // The record keeps its stamp, by which later merges judge it.
    own.put(record, stamp);
  }

  /** `moved` means that a merge has given a collection another id, and the intent may rename it under the old one. */
  #fitOf({ slot, stamp }: StoredRecord, { keys, changes }: Intent): 'valid' | 'outdated' | 'moved' {
    const { engine, recordStore } = this.#node;
    const written = new Map(changes.writes.map(({ key, value }) => [key, value]));
    let isMoved = false;
    for (const name of keys) {
      const key = engineKeyOf(databaseOfSlot(slot), name);
      const winner = recordStore.record(key)?.siblings[0];
      if (Math.max(winner?.dot.stamp ?? 0, engine.flushMarks.stampOf(key)) > stamp) return 'outdated';
      if (winner?.type === undefined || !written.has(name)) continue;
      const id = readCollectionId(winner.value, 0);
      if (id?.stamp === winner.dot.stamp) isMoved ||= collectionIdOf(written.get(name))?.stamp !== id.stamp;
    }
    return isMoved ? 'moved' : 'valid';
  }

  #ownRecords(): StoredRecords {
    if (this.#own !== undefined) return this.#own;
    const own = new StoredRecords(this.#node);
    own.load(this.#partition, this.#ranges());
    return (this.#own = own);
  }
}

/** A merge copies a collection under a new id, which the intent's heads and pages must then use too. */
function withLocalIds(record: StoredRecord, ids: LocalIds): StoredRecord {
  const { content, slot } = record;
  if (content.type !== 'intent') return record;
  const db = databaseOfSlot(slot);
  const pages = content.changes.pages.map((page) => ({ ...page, collection: ids.localIdOf(db, page.collection) }));
  const writes = content.changes.writes.map(({ key, value }) => {
    const id = collectionIdOf(value);
    if (value === undefined || id === undefined) return { key, value };
    return { key, value: { ...value, bytes: copyHeadWithNewCollectionId(value.bytes, ids.localIdOf(db, id)) } };
  });
  return { ...record, content: { ...content, changes: { ...content.changes, pages, writes } } };
}

function collectionIdOf(value: Value | undefined): ReturnType<typeof readCollectionId> {
  return value === undefined || value.type === STRING ? undefined : readCollectionId(value.bytes, 0);
}
