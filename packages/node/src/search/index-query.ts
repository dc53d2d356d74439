/** Runs the part of a search that needs rows, on one reader (`docs/internals/search.md#queries`). */
import { CodecError, DamageError } from '@torc/base/errors';
import { winningSiblingStamp, winningSiblingValueOffset } from '@torc/base/record/encoded-record';
import { FAILED_ROWS, isPendingRow } from '@torc/base/row-terms';
import { quoted, refuse } from '@torc/search/errors';
import type { Document } from '@torc/search/index/document';
import { Row } from '@torc/search/index/row';
import { deriveRowForQuery } from '@torc/search/index/row-builder';
import { coversKey } from '@torc/search/index/schema';
import { EVERY_ROW, type Plan, planCandidates, singleTerm } from '@torc/search/query/plan';
import { plansToCount, type Statistics } from '@torc/search/query/score';
import { StatisticsCounter } from '@torc/search/query/statistics';
import { EVERYTHING } from '@torc/search/query/tree';
import type { DocumentCounts } from '@torc/search/requests/info';
import type { IndexAnswer, IndexTask } from '@torc/search/requests/tasks';
import { PartitionScan } from '@torc/search/results/execution';
import type { Pipeline } from '@torc/search/results/pipeline';
import type { ResultRecord } from '@torc/search/results/record';
import type { EngineKey } from '@torc/storage/key';
import type { StoredEntry } from '@torc/storage/term-index/postings';
import type { KnownIndex } from './known-indexes.ts';
import { documentKeyOfRow, nameOfRow, type RowReader } from './row-reader.ts';
import type { IndexParts } from './row-writer.ts';
import type { SlicedWork } from './sliced-work.ts';
import { type Selection, selectionOf } from './stored-documents.ts';

/** Published in `docs/reference/limits.md`. The statistics of more rows are estimated from the lists. */
const MAX_MEASURED_ROWS = 4096;
const SAMPLE = { rows: 256, keepMs: 1000 };

/** Returns false if it needs the document, and is then called again with it. */
type RowConsumer = (name: string, stamp: number, row: Row, document?: Document) => boolean;

export interface QueryContext {
  readonly index: KnownIndex;
  readonly reader: RowReader;
  readonly work: SlicedWork;
  /** See `planCandidates`. */
  readonly areCompleted: boolean;
  /** Called with the key of a row that has outlived its document. */
  readonly onExpired: ((key: EngineKey) => Promise<void>) | undefined;
}

export class IndexQuery {
  readonly #parts: IndexParts;
  readonly #context: QueryContext;
  readonly #nowMs: number;
  #selection: Selection;
  #loadsAll = false;

  constructor(parts: IndexParts, context: QueryContext) {
    this.#parts = parts;
    this.#context = context;
    this.#nowMs = parts.deps.clock.wallMs();
    this.#selection = { ...context.index.selection, atMs: this.#nowMs };
  }

