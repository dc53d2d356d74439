/** Computes unions, intersections and differences of sorted sets and sets, by walking some and probing the others. */
import type { Collection } from '@torc/collections/collection';
import type { FieldValueMap } from '@torc/collections/field-value-map';
import type { ByteSpan } from '@torc/collections/pages/span';
import { SetCollection } from '@torc/collections/types/set';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';

/** The part of `SortedSet` that an input needs. */
export interface SetOperationInput {
  readonly collection: Collection;
  readonly count: number;
  readonly exactIndex?: FieldValueMap | undefined;
  score(member: ByteSpan): number | undefined;
  has(member: ByteSpan): boolean;
  from(rank: 0): { next(): boolean; readonly member: ByteSpan; readonly score: number };
}

/** The part of `SortedSet` that a result needs. `put` always follows `score` of the same member. */
export interface SetOperationOutput {
  queueNew(member: ByteSpan, score: number): void;
  /** Makes the queued members visible to `score`. */
  flush(): void;
  score(member: ByteSpan): number | undefined;
  put(member: ByteSpan, score: number): void;
}

export interface WeightedSetOperationInput {
  /** Undefined if the key has no value. */
  readonly source: SetOperationInput | undefined;
  readonly weight: number;
}

export interface SetOperationRequest {
  readonly inputs: readonly WeightedSetOperationInput[];
  readonly aggregate: 'sum' | 'min' | 'max';
  /** An intersection ends when it has this many members. */
  readonly limit: number;
}

/** Presents a set as a sorted set whose scores are all 1. */
export function unsortedSetAsOperationInput(collection: Collection): SetOperationInput {
  const set = new SetCollection(collection);
  return {
    collection,
    count: set.count,
    score: (member) => (set.has(member) ? 1 : undefined),
    has: (member) => set.has(member),
    from: () => new FieldWalk(set.map),
  };
}

/** Walks the fields of a map as members with the score 1. */
class FieldWalk {
  readonly score = 1;
  readonly #map: FieldValueMap;
  #isStarted = false;

  constructor(map: FieldValueMap) {
    this.#map = map;
  }

  get member(): ByteSpan {
    return this.#map.field();
  }

  next(): boolean {
    if (this.#isStarted) return this.#map.cursor.next();
    this.#isStarted = true;
    return this.#map.cursor.seekRank(0);
  }
}

export function* union({ inputs, aggregate }: SetOperationRequest, result: SetOperationOutput): TimeSlicedSteps {
  const pace = new YieldPacer();
  for (const [index, { source, weight }] of smallestFirst(inputs).entries()) {
    result.flush();
    for (const members = source?.from(0); members?.next() === true;) {
      const { member } = members;
      const weighted = orZero(members.score * weight);
      const old = index === 0 ? undefined : result.score(member);
      const score = old === undefined ? weighted : aggregated(aggregate, old, weighted);
      if (old === undefined) result.queueNew(member, score);
      else if (score !== old) result.put(member, score);
      if (pace.shouldYield(member.length)) yield;
    }
  }
}

/** Returns the number of members. */
export function* intersection(
  { inputs, aggregate, limit }: SetOperationRequest,
  result?: SetOperationOutput,
): TimeSlicedSteps<number> {
  const [{ source, weight }, ...others] = smallestFirst(inputs) as [
    WeightedSetOperationInput,
    ...WeightedSetOperationInput[],
  ];
  const pace = new YieldPacer();
  let count = 0;
  // A count needs no scores, and the others are probed faster in the order of an index.
  const index = result === undefined ? source?.exactIndex : undefined;
  const members = index === undefined ? source?.from(0) : new FieldWalk(index);
  while (count < limit && members?.next() === true) {
    const { member } = members;
    let score: number | undefined = result === undefined ? 0 : orZero(members.score * weight);
    for (let at = 0; at < others.length && score !== undefined; at += 1) {
      if (at > 0 && pace.shouldYield(member.length)) yield;
      const other = others[at] as WeightedSetOperationInput;
      if (result === undefined) score = other.source?.has(member) === true ? 0 : undefined;
      else {
        const found = other.source?.score(member);
        score = found === undefined ? undefined : aggregated(aggregate, score, found * other.weight);
      }
    }
    if (score !== undefined) {
      count += 1;
      result?.queueNew(member, score);
    }
    if (pace.shouldYield(member.length)) yield;
  }
  return count;
}

export function* difference({ inputs }: SetOperationRequest, result: SetOperationOutput): TimeSlicedSteps {
  const [first, ...rest] = inputs.map(({ source }) => source);
  const others = rest.filter((source) => source !== undefined);
  const pace = new YieldPacer();
  for (const members = first?.from(0); members?.next() === true;) {
    const { member } = members;
    let isKept = true;
    for (let at = 0; at < others.length && isKept; at += 1) {
      if (at > 0 && pace.shouldYield(member.length)) yield;
      isKept = (others[at] as SetOperationInput).score(member) === undefined;
    }
    if (isKept) result.queueNew(member, members.score);
    if (pace.shouldYield(member.length)) yield;
  }
}

/** Redis also adds scores in this order, which decides how a sum is rounded. */
function smallestFirst(inputs: readonly WeightedSetOperationInput[]): WeightedSetOperationInput[] {
  return inputs.toSorted((a, b) => (a.source?.count ?? 0) - (b.source?.count ?? 0));
}

function aggregated(aggregate: SetOperationRequest['aggregate'], total: number, score: number): number {
  if (aggregate === 'sum') return orZero(total + score);
  return (aggregate === 'min' ? score < total : score > total) ? score : total;
}

/** An infinite score times 0, and the sum of opposite infinities, count as 0. */
function orZero(score: number): number {
  return Number.isNaN(score) ? 0 : score;
}
