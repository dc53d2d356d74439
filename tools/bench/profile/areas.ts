/** Assigns each line of `perf report --sort dso,sym` to an area of the code. This file does no I/O. */
import { shortSymbolName } from './perf.ts';

/**
 * The regular expressions that assign each line of `perf report` to an area of the code. A line belongs to the first
 * area whose expression matches. Most expressions look for source paths, which appear in the report as part of the
 * symbol names of JIT-compiled functions.
 */
const PATTERNS = {
  kernel: /\[k\] /,
  runtime: /^(?!.*\/packages\/)/,
  lookup: /\/memtable\/|\/storage\/src\/(read|cache|key\.ts)|keyspace\.ts|base\/src\/(position|hash)\.ts/,
  leader: /\/(leader|routing|peers|transport)\//,
  RESP: /\/resp\//,
  records: /./,
} as const;

export type CodeArea = keyof typeof PATTERNS;

export const CODE_AREAS = Object.keys(PATTERNS) as readonly CodeArea[];

export interface SampledFunction {
  readonly percent: number;
  readonly area: CodeArea;
  readonly name: string;
}

/** Returns the sampled functions, most expensive first. Each function's share is summed over all processes. */
export function parsePerfReport(report: string): readonly SampledFunction[] {
  const byName = new Map<string, SampledFunction>();
  for (const [, share = '', line = ''] of report.matchAll(/^ *([\d.]+)% +.*?(\[[.k]\] .*?) *$/gm)) {
    const area = CODE_AREAS.find((one) => PATTERNS[one].test(line)) as CodeArea;
    const name = shortSymbolName(line.slice('[.] '.length));
    byName.set(name, { name, area, percent: Number(share) + (byName.get(name)?.percent ?? 0) });
  }
  return [...byName.values()].sort((a, b) => b.percent - a.percent);
}

export function percentByArea(sampled: readonly SampledFunction[]): Readonly<Record<CodeArea, number>> {
  const sums = Object.fromEntries(CODE_AREAS.map((area) => [area, 0])) as Record<CodeArea, number>;
  const all = sampled.reduce((sum, { percent }) => sum + percent, 0);
  for (const { area, percent } of sampled) sums[area] += (100 * percent) / all;
  return sums;
}
