/**
 * The nemesis test of commands across slots: transfers and backups run while faults are injected. After healing, no
 * lock, intent or commit record may be left, and the books must be right (`books.ts`).
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../until.ts';
import type { NemesisRing } from '../faults/ring.ts';
import { type FaultyRing, type FaultyRingOptions, runOnFaultyRing } from '../faulty-ring.ts';
import { commandText, faultRows, type NemesisReport, type Row, summaryLines } from '../report.ts';
import { BackupLoad } from './backup-load.ts';
import { checkBooks, readBooks, TOTAL } from './books.ts';
import { type CallCounts, TransferLoad } from './transfer-load.ts';

const IDLE_WITHIN_MS = 30_000;
const MAX_FAILED_BACKUPS_LISTED = 5;

export interface TransferRunOptions extends FaultyRingOptions {
  readonly clients: number;
  readonly thinkMs: number;
  /** The pause before each backup. */
  readonly backupPauseMs: number;
  /** If a slow machine has not reached these counts in time, the run continues, for up to ten times its duration. */
  readonly least?: { readonly faults: number; readonly transfers: number };
}

/** The results of the checks after healing. Those after a failed step are absent. */
interface Ending extends Partial<Pick<NemesisReport, 'converge' | 'verify'>> {
  /** The nodes that still have a running command, a lock, an intent or a commit record. */
  readonly nodesWithLeftovers?: number;
  readonly books?: { readonly total: number; readonly entries: number };
  readonly violations: readonly string[];
}

export interface TransferReport
  extends Ending,
    Pick<NemesisReport, 'seed' | 'nodes' | 'loadSeconds' | 'isSound' | 'faults' | 'impossible' | 'folder'> {
  readonly calls: Readonly<Record<string, CallCounts>>;
  readonly errors: Readonly<Record<string, number>>;
  readonly acknowledgedTransfers: number;
  readonly backups: BackupLoad['counts'] & Pick<BackupLoad, 'failures' | 'violations'>;
}

export function runTransfers(options: TransferRunOptions): Promise<TransferReport> {
  const { seed, nodes, clients, thinkMs } = options;
  return runOnFaultyRing<TransferReport>(options, [], async (parts) => {
    const { ring, random, trouble, impossible } = parts;
    const load = new TransferLoad({ ports: ring.ports, random: random.fork('load'), clients, thinkMs });
    const backups = new BackupLoad(parts, load);
    await load.create();
    const loadSeconds = await runLoadWithFaults(parts, load, backups, options);
    options.progress?.('torc converge --wait, torc verify, and reading the books');
    const ending = trouble.failures.length > 0 ? { violations: trouble.failures } : await runFinalChecks(ring, load);
    const violations = [
      ...ring.machines.flatMap(({ crashes }) => crashes),
      ...ending.violations,
      ...load.violations,
      ...trouble.elections.unprovoked,
      ...trouble.missedBounds,
      ...(backups.counts.checked === 0 ? ['no backup succeeded'] : []),
      ...(load.acknowledgedTransfers === 0 ? ['no transfer succeeded'] : []),
      ...((load.counts.get('audit')?.acknowledged ?? 0) === 0 ? ['no atomic read succeeded'] : []),
    ];
    return {
      seed,
      nodes,
      loadSeconds,
      isSound: violations.length === 0 && backups.violations.length === 0,
      faults: Object.fromEntries(trouble.counts),
      impossible,
      calls: Object.fromEntries([...load.counts].sort(([a], [b]) => a.localeCompare(b))),
      errors: Object.fromEntries(load.errors),
      acknowledgedTransfers: load.acknowledgedTransfers,
      backups: { ...backups.counts, failures: backups.failures, violations: backups.violations },
      ...ending,
      violations,
    };
  });
}

