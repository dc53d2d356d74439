/** Compares sorted sets with a map, over seeded random edits and steps of the collector. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { SimRandom } from '@torc/sim/random';
import { EMPTY_SPAN, ByteSpan } from '../src/pages/span.ts';
import {
  DEFAULT_TREE_SIZE_LIMITS,
  TINY_TREE_SIZE_LIMITS_FOR_TESTS,
  type TreeSizeLimits,
} from '../src/pages/tree-size-limits.ts';
import { firstKeyAboveScore, encodeScoreMemberKey, readScore } from '../src/types/score.ts';
import { freeMembersOfDetachedSubtree, EMPTY_SORTED_SET_TEMPLATE, SortedSet } from '../src/types/sorted-set.ts';
import { MemoryStore } from './memory-store.ts';

type Entry = readonly [member: string, score: number];

const SEEDS = Number(process.env['TORC_TREE_SEEDS'] ?? 2);
const span = (text: string): ByteSpan => ByteSpan.of(latin1Bytes(text));
const text = ({ bytes, start, end }: ByteSpan): string => latin1Text(bytes, start, end);

/** The last 32 bits of the first number are all set, so the key after it needs a carry. */
const POSITIVE = [Number.MIN_VALUE * 0xffffffff, Number.MIN_VALUE * 2 ** 32, 0.1, 1, 1 + 2 ** -52, Number.MAX_VALUE];
const ASCENDING = [-Infinity, ...POSITIVE.map((score) => -score).reverse(), 0, ...POSITIVE, Infinity];

class Model {
  readonly #random: SimRandom;
  readonly #scores = new Map<string, number>();

  constructor(seed: number) {
    this.#random = new SimRandom(seed);
  }

  get entries(): Entry[] {
    return [...this.#scores].sort(([a, x], [b, y]) => ((x === y ? a < b : x < y) ? -1 : 1));
  }

  /** Long members differ only beyond the prefix that a leaf or a separator holds. */
  #member(): string {
    const random = this.#random;
    return (
      (['', '', '', '\0', 'x'.repeat(600)][random.below(5)] as string) + String(random.below(60)).replace(/^0/, '')
    );
  }

  #score(): number {
    const random = this.#random;
    return random.chance(0.7) ? random.below(3) : (ASCENDING[random.below(ASCENDING.length)] as number);
  }

  edit(set: SortedSet): void {
    const random = this.#random;
    const kind = random.below(100);
    const member = this.#member();
    if (kind < 80) {
      const score = this.#score();
      set.set(span(member), score);
      this.#scores.set(member, score);
    } else if (kind < 86) assert.equal(set.delete(span(member)), this.#scores.delete(member));
    else if (kind < 95) {
      if (set.collection.hasDetached) freeMembersOfDetachedSubtree(set.collection);
    } else if (set.count > 0) {
      const first = random.below(set.count);
      const count = kind < 99 ? 1 : 1 + random.below(set.count - first);
      for (const [removed] of this.entries.slice(first, first + count)) this.#scores.delete(removed);
      if (count > 1) return set.removeRange(first, count);
      set.at(first);
      set.removeCurrent();
    }
  }

  compare(set: SortedSet): void {
    const { entries } = this;
    const walked: Entry[] = [];
    for (const members = set.from(0); members.next();) walked.push([text(members.member), members.score]);
    assert.deepEqual(walked, entries);
    const scanned = new Map<string, number>();
    let cursor = 0;
    do cursor = set.scan(cursor, 7, (member, score) => scanned.set(text(member), score));
    while (cursor !== 0);
    assert.deepEqual(scanned, this.#scores);
    for (let probes = 0; probes < 10; probes += 1) {
      const [member, score] = [this.#member(), this.#score()];
      assert.equal(set.score(span(member)), this.#scores.get(member));
      assert.equal(
        set.rank(span(member)) ?? -1,
        entries.findIndex(([name]) => name === member),
      );
      assert.equal(set.countBelow(score, false), entries.filter(([, other]) => other < score).length);
      assert.equal(set.countBelow(score, true), entries.filter(([, other]) => other <= score).length);
    }
  }
}

function runModel(sizes: TreeSizeLimits, seed: number): void {
  const store = new MemoryStore(sizes, EMPTY_SORTED_SET_TEMPLATE);
  const model = new Model(seed);
  let staleRounds = 0;
  for (let round = 0; round < 300; round += 1) {
    store.run((collection) => {
      const set = new SortedSet(collection);
      for (let edits = 0; edits <= round % 7; edits += 1) model.edit(set);
    });
    if (round > 20 && round % 4 !== 0) continue;
    const collection = store.open();
    model.compare(new SortedSet(collection));
    store.check();
    if (collection.tree(1).count > collection.tree(0).count) staleRounds += 1;
  }
  assert.ok(staleRounds > 0, 'the index never had a stale entry');
  while (store.open().hasDetached) store.run(freeMembersOfDetachedSubtree);
  model.compare(new SortedSet(store.open()));
  assert.equal(store.open().tree(1).count, model.entries.length);
  store.check();
}

describe('sorted sets', () => {
  test('encoded scores sort as the numbers do, and -0 is 0', () => {
    for (const [at, score] of ASCENDING.entries()) {
      const key = encodeScoreMemberKey(score, span('\xff\xff')).copy();
      const after = firstKeyAboveScore(score).copy();
      assert.equal(readScore(key), score);
      assert.ok(key.compare(after) < 0, `${score}`);
      for (const higher of ASCENDING.slice(at + 1))
        assert.ok(after.compare(encodeScoreMemberKey(higher, EMPTY_SPAN)) <= 0, `${score}`);
    }
    assert.equal(readScore(encodeScoreMemberKey(-0, EMPTY_SPAN)), 0);
  });

  test('a small sorted set is encoded as the format documentation describes', () => {
    const store = new MemoryStore(DEFAULT_TREE_SIZE_LIMITS, EMPTY_SORTED_SET_TEMPLATE);
    store.run((collection) => new SortedSet(collection).set(span('ann'), 1.5));
    const order = '01000000 1700 00000100 bff800000b000b00 bff8000000000000616e6e';
    const empty = '00000000 0400 00000000';
    assert.equal(
      Buffer.from(store.head.view()).toString('hex'),
      `01000300${order}${empty}${empty}`.replaceAll(' ', ''),
    );
  });

  for (let seed = 1; seed <= SEEDS; seed += 1) {
    test(`random edits match a reference model, with tiny pages (seed ${seed})`, () =>
      runModel(TINY_TREE_SIZE_LIMITS_FOR_TESTS, seed));
    test(`random edits match a reference model, with default pages (seed ${seed})`, () =>
      runModel({ ...DEFAULT_TREE_SIZE_LIMITS, directRemovals: 6 }, seed));
  }
});
