/**
 * A sorted set. The keys of its order tree are a score followed by a member, and its index maps members to scores. See
 * `docs/internals/formats/sorted-set.md`.
 *
 * Invariants:
 * 1. The order tree alone says which members exist.
 * 2. Until the order tree first outgrows the head, the index is empty, and members are found by a scan. From then on
 *    the head's flag `HASHED` is set, and the index has every member with its score.
 * 3. Any other entry of the index is stale: its score and member are a key in a detached subtree, and
 *    `freeMembersOfDetachedSubtree` will remove it. So there are stale entries exactly if the index is larger than the
 *    order tree.
 */
import { SORTED_SET } from '@torc/base/record/value-type';
import type { Collection } from '../collection.ts';
import { FieldValueMap } from '../field-value-map.ts';
import { DamagedCollectionError } from '../pages/damaged-collection-error.ts';
import { EMPTY_SPAN, type ByteSpan } from '../pages/span.ts';
import { type EmptyCollectionTemplate, emptyCollectionTemplateOf } from '../template.ts';
import type { Cursor } from '../tree/cursor.ts';
import { EditQueue } from '../tree/edit-queue.ts';
import type { Tree } from '../tree/tree.ts';
import { firstKeyAboveScore, encodeScoreMemberKey, readScore, SCORE_BYTES } from './score.ts';

export const EMPTY_SORTED_SET_TEMPLATE: EmptyCollectionTemplate = emptyCollectionTemplateOf(SORTED_SET, 2);

const ORDER = 0;
const INDEX = 1;

interface ScoredMember {
  readonly member: ByteSpan;
  readonly score: number;
}

/** Walks the members in the order of their scores. The rules of `Cursor` apply to its position and its spans. */
export class MemberCursor {
  readonly #cursor: Cursor;
  readonly #isReverse: boolean;
  #firstRank: number | undefined;
  #key: ByteSpan = EMPTY_SPAN;

  constructor(order: Tree, firstRank: number, isReverse: boolean) {
    this.#cursor = order.cursor();
    this.#firstRank = firstRank;
    this.#isReverse = isReverse;
  }

  /** Moves to the first member, and then to each following one. Returns false at the end. */
  next(): boolean {
    const cursor = this.#cursor;
    const rank = this.#firstRank;
    this.#firstRank = undefined;
    const isAtMember = rank !== undefined ? cursor.seekRank(rank) : this.#isReverse ? cursor.previous() : cursor.next();
    if (isAtMember) this.#key = cursor.key();
    return isAtMember;
  }

  get member(): ByteSpan {
    return this.#key.slice(SCORE_BYTES);
  }

  get score(): number {
    return readScore(this.#key);
  }
}

export class SortedSet {
  readonly collection: Collection;
  /** Moves by rank. `current` returns its member. The other methods of this class also move it. */
  readonly cursor: Cursor;
  readonly #order: Tree;
  #openedIndex: FieldValueMap | undefined;
  /** The result of the last call of `score`. */
  #found: number | undefined;
  /** Whether that call found an entry in the index, which may be stale. */
  #isInIndex = false;
  /** Whether that call left the cursor at the member. */
  #isAtMember = false;
  #orderQueue: EditQueue | undefined;
  /** Whether `put` and `delete` queue their edits of the order tree. */
  #isInBatch = false;

  constructor(collection: Collection) {
    this.collection = collection;
    this.#order = collection.tree(ORDER);
    this.cursor = this.#order.cursor();
  }

  get count(): number {
    return this.#order.count;
  }

