/**
 * The source of an index's rows: the client's node reads every document under the prefixes, and derives its row. The
 * commands see only partial results and counts, so they do not depend on where the rows come from.
 */
import type { Steps } from '@torc/json/steps';
import { quoted, refuse } from '@torc/search/errors';
import type { Schema } from '@torc/search/index/schema';
import { matches } from '@torc/search/query/match';
import { StatisticsCounter } from '@torc/search/query/statistics';
import type { DocumentCounts } from '@torc/search/requests/info';
import { type PartialResult, PartitionScan } from '@torc/search/results/execution';
import type { Pipeline } from '@torc/search/results/pipeline';
import { DocumentReader, type IndexedDocument } from './document-reader.ts';
import type { SearchRun } from './search-run.ts';

/** Scores need the statistics of all rows first. Matches up to this size are kept meanwhile, and not read again. */
const MAX_KEPT_MATCH_BYTES = 8 * 1024 * 1024;
/** An estimate of the memory that a kept match takes apart from its bytes. */
const MATCH_OVERHEAD_BYTES = 1024;

/** Runs the first stage of a pipeline on all rows. For `spareCount`, see `ScanOptions`. */
export async function scanIndex(run: SearchRun, pipeline: Pipeline, spareCount = 0): Promise<PartialResult[]> {
  const { schema, scorer, earlyLoads, lateLoads, loadsAll } = pipeline;
  const loaded = [...earlyLoads, ...lateLoads].flatMap(({ location }) => location ?? []);
  const reader = new DocumentReader(run, schema, loadsAll ? 'all' : loaded);
  const measured = scorer === undefined ? undefined : await measure(reader, pipeline);
  const scan = new PartitionScan(pipeline, { spareCount, ...(measured && { statistics: measured.statistics }) });
  const offer = (found: IndexedDocument): void => {
    refuseFailedString(schema, found);
    scan.offer(found.name, found.stamp, found.row, found.document);
  };
  if (measured?.kept === undefined) await reader.readAll(offer);
  else await run.steps(measured.kept.values().map(offer) as Steps);
  return [scan.finish()];
}

/** `kept` has all matches, or is `undefined` if they are too large. */
async function measure(
  reader: DocumentReader,
  { schema, query: { filter } }: Pipeline,
): Promise<{ statistics: StatisticsCounter; kept: readonly IndexedDocument[] | undefined }> {
  const statistics = new StatisticsCounter(filter);
  let kept: IndexedDocument[] | undefined = [];
  let keptBytes = 0;
  await reader.readAll((found) => {
    refuseFailedString(schema, found);
    const { name, row, sizeBytes } = found;
    if (kept !== undefined && !row.hasFailed && matches(filter, row)) {
      kept.push(found);
      keptBytes += MATCH_OVERHEAD_BYTES + name.length + row.bytes.length + sizeBytes;
      if (keptBytes > MAX_KEPT_MATCH_BYTES) kept = undefined;
    }
    statistics.add(row);
  });
  return { statistics, kept };
}

/** Redis omits a hash or a JSON document that it cannot index. Strings are Torc's own source, and omit no match. */
function refuseFailedString({ source }: Schema, { name, row }: IndexedDocument): void {
  if (source !== 'JSONSTRING' || !row.hasFailed) return;
  const reason = 'an indexed field has another type, or it is not JSON or has an unpaired surrogate';
  refuse(`the string ${quoted(name)} cannot be searched: ${reason}; rewrite or delete it`);
}

export async function countDocuments(run: SearchRun, schema: Schema): Promise<DocumentCounts> {
  const counts = { indexedCount: 0, failedCount: 0 };
  await new DocumentReader(run, schema).readAll(({ row }) => {
    counts[row.hasFailed ? 'failedCount' : 'indexedCount'] += 1;
  });
  return counts;
}
