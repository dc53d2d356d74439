/** The result of a nemesis run, as data and as human-readable lines. */
import { formatRecordedWrites } from './write-log.ts';
import { formatEventLoopPause } from './faults/election-monitor.ts';
import type { TorcCliCommandResult, NemesisRing } from './faults/ring.ts';
import type { FaultInjectionCounts, FaultScheduler } from './faults/fault-scheduler.ts';
import type { CheckedKeyAndVersionCounts } from './final-check.ts';
import { type AnomalyKind, isForbiddenAnomaly, type ConsistencyAnomaly } from './key-history.ts';
import type { LargeCollectionCallStats, LargeCollectionLoad } from './large-load.ts';
import type { NemesisLoad } from './load.ts';
import type { LinearizabilityLoad } from './linearizability-load.ts';
import type { JobQueueLoad } from './queue-load.ts';
import type { LinearizabilityViolation } from './slot-history.ts';
import type { RingLayout } from '../processes/torc-ring.ts';

const MAX_LISTED = 20;

export interface NemesisReport {
  readonly seed: string;
  readonly layout: RingLayout;
  readonly nodes: number;
  readonly loadSeconds: number;
  /**
   * True if there was no violation, crash, failure, wrong reply, missed bound or election without a fault, the ring
   * converged, its replicas are equal, and all histories are linearizable.
   */
  readonly isSound: boolean;
  /**
   * The number of anomalies of each kind. Two kinds are allowed and are not violations: `behind` (a stale read at
   * `sloppy`) and `reordered` (a write accepted without a leader took effect out of real-time order).
   */
  readonly findings: Readonly<Record<AnomalyKind, number>>;
  readonly faults: Readonly<Record<string, FaultInjectionCounts>>;
  /** The faults that cannot be injected on this machine, with the reason. */
  readonly impossible: Readonly<Record<string, string>>;
  /**
   * Counts of acknowledged writes. `strict` and `sloppy` count them by consistency level. `hints` counts the `sloppy`
   * writes that were accepted without a leader. `total` also includes the writes of the linearizability workload.
   */
  readonly acknowledged: Readonly<Record<'total' | 'strict' | 'sloppy' | 'hints', number>>;
  readonly reads: { readonly strict: number; readonly sloppy: number };
  readonly unknown: number;
  readonly rejected: number;
  readonly answers: Readonly<Record<string, number>>;
  readonly slowestMs: number;
  /** The result of `torc converge`. Absent if an earlier step failed. */
  readonly converge: TorcCliCommandResult | undefined;
  readonly verify: TorcCliCommandResult | undefined;
  readonly keys: number;
  readonly versions: number;
  /**
   * Results of the check that expired keys are deleted. `written` is the number of acknowledged writes with a short
   * expiry time. `unswept` is the number of copies of those values that the nodes still store after all faults have
   * healed.
   */
  readonly expiry: { readonly written: number; readonly unswept: number | undefined };
  /**
   * Results of the linearizability workload. `answered` is the number of calls that got a reply, per command.
   * `disorders` describes each history that is not linearizable.
   */
  readonly ordered: {
    readonly answered: Readonly<Record<string, number>>;
    readonly unknown: number;
    readonly histories: number;
    readonly disorders: readonly string[];
  };
  /** Results of the job queues. `violations` describes the jobs that were lost or delivered twice. */
  readonly jobs: JobQueueLoad['totals'] & { readonly violations: readonly string[] };
  /** Results of the large transactions, scripts and commands. */
  readonly large: {
    readonly calls: Readonly<Record<string, LargeCollectionCallStats>>;
    readonly violations: readonly string[];
  };
  /** The total length of the calm periods, and the elections in them. */
  readonly elections: { readonly calmSeconds: number; readonly unprovoked: readonly string[] };
  /** The partial failures that the ring did not overcome in time. */
  readonly missedBounds: readonly string[];
  /** Describes the pause of a node's event loop that used the most CPU time. */
  readonly busiestPause: string;
  readonly violations: readonly ConsistencyAnomaly[];
  /** Descriptions of unexpected replies, which none of the injected faults can explain. */
  readonly complaints: readonly string[];
  /** Nodes that exited unexpectedly. */
  readonly crashes: readonly string[];
  /** Steps of the run that failed. */
  readonly failures: readonly string[];
  /** The operation histories of the first few keys on which violations were found. */
  readonly evidence: readonly string[];
  /** The folder with the nodes' data and logs, if they were kept. */
  readonly folder?: string;
}