  /** Returns a member's score, or `undefined` if it is absent. `put` may follow. */
  score(member: ByteSpan): number | undefined {
    return (this.#found = this.collection.head.isHashed ? this.#lookUp(member) : this.#scanHead(member));
  }

  /** Unlike `score`, it does not prepare a `put` or `delete`. */
  has(member: ByteSpan): boolean {
    return this.exactIndex?.find(member) ?? this.score(member) !== undefined;
  }

  /** The index, if it has exactly the members. The other methods of this class move its cursor. */
  get exactIndex(): FieldValueMap | undefined {
    return this.collection.head.isHashed && this.#index().count === this.count ? this.#index() : undefined;
  }

  /** Adds the member that was just passed to `score`, or changes its score. It must not point into this collection. */
  put(member: ByteSpan, score: number): void {
    const { head } = this.collection;
    if (this.#found !== undefined) this.#removeFound(member);
    else if (!head.isHashed && !this.#order.fitsInHead(1, SCORE_BYTES + member.length)) {
      this.#buildIndex();
      this.score(member);
    }
    const key = encodeScoreMemberKey(score, member);
    if (this.#isInBatch) this.#queue().put(key, EMPTY_SPAN);
    else if (this.cursor.find(key)) throw new DamagedCollectionError('a member is missing from the index');
    else this.cursor.insert(key, EMPTY_SPAN);
    if (!head.isHashed) return;
    if (this.#isInIndex) this.#index().replace(key.slice(0, SCORE_BYTES));
    else this.#index().insert(member, key.slice(0, SCORE_BYTES));
  }

  /** Adds a member or changes its score. */
  set(member: ByteSpan, score: number): void {
    if (this.score(member) !== score) this.put(member, score);
  }

  /** Returns whether the member was present. */
  delete(member: ByteSpan): boolean {
    if (this.score(member) === undefined) return false;
    this.#removeFound(member);
    if (this.#isInIndex) this.#index().remove();
    return true;
  }

  /** Runs `work`, which may only call `score`, `put` and `delete`. That is faster if many scores are close together. */
  inBatch<T>(work: () => T): T {
    if (this.exactIndex === undefined) return work();
    this.#isInBatch = true;
    const result = work();
    this.#isInBatch = false;
    if (!this.flush()) throw new DamagedCollectionError('the index differs from the order tree');
    return result;
  }

  /** Adds a member that is absent, to a set without stale index entries. It may stay invisible until `flush`. */
  queueNew(member: ByteSpan, score: number): void {
    if (!this.collection.head.isHashed) return this.set(member, score);
    const key = encodeScoreMemberKey(score, member);
    this.#queue().put(key, EMPTY_SPAN);
    this.#index().queueSet(member, key.slice(0, SCORE_BYTES));
  }

  /** Makes the queued edits. Returns false if the trees then differ, as when a member was queued with two scores. */
  flush(): boolean {
    if (this.#orderQueue === undefined) return true;
    this.#orderQueue.flush();
    this.#index().flush();
    return this.#index().count === this.count;
  }

  rank(member: ByteSpan): number | undefined {
    if (this.score(member) === undefined) return undefined;
    this.#moveToFound(member);
    return this.cursor.rank();
  }

  /** The number of members whose score is lower than `score`, or also equal if `includesEqual` is set. */
  countBelow(score: number, includesEqual: boolean): number {
    if (score === -Infinity && !includesEqual) return 0;
    if (score === Infinity && includesEqual) return this.count;
    this.cursor.find(includesEqual ? firstKeyAboveScore(score) : encodeScoreMemberKey(score, EMPTY_SPAN));
    return this.cursor.rank();
  }

  /** Like `countBelow`, for the position of a member with this score, which need not exist. */
  countBefore(score: number, member: ByteSpan, includesEqual: boolean): number {
    const isPresent = this.cursor.find(encodeScoreMemberKey(score, member));
    return this.cursor.rank() + (isPresent && includesEqual ? 1 : 0);
  }

  /** Returns a cursor whose first `next` moves to this rank. */
  from(rank: number, isReverse = false): MemberCursor {
    return new MemberCursor(this.#order, rank, isReverse);
  }

  current(): ScoredMember {
    const key = this.cursor.key();
    return { member: key.slice(SCORE_BYTES), score: readScore(key) };
  }

  /** Moves the cursor to a rank, which must exist, and returns its member. */
  at(rank: number): ScoredMember {
    this.cursor.seekRank(rank);
    return this.current();
  }

  /** Like `at`, but reads fewer pages for a nearby rank. The previous call must have been `at` or `moveTo`. */
  moveTo(rank: number): ScoredMember {
    this.cursor.moveToRank(rank);
    return this.current();
  }

  removeCurrent(): void {
    this.#unindex(this.cursor.key());
    this.cursor.remove();
  }

  /** Removes `count` members from rank `first` on. A large range costs O(log n), and leaves stale index entries. */
  removeRange(first: number, count: number): void {
    const { collection } = this;
    if (!collection.head.isHashed) return collection.trim(ORDER, first, count);
    const index = this.#index();
    let remaining = index.count;
    collection.trim(ORDER, first, count, (key) => {
      index.queueDelete(key.slice(SCORE_BYTES));
      remaining -= 1;
    });
    index.flush();
    if (index.count !== remaining) throw new DamagedCollectionError('a member is missing from the index');
  }

  /** See `FieldValueMap.scan`. A set without an index is visited whole, in the order of its scores. */
  scan(from: number, count: number, visit: (member: ByteSpan, score: number) => void): number {
    if (!this.collection.head.isHashed) {
      for (const members = this.from(0); members.next();) visit(members.member, members.score);
      return 0;
    }
    const index = this.#index();
    return index.scan(from, count, () => {
      const member = index.field();
      const score = readScore(index.value());
      if (index.count === this.count || this.cursor.find(encodeScoreMemberKey(score, member))) visit(member, score);
    });
  }

  #index(): FieldValueMap {
    return (this.#openedIndex ??= new FieldValueMap(this.collection.tree(INDEX)));
  }

  #queue(): EditQueue {
    return (this.#orderQueue ??= new EditQueue(this.#order));
  }

  #scanHead(member: ByteSpan): number | undefined {
    this.#isAtMember = this.cursor.findUnsorted(member, SCORE_BYTES);
    return this.#isAtMember ? readScore(this.cursor.key()) : undefined;
  }

  #lookUp(member: ByteSpan): number | undefined {
    const index = this.#index();
    this.#isAtMember = false;
    this.#isInIndex = index.find(member);
    if (!this.#isInIndex) return undefined;
    const score = readScore(index.value());
    const isExact = this.#isInBatch || index.count === this.count;
    if (isExact || this.collection.head.store.sizes.trustsIndex === true) return score;
    this.#isAtMember = this.cursor.find(encodeScoreMemberKey(score, member));
    return this.#isAtMember ? score : undefined;
  }

  #moveToFound(member: ByteSpan): void {
    if (this.#isAtMember || this.cursor.find(encodeScoreMemberKey(this.#found as number, member))) return;
    throw new DamagedCollectionError('an indexed member is missing from the order tree');
  }

  #removeFound(member: ByteSpan): void {
    if (this.#isInBatch) return this.#queue().delete(encodeScoreMemberKey(this.#found as number, member));
    this.#moveToFound(member);
    this.cursor.remove();
  }

  #unindex(key: ByteSpan): void {
    if (!this.collection.head.isHashed || this.#index().delete(key.slice(SCORE_BYTES))) return;
    throw new DamagedCollectionError('a member is missing from the index');
  }

  #buildIndex(): void {
    this.collection.head.setHashed();
    const { cursor } = this;
    for (let isAtEntry = cursor.seekRank(0); isAtEntry; isAtEntry = cursor.next()) {
      const key = cursor.key();
      this.#index().queueSet(key.slice(SCORE_BYTES), key.slice(0, SCORE_BYTES));
    }
    this.#index().flush();
  }
}

/** Like `Collection.freeDetached`, and also removes the stale index entries of the members that it frees. */
export function freeMembersOfDetachedSubtree(collection: Collection): void {
  const order = collection.tree(ORDER).cursor();
  const index = new FieldValueMap(collection.tree(INDEX));
  collection.freeDetached((_, key) => {
    // The member may have been added again since it was detached, even with the same score.
    const isIndexed = index.get(key.slice(SCORE_BYTES))?.equals(key.slice(0, SCORE_BYTES)) === true;
    if (isIndexed && !order.find(key)) index.remove();
  });
}
