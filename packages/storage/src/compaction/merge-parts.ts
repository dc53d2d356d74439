/** Divides a large merge into key ranges of similar size, which several threads can merge at the same time. */
import type { KeyRange } from '../key.ts';
import { partitionSeparator, successorKey } from '../sstable/separators.ts';
import { hasLargeBlocks } from '../sstable/table-meta.ts';
import { keyRangeOf } from '../version/key-ranges.ts';
import type { SortedRun } from '../version/version.ts';
import type { CompactionPlan } from './planner.ts';
import { estimateRangeBytes } from './range-size.ts';

/** Returns at most `threads` adjacent ranges that together are `plan.range`. Each has about a table's worth or more. */
export function mergePartsOf(plan: CompactionPlan, threads: number, tableBytes: number): KeyRange[] {
  const { inputs, range, why } = plan;
  const parts = Math.min(threads, Math.round(plan.bytes / tableBytes));
  if (parts < 2 || (why !== 'tier' && why !== 'bottom')) return [range];
  // Each thread would hold some large values in memory.
  if (inputs.some(({ tables }) => tables.some(({ table }) => hasLargeBlocks(table.meta)))) return [range];
  const sizes = inputs.map((run) => estimateRangeBytes([run], range));
  const starts = [range.from, ...cutsOf(inputs[sizes.indexOf(Math.max(...sizes))] as SortedRun, range, parts)];
  return starts.map((from, part) => keyRangeOf(from, starts[part + 1] ?? range.to));
}

/** Returns ascending keys inside the range that divide the run's index partitions evenly. */
function cutsOf({ tables }: SortedRun, { from, to }: KeyRange, parts: number): Uint8Array[] {
  const spans = tables.map(({ table }) => ({
    table,
    first: table.partitionOf(from, 0, from.length),
    end: to === undefined ? table.partitions : table.partitionOf(to, 0, to.length),
  }));
  const total = spans.reduce((sum, { first, end }) => sum + end - first, 0);
  const cuts: Uint8Array[] = [];
  let seen = 0;
  for (const { table, first, end } of spans) {
    for (let partition = first; partition < end; partition += 1) {
      seen += 1;
      if (seen === total || seen * parts < (cuts.length + 1) * total) continue;
      cuts.push(successorKey(partitionSeparator(table, partition)));
    }
  }
  return cuts;
}