/** The results of the final checks that follow the load. Checks after the first failed one have no result. */
export interface FinalCheckResults {
  readonly failures: string[];
  converge?: TorcCliCommandResult;
  verify?: TorcCliCommandResult;
  unswept?: number;
  verdict?: CheckedKeyAndVersionCounts;
  disorders: readonly LinearizabilityViolation[];
  queueViolations: readonly string[];
}

export interface NemesisRunState extends FinalCheckResults {
  readonly seed: string;
  readonly layout: RingLayout;
  readonly impossible: Readonly<Record<string, string>>;
  readonly loadMs: number;
  readonly ring: NemesisRing;
  readonly load: NemesisLoad;
  readonly ordered: LinearizabilityLoad;
  readonly queues: JobQueueLoad;
  readonly large: LargeCollectionLoad;
  readonly trouble: FaultScheduler;
}

export function nemesisReport(outcome: NemesisRunState): NemesisReport {
  const { ring, load, ordered, converge, verify, verdict, disorders, failures } = outcome;
  const findings = { lost: 0, stale: 0, risen: 0, forged: 0, countedTwice: 0, behind: 0, reordered: 0 };
  for (const { fault } of load.violations) findings[fault] += 1;
  const violations = load.violations.filter(isForbiddenAnomaly);
  const crashes = ring.machines.flatMap((machine) => machine.crashes);
  const [strict, sloppy] = [load.count('write strict answered'), load.count('write sloppy answered')];
  const { calmMs, unprovoked } = outcome.trouble.elections;
  const large = { calls: Object.fromEntries(outcome.large.counts), violations: outcome.large.violations };
  const wrongData = [violations, load.complaints, disorders, outcome.queueViolations, large.violations];
  const wrongs = [...wrongData, unprovoked, outcome.trouble.missedBounds, crashes, failures];
  return {
    seed: outcome.seed,
    layout: outcome.layout,
    nodes: ring.machines.length,
    loadSeconds: round(outcome.loadMs / 1000),
    isSound: verify?.isOk === true && outcome.unswept === 0 && wrongs.every(({ length }) => length === 0),
    findings,
    faults: Object.fromEntries(outcome.trouble.counts),
    impossible: outcome.impossible,
    acknowledged: { total: strict + sloppy + ordered.acknowledgedWrites, strict, sloppy, hints: load.hints },
    reads: { strict: load.count('read strict answered'), sloppy: load.count('read sloppy answered') },
    unknown: load.count('write strict unknown') + load.count('write sloppy unknown'),
    rejected: load.count('write strict rejected') + load.count('write sloppy rejected'),
    answers: Object.fromEntries([...load.counts].sort(([a], [b]) => (a < b ? -1 : 1))),
    slowestMs: round(load.slowestMs),
    converge,
    verify,
    keys: verdict?.keys ?? 0,
    versions: verdict?.versions ?? 0,
    expiry: { written: load.expiring, unswept: outcome.unswept },
    ordered: {
      answered: Object.fromEntries(ordered.answered),
      unknown: ordered.unknown,
      histories: ordered.histories.length,
      disorders: disorders.map(({ text }) => text),
    },
    jobs: { ...outcome.queues.totals, violations: outcome.queueViolations },
    large,
    elections: { calmSeconds: round(calmMs / 1000), unprovoked },
    missedBounds: outcome.trouble.missedBounds,
    busiestPause: busiestPause(ring),
    violations,
    complaints: load.complaints,
    crashes,
    failures,
    evidence: [
      ...formatRecordedWrites(load, new Set(violations.slice(0, MAX_LISTED).map(({ key }) => key))),
      ...disorders.slice(0, MAX_LISTED).flatMap(({ evidence }) => evidence),
    ],
  };
}

function busiestPause({ machines }: NemesisRing): string {
  const pauses = machines.flatMap((machine) => machine.pauses().map((pause) => ({ ...pause, name: machine.name })));
  const [pause] = pauses.sort((a, b) => b.cpuMs - a.cpuMs);
  return pause === undefined
    ? 'none'
    : `${new Date(pause.endMs).toISOString()} ${pause.name} ${formatEventLoopPause(pause)}`;
}

