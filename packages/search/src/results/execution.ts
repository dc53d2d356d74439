/**
 * Runs a pipeline: `PartitionScan` on each node that has rows, and `mergePartials` on the client's node. Both work
 * record by record, so a caller can pause between any two. The order of the rows affects only the rounding of sums.
 */
import type { Steps } from '@torc/json/steps';
import { contentOf, type Document, firstItemAt, valueOf } from '../index/document.ts';
import { type Row, SORT_NUMBER, SORT_OMITTED, SORT_TEXT } from '../index/row.ts';
import { numberOfSortable } from '../index/terms.ts';
import { distanceOf, matches } from '../query/match.ts';
import { Scorer, type Statistics } from '../query/score.ts';
import type { Query } from '../query/tree.ts';
import { Grouper } from './grouper.ts';
import type { Load, Pipeline, Stage } from './pipeline.ts';
import { FIRST_DISTANCE_SLOT, MemoryLimit, NAME_SLOT, type ResultRecord, SCORE_SLOT, STAMP_SLOT } from './record.ts';
import { Sorter } from './sorter.ts';

export interface PartialResult {
  /** The number of records that reached the end of the first stage, including those that it did not keep. */
  readonly count: number;
  /** The kept records or partial groups. They can be iterated once. */
  readonly records: Iterable<ResultRecord>;
}

export interface Results {
  /** The number of results before `LIMIT`. */
  readonly count: number;
  readonly records: readonly ResultRecord[];
}

export interface ScanOptions {
  /** Without statistics, every score is 0. They are needed only if the pipeline has a scorer. */
  readonly statistics?: Statistics;
  /** The number of additional records to keep, which can replace those that `mergePartials` rejects. */
  readonly spareCount?: number;
}

export class PartitionScan {
  readonly #pipeline: Pipeline;
  readonly #scorer: Scorer | undefined;
  readonly #collector: Sorter | Grouper;
  #count = 0;

  constructor(pipeline: Pipeline, { statistics, spareCount }: ScanOptions = {}) {
    const { scorer, query, stages } = pipeline;
    this.#pipeline = pipeline;
    this.#scorer = scorer && statistics && new Scorer(scorer, query.filter, statistics);
    this.#collector = collectorFor(stages[0], spareCount);
  }

  /**
   * Tests a candidate, which must be offered only once. If this returns false, nothing has changed: a value is not in
   * the row, and the caller must repeat the call with the document. No bytes of the row or the document are retained.
   */
  offer(name: string, stamp: number, row: Row, document?: Document): boolean {
    const { schema, query, earlyLoads, lateLoads, loadsAll, slotCount, stages } = this.#pipeline;
    if (row.hasFailed || !matches(query.filter, row)) return true;
    const record: ResultRecord = new Array<undefined>(slotCount);
    record[NAME_SLOT] = name;
    record[STAMP_SLOT] = stamp;
    let slot = FIRST_DISTANCE_SLOT;
    for (const { probe } of query.distances) {
      record[slot] = distanceOf(probe, row);
      slot += 1;
    }
    if (query.neighbourCount !== undefined && record[FIRST_DISTANCE_SLOT] === undefined) return true;
    record[SCORE_SLOT] = schema.score * (this.#scorer?.score(row) ?? 0);
    if (!fill(record, earlyLoads, row, document)) return false;
    if (!passes(stages[0], record)) return true;
    if (this.#collector instanceof Sorter && this.#collector.admits(record)) {
      if (!fill(record, lateLoads, row, document)) return false;
      if (loadsAll) {
        if (document === undefined) return false;
        for (const pair of contentOf(document)) record.push(...pair);
      }
    }
    this.#collector.add(record);
    this.#count += 1;
    return true;
  }

  finish(): PartialResult {
    return { count: this.#count, records: this.#collector.partial() };
  }
}

/** Tests a winner again, with the row of a document that has changed since the scan. */
export function stillMatches({ filter, distances: [first], neighbourCount }: Query, row: Row): boolean {
  if (row.hasFailed || !matches(filter, row)) return false;
  return neighbourCount === undefined || (first !== undefined && distanceOf(first.probe, row) !== undefined);
}

/**
 * Merges the results of scans over disjoint sets of rows. `rejected` names the winners of an earlier merge that no
 * longer match. If there are more of them than the scans' `spareCount`, the result could be short, so scan again
 * instead.
 */
export function* mergePartials(
  { stages: [first, ...rest] }: Pipeline,
  partials: readonly PartialResult[],
  rejected: ReadonlySet<string> = new Set(),
): Steps<Results> {
  const merged = collectorFor(first);
  let count = 0;
  for (const partial of partials) {
    count += partial.count;
    for (const record of partial.records) {
      if (rejected.has(record[NAME_SLOT] as string)) count -= 1;
      else merged.merge(record);
      yield;
    }
  }
  let records = yield* merged.finish();
  for (const stage of rest) {
    const collector = collectorFor(stage);
    let passedCount = 0;
    for (const record of records) {
      if (passes(stage, record)) {
        collector.add(record);
        passedCount += 1;
      }
      yield;
    }
    if (stage.isCounted) count = passedCount;
    records = yield* collector.finish();
  }
  return { count, records };
}

function collectorFor({ end }: Stage, spareCount?: number): Sorter | Grouper {
  return end.kind === 'sort' ? new Sorter(end, spareCount) : new Grouper(end);
}

function passes({ transforms }: Stage, record: ResultRecord): boolean {
  for (const transform of transforms) if (!transform(record)) return false;
  return true;
}

/** Returns false if a load needs the document, and there is none. */
function fill(record: ResultRecord, loads: readonly Load[], row: Row, document: Document | undefined): boolean {
  const memory = new MemoryLimit();
  for (const load of loads) {
    if (!fillSlot(record, load, row, document)) return false;
    memory.add([record[load.slot]]);
  }
  return true;
}

function fillSlot(record: ResultRecord, load: Load, row: Row, document: Document | undefined): boolean {
  const { slot, location, field } = load;
  if (field !== undefined) {
    row.seek(field.number);
    if (!row.next()) return true;
    if (row.kind === SORT_TEXT) record[slot] = row.text();
    if (row.kind === SORT_NUMBER) record[slot] = numberOfSortable(row.text());
    if (row.kind !== SORT_OMITTED) return true;
  }
  if (location === undefined) return true;
  if (document === undefined) return false;
  record[slot] = valueOf(firstItemAt(document, location));
  return true;
}
