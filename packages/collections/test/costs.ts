/** Measures what operations on large collections cost, in page lookups and written bytes. */
import assert from 'node:assert/strict';
import { LIST } from '@torc/base/record/value-type';
import { SimRandom } from '@torc/sim/random';
import type { Collection } from '../src/collection.ts';
import { EMPTY_SPAN, ByteSpan } from '../src/pages/span.ts';
import { DEFAULT_TREE_SIZE_LIMITS } from '../src/pages/tree-size-limits.ts';
import { emptyCollectionTemplateOf } from '../src/template.ts';
import { freeMembersOfDetachedSubtree, EMPTY_SORTED_SET_TEMPLATE, SortedSet } from '../src/types/sorted-set.ts';
import { MemoryStore } from './memory-store.ts';

/** Averages for one operation. The lookups include the head. */
interface Cost {
  readonly lookups: number;
  readonly bytes: number;
}

const SAMPLES = 1000;
const FILL_BATCH = 5000;

const MEMBER = ByteSpan.of(new Uint8Array(12));

/** Returns a number's 12 digits. They are valid until the next call. */
function memberOf(number: number): ByteSpan {
  for (let at = MEMBER.end - 1, rest = number; at >= 0; at -= 1, rest = Math.floor(rest / 10)) {
    MEMBER.bytes[at] = 0x30 + (rest % 10);
  }
  return MEMBER;
}

function costOf(store: MemoryStore, count: number, operation: (collection: Collection) => void): Cost {
  const { lookups, writtenBytes } = store;
  for (let done = 0; done < count; done += 1) store.run(operation);
  return { lookups: 1 + (store.lookups - lookups) / count, bytes: (store.writtenBytes - writtenBytes) / count };
}

function fill(store: MemoryStore, count: number, add: (collection: Collection, number: number) => void): void {
  for (let first = 0; first < count; first += FILL_BATCH) {
    store.run((collection) => {
      for (let number = first; number < Math.min(count, first + FILL_BATCH); number += 1) add(collection, number);
    });
  }
}

/**
 * Builds a set with scores below `size`. Each batch covers a narrow range of hash values and of scores, so it rewrites
 * few pages. Within a batch the order is random, so pages are as full as after random insertions.
 */
function largeSet(size: number, random: SimRandom): MemoryStore {
  const store = new MemoryStore(DEFAULT_TREE_SIZE_LIMITS, EMPTY_SORTED_SET_TEMPLATE);
  store.run((collection) => collection.head.setHashed());
  const { head } = store.open();
  const byHash = new Float64Array(size).map((_, number) => (head.hash(memberOf(number)) >>> 8) * size + number).sort();
  fill(store, size, (collection, at) => {
    const first = at - (at % FILL_BATCH);
    const end = Math.min(size, first + FILL_BATCH);
    const picked = at + random.below(end - at);
    const number = (byHash[picked] as number) % size;
    byHash[picked] = byHash[at] as number;
    new SortedSet(collection).set(memberOf(number), first + random.below(end - first));
  });
  return store;
}

function assertAtMost(factor: number, cost: Cost, base: Cost, name: string): void {
  const isWithin = cost.lookups <= factor * base.lookups && cost.bytes <= factor * base.bytes;
  assert.ok(isWithin, `${name} costs ${JSON.stringify(cost)}, over ${factor} times ${JSON.stringify(base)}`);
}

/** Checks that each operation costs at most `factor` times as much at the larger size. Returns the costs as text. */
export function assertLogarithmicCost(smallSize: number, largeSize: number, factor: number): string[] {
  const small = costsAt(smallSize);
  const shown = ({ lookups, bytes }: Cost): string => `${lookups.toFixed(1)} lookups and ${bytes.toFixed(0)} bytes`;
  return Array.from(costsAt(largeSize), ([name, cost]) => {
    const base = small.get(name) as Cost;
    assertAtMost(factor, cost, base, name);
    return `${name}: ${shown(base)}, then ${shown(cost)}`;
  });
}