/** Formats any problems, followed by a summary table. */
export function reportLines(report: NemesisReport): string[] {
  const wrongs = [
    report.failures,
    report.crashes,
    report.violations.map(({ fault, key, text }) => `${fault}: ${key}: ${text}`),
    report.complaints.map((text) => `wrong answer: ${text}`),
    report.ordered.disorders,
    report.jobs.violations,
    report.large.violations,
    report.elections.unprovoked,
    report.missedBounds,
  ];
  return summaryLines(rowsOf(report), wrongs, report.folder);
}

/**
 * Formats the first few lines of each list of problems, a table, and the folder if it was kept. The problems come
 * first, so that a truncated log still shows them.
 */
export function summaryLines(
  rows: readonly Row[],
  wrongs: readonly (readonly string[])[],
  folder: string | undefined,
): string[] {
  const width = Math.max(...rows.map(([name]) => name.length));
  return [
    ...wrongs.flatMap((lines) => lines.slice(0, MAX_LISTED)),
    ...rows.map(([name, value]) => `${name.padEnd(width)}  ${value}`),
    ...(folder === undefined ? [] : [`data and logs are kept in ${folder}`]),
  ];
}

export type Row = readonly [string, string | number];

function rowsOf(report: NemesisReport): Row[] {
  const { findings, acknowledged, reads, ordered, jobs, large, elections } = report;
  const calls = Object.entries(ordered.answered).map(([name, count]) => `${count} ${name}`);
  const plain = `${acknowledged.strict} at strict, ${acknowledged.sloppy} at sloppy (${acknowledged.hints} said to be hints)`;
  return [
    ['seed', report.seed],
    ['nodes', report.nodes],
    ['layout', report.layout],
    ['load', `${report.loadSeconds} s`],
    ...faultRows(report),
    ['acknowledged writes', acknowledged.total],
    ['plain writes', `${plain}; ${report.unknown} unknown, ${report.rejected} rejected`],
    ['plain reads', `${reads.strict} at strict, ${reads.sloppy} at sloppy`],
    ['ordered calls', `${calls.join(', ')}; ${ordered.unknown} unknown`],
    ['jobs', `${jobs.pushed} pushed and ${jobs.taken} taken in ${jobs.queues} queues; ${jobs.unknown} calls unknown`],
    ...Object.entries(large.calls).map(
      ([name, { answered, failed, slowestMs }]): Row => [
        `large ${name}`,
        `${answered} answered in at most ${slowestMs} ms, ${failed} failed`,
      ],
    ),
    ['busiest pause', report.busiestPause],
    ['slowest answer', `${report.slowestMs} ms`],
    ['torc converge --wait', commandText(report.converge)],
    ['torc verify', commandText(report.verify)],
    ['keys judged', `${report.keys}, with ${report.versions} siblings`],
    ['expiring values', `${report.expiry.written} written, ${report.expiry.unswept ?? 'unknown'} still stored`],
    ['lost', findings.lost],
    ['stale', findings.stale],
    ['risen', findings.risen],
    ['forged', findings.forged],
    ['counted twice', findings.countedTwice],
    ['not linearizable', `${ordered.disorders.length} of ${ordered.histories} histories`],
    ['violations in queues', jobs.violations.length],
    ['violations in large keys', large.violations.length],
    ['elections without a fault', `${elections.unprovoked.length} in ${elections.calmSeconds} s of calm`],
    ['missed bounds', report.missedBounds.length],
    ['crashes', report.crashes.length],
    ['allowed', `${findings.behind} behind at sloppy, ${findings.reordered} reordered by stamps`],
    ['verdict', report.isSound ? 'sound' : 'VIOLATED'],
  ];
}

export function faultRows(report: Pick<NemesisReport, 'faults' | 'impossible'>): Row[] {
  return [
    ...Object.entries(report.faults).map(
      ([name, { tried, struck }]): Row => [`fault ${name}`, tried === 0 ? 'NOT TRIED' : `${struck} of ${tried} struck`],
    ),
    ...Object.entries(report.impossible).map(([name, why]): Row => [`fault ${name}`, `NOT POSSIBLE HERE: ${why}`]),
  ];
}

export function commandText(result: TorcCliCommandResult | undefined): string {
  if (result === undefined) return 'not run';
  return `${result.isOk ? '' : 'FAILED '}after ${result.seconds} s: ${result.output}`;
}

function round(value: number): number {
  return Math.round(value * 10) / 10;
}