/** Returns the elapsed time in seconds. */
async function runLoadWithFaults(
  { random, trouble }: FaultyRing,
  load: TransferLoad,
  backups: BackupLoad,
  { seconds, backupPauseMs, least, signal, progress }: TransferRunOptions,
): Promise<number> {
  const beganMs = performance.now();
  const elapsed = (): number => Math.round((performance.now() - beganMs) / 1000);
  const needsMore = (): boolean =>
    least !== undefined && (trouble.struck < least.faults || load.acknowledgedTransfers < least.transfers);
  load.begin();
  backups.begin(random.fork('backups'), backupPauseMs);
  trouble.begin();
  while (elapsed() < (needsMore() ? 10 : 1) * seconds && signal?.aborted !== true && trouble.failures.length === 0) {
    await sleep(Math.min(Math.max(seconds - elapsed(), 1), 5) * 1000);
    const done = `${load.acknowledgedTransfers} transfers acknowledged, ${backups.counts.checked} backups checked`;
    const violations = load.violations.length + backups.violations.length;
    progress?.(`${elapsed()} s of ${seconds}: ${done}, ${trouble.struck} faults, ${violations} violations`);
  }
  // The transfers continue until the last backup has ended.
  await Promise.all([trouble.finish(), backups.finish()]);
  await load.finish();
  return elapsed();
}

async function runFinalChecks(ring: NemesisRing, load: TransferLoad): Promise<Ending> {
  const converge = await ring.converge();
  if (!converge.isOk) return { converge, violations: ['the ring did not converge'] };
  let reports: (string | undefined)[] = [];
  const isIdle = async (): Promise<boolean> => {
    reports = await Promise.all(ring.machines.map(leftoversOf));
    return reports.every((report) => report === undefined);
  };
  if (!(await until('the nodes are idle', IDLE_WITHIN_MS, isIdle).catch(() => false))) {
    const violations = reports.filter((report) => report !== undefined);
    return { converge, nodesWithLeftovers: violations.length, violations };
  }
  const checked = { converge, nodesWithLeftovers: 0, verify: await ring.verify() };
  const violations = checked.verify.isOk ? [] : ['torc verify failed'];
  try {
    const books = await readBooks(ring.ports[0] as number);
    const total = [...books.balances.values()].reduce((sum, balance) => sum + balance, 0);
    violations.push(...checkBooks(books, load.expectFromNow()()));
    // The workload tolerates BUSY replies, so verify that the accounts can be locked again after healing.
    await load.requireAudit();
    return { ...checked, books: { total, entries: books.entries.length }, violations };
  } catch (error) {
    return { ...checked, violations: [...violations, `the last reads failed: ${String(error)}`] };
  }
}

/** Describes the commands, locks and records that a node still has, if any. */
async function leftoversOf(machine: NemesisRing['machines'][number]): Promise<string | undefined> {
  const ring = (await machine.status())?.ring;
  if (ring === undefined) return `${machine.name} does not report its status`;
  if (ring.crossSlot === undefined) return undefined;
  const { running, waiting, locks, intents, commitRecords, partitionsInDoubt } = ring.crossSlot;
  const count = running + waiting + locks + intents + commitRecords + partitionsInDoubt;
  return count === 0 ? undefined : `${machine.name} is not idle after healing: ${JSON.stringify(ring.crossSlot)}`;
}

/** Formats any violations, followed by a summary table. */
export function transferReportLines(report: TransferReport): string[] {
  const { backups, books, violations } = report;
  const errors = Object.entries(report.errors).map(([code, count]) => `${count} ${code}`);
  const rows: Row[] = [
    ['seed', report.seed],
    ['nodes', report.nodes],
    ['load', `${report.loadSeconds} s`],
    ...faultRows(report),
    ...Object.entries(report.calls).map(
      ([kind, { acknowledged, aborted, rejected, unknown }]): Row => [
        `calls: ${kind}`,
        `${acknowledged} acknowledged, ${aborted} aborted, ${rejected} rejected, ${unknown} unknown`,
      ],
    ),
    ['errors (allowed)', errors.join(', ') || 'none'],
    ['transfers', `${report.acknowledgedTransfers} acknowledged, ${books?.entries ?? 'unknown'} in the ledgers`],
    ['final total', `${books?.total ?? 'unknown'} of ${TOTAL}`],
    ['backups', `${backups.checked} checked (${backups.inPause} taken while faults paused), ${backups.wrong} wrong`],
    ['failed backups (allowed)', backups.failures.length],
    ...backups.failures.slice(0, MAX_FAILED_BACKUPS_LISTED).map((text): Row => ['', text]),
    ['torc converge --wait', commandText(report.converge)],
    ['torc verify', commandText(report.verify)],
    ['nodes with locks or records', report.nodesWithLeftovers ?? 'unknown'],
    ['violations', violations.length + backups.violations.length],
    ['verdict', report.isSound ? 'sound' : 'VIOLATED'],
  ];
  return summaryLines(rows, [violations, backups.violations], report.folder);
}