/** Returns the cost of each logarithmic operation in a collection of `size` elements, by the name of its command. */
function costsAt(size: number): Map<string, Cost> {
  const random = new SimRandom(size);
  const store = largeSet(size, random);
  const sample = (operation: (set: SortedSet) => unknown): Cost =>
    costOf(store, SAMPLES, (collection) => operation(new SortedSet(collection)));
  return new Map([
    ['ZRANK', sample((set) => assert.notEqual(set.rank(memberOf(random.below(size))), undefined))],
    ['ZCOUNT', sample((set) => set.countBelow(random.below(size), true))],
    ['ZREVRANGE of 10 at any offset', sample((set) => walkBack(set, 10 + random.below(size - 10), 10))],
    ['ZADD of a new score', sample((set) => set.set(memberOf(random.below(size)), random.below(size)))],
    ['ZADD of a new member', sample((set) => set.set(memberOf(set.count), random.below(size)))],
    ['LPOP', listPopCost(size)],
  ]);
}

function walkBack(set: SortedSet, rank: number, count: number): void {
  const members = set.from(rank, true);
  for (let left = count; left > 0; left -= 1) assert.ok(members.next());
}

function listPopCost(size: number): Cost {
  const store = new MemoryStore(DEFAULT_TREE_SIZE_LIMITS, emptyCollectionTemplateOf(LIST, 1));
  fill(store, size, (collection, number) => collection.tree(0).insertAt(number, EMPTY_SPAN, memberOf(number)));
  return costOf(store, SAMPLES, (collection) => collection.tree(0).removeRange(0, 1));
}

/** Removes the middle half of a set, and returns the cost. Then checks that the collector frees the rest. */
export function rangeRemovalCost(size: number): Cost {
  const store = new MemoryStore(DEFAULT_TREE_SIZE_LIMITS, EMPTY_SORTED_SET_TEMPLATE);
  fill(store, size, (collection, number) => new SortedSet(collection).set(memberOf(number), number));
  const cost = costOf(store, 1, (collection) => new SortedSet(collection).removeRange(size / 4, size / 2));
  assert.equal(new SortedSet(store.open()).score(memberOf(size / 2)), undefined);
  while (store.open().hasDetached) store.run(freeMembersOfDetachedSubtree);
  assert.equal(store.open().tree(1).count, size / 2);
  store.check();
  return cost;
}

const CYCLES = {
  'a queue of ZADD and ZPOPMIN'(set: SortedSet, number: number): void {
    set.set(memberOf(number), number);
    set.at(0);
    set.removeCurrent();
  },
  'a capped set whose new scores lie anywhere'(set: SortedSet, number: number, random: SimRandom): void {
    set.set(memberOf(number), number + random.below(set.count));
    set.removeRange(0, 1);
  },
};

/** Checks that the last tenth of many cycles costs as little as the second, and that the set has no more pages. */
export function assertConstantCycleCost(size: number, cycles: number): void {
  for (const [name, cycle] of Object.entries(CYCLES)) {
    const random = new SimRandom(name);
    const store = new MemoryStore(DEFAULT_TREE_SIZE_LIMITS, EMPTY_SORTED_SET_TEMPLATE);
    fill(store, size, (collection, number) => new SortedSet(collection).set(memberOf(number), number));
    let number = size;
    const run = (tenths: number): Cost =>
      costOf(store, (cycles * tenths) / 10, (collection) => cycle(new SortedSet(collection), number++, random));
    run(1);
    const early = run(1);
    const earlyPages = store.pages.size;
    run(7);
    assertAtMost(1.25, run(1), early, name);
    assert.ok(store.pages.size <= 1.5 * earlyPages, `${name} grew from ${earlyPages} to ${store.pages.size} pages`);
    store.check();
  }
}