  async count(): Promise<DocumentCounts> {
    const counts = { indexedCount: 0, failedCount: 0 };
    await this.#visit(this.#planOf(EVERYTHING, true), (_name, _stamp, row) => {
      counts[row.hasFailed ? 'failedCount' : 'indexedCount'] += 1;
      return true;
    });
    return counts;
  }

  async measure({ query: { filter } }: Pipeline): Promise<Statistics> {
    const { reader } = this.#context;
    const estimate = await this.#estimate();
    if (estimate !== undefined && (await reader.hasLists())) {
      const candidateCounts: number[] = [];
      for (const plan of plansToCount(filter)) candidateCounts.push((await reader.estimate(plan)) ?? 0);
      return { rowCount: estimate.rowCount, totalLength: estimate.totalLength, candidateCounts };
    }
    const counter = new StatisticsCounter(filter);
    await this.#visit(this.#planOf(EVERYTHING, false), (_name, _stamp, row) => {
      counter.add(row);
      return true;
    });
    return { rowCount: counter.rowCount, totalLength: counter.totalLength, candidateCounts: counter.candidateCounts };
  }

  async scan(pipeline: Pipeline, task: IndexTask): Promise<IndexAnswer> {
    const { schema, scorer, query, earlyLoads, lateLoads, loadsAll } = pipeline;
    const { work } = this.#context;
    const statistics = scorer && (task.statistics ?? (await this.measure(pipeline)));
    const scan = new PartitionScan(pipeline, { spareCount: task.spareCount, ...(statistics && { statistics }) });
    const loaded = [...earlyLoads, ...lateLoads].flatMap(({ location }) => location?.text ?? []);
    this.#selection = selectionOf(schema.source, [...this.#selection.fields.keys(), ...loaded], this.#nowMs);
    this.#loadsAll = loadsAll;
    // Redis omits a hash or a JSON document that it cannot index. Strings are Torc's own source, and omit no match.
    const refusesFailed = schema.source === 'JSONSTRING';
    await this.#visit(this.#planOf(query.filter, refusesFailed), (name, stamp, row, document) => {
      if (!(refusesFailed && row.hasFailed)) return scan.offer(name, stamp, row, document);
      const reason = 'an indexed field has another type, or it is not JSON or has an unpaired surrogate';
      return refuse(`the string ${quoted(name)} cannot be searched: ${reason}; rewrite or delete it`);
    });
    const partial = scan.finish();
    const records: ResultRecord[] = [];
    for (const record of partial.records) {
      records.push(record);
      if (work.isDue()) await work.pause();
    }
    return { kind: 'partial', count: partial.count, records };
  }

  #planOf(filter: Pipeline['query']['filter'], withFailed: boolean): Plan {
    const plan = planCandidates(filter, this.#nowMs, this.#context.areCompleted);
    return withFailed ? { kind: 'union', children: [plan, singleTerm(FAILED_ROWS)] } : plan;
  }

  /** Resolves to `undefined` if the index is small, or has no lists. */
  async #estimate(): Promise<KnownIndex['estimate']> {
    const { index, reader } = this.#context;
    const nowMs = this.#parts.deps.ports.clock.monotonicMs();
    if (index.estimate !== undefined && nowMs < index.estimate.untilMs) return index.estimate;
    const rowCount = (await reader.estimate(EVERY_ROW)) ?? 0;
    if (rowCount <= MAX_MEASURED_ROWS) return undefined;
    let [count, sum] = [0, 0];
    await reader.visit(undefined, (cursor) => {
      const row = rowAt(cursor);
      if (row?.hasFailed === false) [count, sum] = [count + 1, sum + row.length];
      return count === SAMPLE.rows;
    });
    const totalLength = rowCount * Math.max(1, sum / Math.max(1, count));
    return (index.estimate = { rowCount, totalLength, untilMs: nowMs + SAMPLE.keepMs });
  }

  #visit(plan: Plan, consume: RowConsumer): Promise<void> {
    const { index, reader } = this.#context;
    return reader.visit(plan, (cursor) => {
      const name = nameOfRow(cursor);
      const row = rowAt(cursor);
      const validUntilMs = row?.validUntilMs ?? 0;
      const isOutdated = validUntilMs !== 0 && validUntilMs <= this.#nowMs;
      if (isOutdated) this.#parts.deps.recordStore.clockSaver.noteExpired(validUntilMs);
      else if (row !== undefined && consume(name, winningSiblingStamp(cursor.recordBytes, cursor.recordStart), row))
        return false;
      return this.#consumeDocument(name, documentKeyOfRow(index.db, cursor), isOutdated, consume);
    });
  }

  /** The document may be newer than the stored row, so its row is derived again. */
  async #consumeDocument(name: string, key: EngineKey, isOutdated: boolean, consume: RowConsumer): Promise<false> {
    const { index, onExpired, work } = this.#context;
    if (!coversKey(index.schema, name)) return false;
    const found = await this.#parts.documents.load(key, this.#selection, this.#loadsAll ? work : undefined);
    if (found !== undefined) {
      const { row, document } = await work.steps(deriveRowForQuery(index.schema, name, found.document));
      consume(name, found.stamp, row, document);
    } else if (isOutdated) await onExpired?.(key);
    return false;
  }
}

/** Returns `undefined` for a pending row. */
function rowAt({ recordBytes, recordStart, recordEnd }: StoredEntry): Row | undefined {
  const start = winningSiblingValueOffset(recordBytes, recordStart);
  try {
    return isPendingRow(start, recordEnd) ? undefined : new Row(recordBytes, start, recordEnd);
  } catch (error) {
    throw error instanceof CodecError ? new DamageError('a row of a search index', 0, error.message) : error;
  }
}
