/**
 * Evaluates a query's plan on the lists of an index. Each segment is evaluated on its own, because a version of a row
 * has all its terms in one segment.
 */
import type { EagerSteps } from '@torc/base/eager';
import type { Plan } from '@torc/search/query/plan';
import type { TermSegment } from '@torc/storage/term-index/postings';
import type { SlicedWork } from './sliced-work.ts';

/** Published in `docs/reference/limits.md`. With more candidates, it is about as fast to test all rows. */
const MAX_CANDIDATES: number = 2 ** 18;

/** An intersection looks for a short list first, and allows this much more in each round. */
const FIRST_COST = 256;
const COST_GROWTH = 16;
/** Testing a candidate costs about as much as reading this many addresses. */
const ROW_COST = 128;

/** The candidates are divided by their highest bits, so that no single sort is long. */
const PARTS = 64;
const ADDRESSES_PER_PART: number = 2 ** 53 / PARTS;

/** Up to this many candidates are looked up one by one. */
export const MAX_SPARSE_CANDIDATES = 512;

export class Candidates {
  count = 0;
  /** The first `MAX_SPARSE_CANDIDATES`, with the segments that have proposed them. */
  readonly first: { readonly address: number; readonly segment: TermSegment }[] = [];
  readonly #parts: (number[] | undefined)[] = [];

  add(address: number, segment: TermSegment): void {
    if (this.count < MAX_SPARSE_CANDIDATES) this.first.push({ address, segment });
    (this.#parts[Math.floor(address / ADDRESSES_PER_PART)] ??= []).push(address);
    this.count += 1;
  }

  /** Yields each address once, in ascending order. */
  *sorted(): Generator<number, void, void> {
    let last = -1;
    for (const part of this.#parts) {
      if (part === undefined) continue;
      for (const address of Float64Array.from(part).sort()) if (address !== last) yield (last = address);
    }
  }
}

/** Returns `undefined` if there are too many. */
export function* candidatesOf(
  plan: Plan,
  segments: readonly TermSegment[],
  isWanted: (address: number) => boolean,
  work: SlicedWork,
): EagerSteps<Candidates | undefined> {
  const candidates = new Candidates();
  for (const segment of segments) {
    const addresses = yield* evaluate(plan, segment, MAX_CANDIDATES, work);
    if (addresses === undefined) return undefined;
    for (const address of addresses) if (isWanted(address)) candidates.add(address, segment);
    if (candidates.count > MAX_CANDIDATES) return undefined;
  }
  return candidates;
}

/** Estimates the number of rows that a plan proposes. Obsolete versions count too. */
export function* countOf(plan: Plan, segments: readonly TermSegment[], work: SlicedWork): EagerSteps<number> {
  const counts: number[] = [];
  if (plan.kind !== 'terms') for (const child of plan.children) counts.push(yield* countOf(child, segments, work));
  else {
    for (const segment of segments) {
      if (work.isDue()) yield work.pause();
      counts.push(yield* segment.count(plan));
    }
  }
  return plan.kind === 'intersection' ? Math.min(...counts) : counts.reduce((sum, count) => sum + count, 0);
}

function* evaluate(
  plan: Plan,
  segment: TermSegment,
  maxCost: number,
  work: SlicedWork,
): EagerSteps<number[] | undefined> {
  if (plan.kind === 'intersection') return yield* intersect(plan.children, segment, maxCost, work);
  if (plan.kind === 'terms') {
    if (work.isDue()) yield work.pause();
    return yield* segment.addresses(plan, maxCost);
  }
  const all: number[] = [];
  for (const child of plan.children) {
    const addresses = yield* evaluate(child, segment, maxCost - all.length, work);
    if (addresses === undefined) return undefined;
    for (const address of addresses) all.push(address);
  }
  return all;
}

/** It skips a list that would cost more than testing the candidates that it could remove. */
function* intersect(
  children: readonly Plan[],
  segment: TermSegment,
  maxCost: number,
  work: SlicedWork,
): EagerSteps<number[] | undefined> {
  for (let cost = FIRST_COST; ; cost *= COST_GROWTH) {
    for (const first of children) {
      const shortest = yield* evaluate(first, segment, Math.min(cost, maxCost), work);
      if (shortest === undefined) continue;
      let found: number[] = shortest;
      for (const child of children) {
        if (child === first || found.length === 0) continue;
        const other = yield* evaluate(child, segment, Math.min(found.length * ROW_COST, MAX_CANDIDATES), work);
        if (other === undefined) continue;
        const kept: Set<number> = new Set(found);
        found = other.filter((address) => kept.delete(address));
      }
      return found;
    }
    if (cost >= maxCost) return undefined;
  }
}
