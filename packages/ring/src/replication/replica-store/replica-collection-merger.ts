/**
 * Merges the collections of one other replica into the leader's, after a restore or for a repair. That replica's
 * records arrive in key order, so all heads come before all pages.
 *
 * The pages of two different versions of a collection would not form a valid tree. So a collection is taken whole from
 * the replica whose head wins, and the local trees are valid after every write, even if the merge is never finished:
 *
 * - If the other head wins, its pages are copied under a new id. The head is merged last, with that id.
 * - If both heads are the same version, each page with a higher timestamp is taken. This restores lost pages.
 *   A repair does the same with an earlier version of the local head.
 * - Otherwise the other pages are ignored.
 *
 * The new id is the dot of the winning head, which no collection has had as its id. Memory use grows with the number of
 * paged collections in the partition, but not with their size.
 */
import { mergeRecords } from '@torc/base/record/merge';
import { sameDot, type Sibling, type TorcRecord } from '@torc/base/record/record';
import { winningSiblingStamp } from '@torc/base/record/encoded-record';
import { vectorCoversDot } from '@torc/base/record/version-vector';
import { readCollectionId, copyHeadWithNewCollectionId } from '@torc/collections/pages/head';
import type { CollectionId } from '@torc/collections/pages/page-store';
import { isAbsent } from '@torc/storage/absent-record';
import { isHiddenByMark } from '@torc/storage/flush-marks/mark';
import { databaseOfBucket, EngineKey } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import type { NodeParts } from '@torc/node/node-parts';
import { collectionIdOfPage, pageNumberOfKey, PageKey } from '@torc/node/store/collections/page-key';
import type { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';

type MergeParts = Pick<NodeParts, 'engine' | 'keyLocks' | 'recordStore'>;

/** Says what happens to the other replica's pages of one collection. */
interface Plan {
  readonly key: EngineKey;
  /** The id under which the pages are stored here. */
  readonly id: CollectionId;
  /** The timestamp of the other replica's head. */
  readonly stamp: number;
  /** The timestamp of the local version that it was last compared with. */
  localStamp: number;
  /** The other replica's record with the new id, if its head wins. */
  readonly record: TorcRecord | undefined;
}

export class ReplicaCollectionMerger {
  readonly #node: MergeParts;
  readonly #putter: LocalRecordOverwriter;
  readonly #isAncestor: boolean;
  /** The plans, by database and by the id that the collection has on the other replica. */
  readonly #plans = new Map<string, Plan>();
  readonly #pageKey = new PageKey();
  readonly #view = new RecordView();
  /** The new ids, by their timestamps. The collector must leave their pages alone until this merge ends. */
  readonly building: Map<number, { readonly db: number; readonly id: CollectionId }> = new Map();

  /** See `ReplicaToMergeIntoLeader.isAncestor`. */
  constructor(node: MergeParts, putter: LocalRecordOverwriter, isAncestor: boolean) {
    this.#node = node;
    this.#putter = putter;
    this.#isAncestor = isAncestor;
  }

  /**
   * Takes a key's record from the other replica. Returns the record to merge now, or `undefined` if it must wait for
   * its pages. Writes nothing.
   */
  takeHead(key: EngineKey, incoming: TorcRecord): TorcRecord | undefined {
    const theirs = incoming.siblings[0] as Sibling;
    const theirId = idOf(theirs);
    if (theirId === undefined) return incoming;
    const local = this.#node.recordStore.record(key);
    const ours = local?.siblings[0];
    const ourId = ours && idOf(ours);
    const plan = (id: CollectionId, record?: TorcRecord): void => {
      const stamps = { stamp: theirs.dot.stamp, localStamp: ours?.dot.stamp ?? 0 };
      this.#plans.set(nameOf(key.bucket, theirId), { key: copyOf(key), id, ...stamps, record });
    };
    if (ours !== undefined && ourId !== undefined && sameDot(ours.dot, theirs.dot)) {
      plan(ourId);
      // The two heads differ in their ids if an earlier merge has copied one of them.
      return withWinner(incoming, ours);
    }
    if (!wins(incoming, local)) {
      const isEarlier = this.#isAncestor && vectorCoversDot(local?.vector ?? [], theirs.dot);
      if (isEarlier && ourId?.stamp === theirId.stamp) plan(ourId);
      return incoming;
    }
    const id = { position: theirId.position, ...theirs.dot };
    this.building.set(id.stamp, { db: key.bucket, id });
    this.#node.keyLocks.building.add(id.stamp);
    plan(id, withWinner(incoming, { ...theirs, value: copyHeadWithNewCollectionId(theirs.value, id) }));
    return undefined;
  }

  /** Stores a page of the other replica if it is wanted. Throws a `Refusal` if there is no room. */
  takePage(theirKey: EngineKey, bytes: Uint8Array, start: number, end: number): void {
    const { engine, recordStore } = this.#node;
    const db = databaseOfBucket(theirKey.bucket);
    const name = nameOf(db, collectionIdOfPage(theirKey));
    const plan = this.#plans.get(name);
    if (plan === undefined) return;
    // The collection predates a flush that the other replica has missed.
    if (isHiddenByMark(bytes, start, engine.flushMarks.stampOf(plan.key))) return void this.#plans.delete(name);
    // Clients and other merges may have written the key since its head arrived.
    const localStamp = recordStore.winnerStampOf(plan.key);
    if (plan.record !== undefined && localStamp !== plan.localStamp) {
      if (!wins(plan.record, recordStore.record(plan.key))) return void this.#plans.delete(name);
      plan.localStamp = localStamp;
    }
    const isCurrent = plan.record !== undefined || localStamp === plan.stamp;
    if (!isCurrent && !this.#isAncestor) return;
    const key = this.#pageKey.aim(db, plan.id, pageNumberOfKey(theirKey));
    const view = this.#view;
    if (engine.read(key, view)) {
      // The absent record has the lowest timestamp, but a later version of the collection may have freed the page.
      const isFreed = !isCurrent && isAbsent(view.bytes, view.start);
      if (isFreed || winningSiblingStamp(view.bytes, view.start) >= winningSiblingStamp(bytes, start)) return;
    }
    engine.admit(false);
    this.#putter.put(key, bytes, start, end);
  }

  /** Returns the id under which a collection of the other replica is stored here. */
  localIdOf(db: number, theirId: CollectionId): CollectionId {
    return this.#plans.get(nameOf(db, theirId))?.id ?? theirId;
  }

  /** Yields the records that have waited for their pages. Call it once all pages have arrived. */
  *heads(): Generator<readonly [EngineKey, TorcRecord]> {
    for (const { key, record } of this.#plans.values()) if (record !== undefined) yield [key, record];
  }
}

/** Whether merging `incoming` would make its winning version the key's new value. */
export function wins(incoming: TorcRecord, local: TorcRecord | undefined): boolean {
  if (local === undefined) return true;
  const { dot } = incoming.siblings[0] as Sibling;
  const isWinnerOf = ({ siblings: [winner] }: TorcRecord): boolean => winner !== undefined && sameDot(winner.dot, dot);
  return !isWinnerOf(local) && isWinnerOf(mergeRecords(local, incoming));
}

function idOf({ type, value }: Sibling): CollectionId | undefined {
  return type === undefined ? undefined : readCollectionId(value, 0);
}

function nameOf(db: number, { actor, stamp }: CollectionId): string {
  return `${db} ${actor} ${stamp}`;
}

function withWinner({ vector, siblings }: TorcRecord, winner: Sibling): TorcRecord {
  return { vector, siblings: [winner, ...siblings.slice(1)] };
}

function copyOf({ bucket, bytes, start, end }: EngineKey): EngineKey {
  return new EngineKey().pointAt(bucket, bytes.slice(start, end), 0, end - start);
}
