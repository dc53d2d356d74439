/** Formats the report of the pauses benchmark. */
import type { ClusterCommand } from '../cluster/load-connection.ts';
import type { LoadResult } from '../cluster/load.ts';
import { rateText, renderTable } from '../text.ts';
import type { PausesOptions } from './options.ts';
import { TARGET_MAX_STALL_MS, type ExplainedStall, MIN_STALL_MS, type PauseSummary } from './pause.ts';

export type LoadResults = Readonly<Record<ClusterCommand, LoadResult>>;

/** A node's background work during the load. */
export type BackgroundWorkCounts = Readonly<
  Record<'flushes' | 'compactions' | 'equalTrees' | 'differingTrees' | 'terms', number>
>;

export interface NodePauses extends BackgroundWorkCounts, PauseSummary {
  readonly name: string;
}

type Part = Exclude<keyof ExplainedStall, 'kind' | 'mostlyIn'>;

const SHOWN_STALLS = 4;

const FIGURES: Readonly<Record<string, (node: NodePauses) => number>> = {
  flushes: (node) => node.flushes,
  compactions: (node) => node.compactions,
  'comparisons of trees: equal': (node) => node.equalTrees,
  '  different': (node) => node.differingTrees,
  'new terms': (node) => node.terms,
  'garbage collections': (node) => node.collections,
  'longest collection': (node) => node.longestCollectionMs,
  '  by own time, at most': (node) => node.longestOwnCollectionMs,
  'longest stall': (node) => longest(node, 'ms'),
  '  by waits for a processor': (node) => longest(node, 'processorMs'),
  '  by waits for the disk': (node) => longest(node, 'diskMs'),
  '  by time on a processor': (node) => longest(node, 'ranMs'),
  '    of it stopped by a hypervisor': (node) => longest(node, 'stoppedMs'),
  '  by own time': (node) => longest(node, 'ownMs'),
  [`stalls over ${TARGET_MAX_STALL_MS} ms`]: (node) => node.stalls.filter(({ ms }) => ms > TARGET_MAX_STALL_MS).length,
  '  without waits': (node) =>
    node.stalls.filter(({ ownMs, stoppedMs }) => ownMs + stoppedMs > TARGET_MAX_STALL_MS).length,
  '  of own time': (node) => node.stalls.filter(({ ownMs }) => ownMs > TARGET_MAX_STALL_MS).length,
};

export function pausesReport(options: PausesOptions, loads: LoadResults, nodes: readonly NodePauses[]): string {
  const { minutes, keys, connections, pipeline } = options;
  const parts: readonly Part[] = ['atMs', 'ms', 'processorMs', 'diskMs', 'stoppedMs', 'ownMs', 'ranMs', 'collectingMs'];
  return [
    `Three nodes for ${minutes} min: ${keys} keys, ${connections} connections, pipelines of ${pipeline}. Times in ms\n`,
    renderTable(
      ['', 'a second', 'p50', 'p99', 'wrong replies'],
      Object.entries(loads).map(([name, load]) => [
        name,
        rateText(load.opsPerSec),
        ...[load.p50Ms, load.p99Ms, load.errors].map(shown),
      ]),
    ),
    `Own time is without waits for a processor and for the disk. Stalls below ${MIN_STALL_MS} ms count as 0\n`,
    renderTable(
      ['', ...nodes.map(({ name }) => name)],
      Object.entries(FIGURES).map(([name, figure]) => [name, ...nodes.map(figure).map(shown)]),
    ),
    'The stalls with the most own time\n',
    renderTable(
      ['node', 'began at', 'stall', 'processor wait', 'disk wait', 'stopped', 'own', 'ran', 'collecting', 'samples'],
      nodes.flatMap(({ name, stalls }) =>
        stalls
          .slice(0, SHOWN_STALLS)
          .map((stall) => [name, ...parts.map((part) => shown(stall[part])), stall.mostlyIn ?? '']),
      ),
    ),
    `Aim, no stall with more than ${TARGET_MAX_STALL_MS} ms of own time: ${verdictOf(nodes)}\n`,
  ].join('\n');
}

function verdictOf(nodes: readonly NodePauses[]): string {
  if (nodes.some((node) => longest(node, 'ownMs') > TARGET_MAX_STALL_MS)) return 'MISSED';
  const isShown = nodes.every(({ compactions, equalTrees }) => compactions > 0 && equalTrees > 0);
  return isShown ? 'met' : 'not shown, because a node did not compact, or compared no trees';
}

function longest({ stalls }: NodePauses, part: Part): number {
  return stalls.reduce((max, stall) => Math.max(max, stall[part]), 0);
}

function shown(value: number): string {
  return Number.isInteger(value) ? String(value) : value.toFixed(1);
}
