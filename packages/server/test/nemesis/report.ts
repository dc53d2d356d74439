/** What a run of the nemesis came to, as data and as lines for people. */
import type { Fault, Violation } from './key-history.ts';
import type { NemesisLoad } from './load.ts';
import type { OrderedLoad } from './ordered-load.ts';
import type { Verdict } from './run.ts';
import type { Disorder } from './slot-history.ts';
import type { Trouble } from './trouble.ts';

export interface NemesisReport {
  readonly seed: string;
  readonly nodes: number;
  readonly loadSeconds: number;
  /** Nothing lost, stale at strict or forged, every history linearizable, and no answer that no server may give. */
  readonly isSound: boolean;
  readonly faults: Readonly<Record<Fault, number>>;
  readonly trouble: Readonly<Record<string, number>>;
  readonly troubledSeconds: number;
  readonly acknowledged: { readonly strict: number; readonly quorum: number };
  readonly reads: { readonly strict: number; readonly quorum: number };
  readonly unknown: number;
  readonly rejected: number;
  readonly answers: Readonly<Record<string, number>>;
  readonly slowestMs: number;
  readonly keys: number;
  readonly versions: number;
  /** The load that has to be linearizable: answered calls by command, and the histories that are not. */
  readonly ordered: {
    readonly answered: Readonly<Record<string, number>>;
    readonly unknown: number;
    readonly histories: number;
    readonly disorders: readonly string[];
  };
  readonly violations: readonly Violation[];
  readonly complaints: readonly string[];
  readonly evidence: readonly string[];
  /** The data of the nodes, where they were kept. */
  readonly folders?: readonly string[];
}

export interface Outcome {
  readonly seed: string;
  readonly nodes: number;
  readonly loadMs: number;
  readonly load: NemesisLoad;
  readonly trouble: Trouble;
  readonly verdict: Verdict;
  readonly ordered: OrderedLoad;
  readonly disorders: readonly Disorder[];
}

export function nemesisReport({
  seed,
  nodes,
  loadMs,
  load,
  trouble,
  verdict,
  ordered,
  disorders,
}: Outcome): NemesisReport {
  const { violations, complaints, counts } = load;
  const count = (fault: Fault): number => violations.filter((violation) => violation.fault === fault).length;
  const faults = { lost: count('lost'), stale: count('stale'), forged: count('forged'), behind: count('behind') };
  return {
    seed,
    nodes,
    loadSeconds: round(loadMs / 1000),
    isSound: faults.lost + faults.stale + faults.forged + complaints.length + disorders.length === 0,
    faults,
    trouble: Object.fromEntries(trouble.counts),
    troubledSeconds: round(trouble.troubledMs / 1000),
    acknowledged: { strict: load.count('write strict answered'), quorum: load.count('write quorum answered') },
    reads: { strict: load.count('read strict answered'), quorum: load.count('read quorum answered') },
    unknown: load.count('write strict unknown') + load.count('write quorum unknown'),
    rejected: load.count('write strict rejected') + load.count('write quorum rejected'),
    answers: Object.fromEntries([...counts].sort(([a], [b]) => (a < b ? -1 : 1))),
    slowestMs: round(load.slowestMs),
    keys: verdict.keys,
    versions: verdict.versions,
    ordered: {
      answered: Object.fromEntries(ordered.answered),
      unknown: ordered.unknown,
      histories: ordered.histories.length,
      disorders: disorders.map(({ text }) => text),
    },
    violations,
    complaints,
    evidence: [...verdict.evidence, ...disorders.flatMap(({ evidence }) => evidence)],
  };
}

/** A table; and below it what is wrong, if anything is. */
export function reportLines(report: NemesisReport): string[] {
  const { faults, acknowledged, reads, trouble, ordered } = report;
  const calls = Object.entries(ordered.answered).map(([name, count]) => `${count} ${name}`);
  const struck = Object.entries(trouble).map(([kind, times]) => `${times} ${kind}`);
  const rows: readonly (readonly [string, string | number])[] = [
    ['seed', report.seed],
    ['nodes', report.nodes],
    ['load', `${report.loadSeconds} s`],
    ['trouble', `${struck.join(', ')}; ${report.troubledSeconds} s`],
    ['acknowledged writes', `${acknowledged.strict} strict, ${acknowledged.quorum} quorum`],
    ['writes of unknown outcome', report.unknown],
    ['rejected writes', report.rejected],
    ['reads', `${reads.strict} strict, ${reads.quorum} quorum`],
    ['slowest answer', `${report.slowestMs} ms`],
    ['keys judged', `${report.keys}, with ${report.versions} versions under contexts`],
    ['lost', faults.lost],
    ['stale at strict', faults.stale],
    ['forged', faults.forged],
    ['behind at quorum', faults.behind],
    ['calls judged for order', `${calls.join(', ')}; ${ordered.unknown} unknown`],
    ['not linearizable', `${ordered.disorders.length} of ${ordered.histories} histories`],
    ['verdict', report.isSound ? 'sound' : 'VIOLATED'],
  ];
  const width = Math.max(...rows.map(([name]) => name.length));
  const lines = rows.map(([name, value]) => `${name.padEnd(width)}  ${value}`);
  lines.push(...report.violations.slice(0, 20).map(({ fault, key, text }) => `${fault}: ${key}: ${text}`));
  lines.push(...report.complaints.slice(0, 20).map((text) => `wrong answer: ${text}`));
  lines.push(...ordered.disorders.slice(0, 20));
  if (report.folders !== undefined) lines.push(`the data are kept: ${report.folders.join(' ')}`);
  return lines;
}

function round(value: number): number {
  return Math.round(value * 10) / 10;
}
