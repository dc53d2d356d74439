/**
 * Runs a scenario. Reports which requests succeeded for the clients of each data centre in each phase, whether that
 * matches the expectations, and any violated guarantee.
 */
import type { Level } from '@torc/base/consistency-level';
import { FINAL_READ_CLIENT_NAME, type CompletedCall } from './call-log.ts';
import { ClusterRun } from './cluster-run.ts';
import { DC_LOSS_SCENARIO } from './scenarios/dc-loss.ts';
import { LAST_NODE_SCENARIO } from './scenarios/last-node.ts';
import type { ExpectedRequestOutcome, Scenario } from './scenarios/scenario.ts';

export const SCENARIOS: readonly Scenario[] = [DC_LOSS_SCENARIO, LAST_NODE_SCENARIO];

/**
 * Counts of request outcomes for one combination of scenario phase, client data centre, request kind and consistency
 * level.
 */
export interface PhaseRequestOutcomeCounts {
  readonly phase: string;
  readonly dc: string;
  readonly kind: 'read' | 'write';
  readonly level: Level;
  readonly asked: number;
  readonly applied: number;
  readonly rejected: number;
  /** Requests with an unknown outcome or no reply. */
  readonly open: number;
}

export interface ScenarioResult {
  readonly rows: readonly PhaseRequestOutcomeCounts[];
  /** Unmet expectations and violated guarantees. */
  readonly violations: readonly string[];
  readonly hash: string;
}

export async function runScenario(scenario: Scenario, print?: (line: string) => void): Promise<ScenarioResult> {
  const run = new ClusterRun({ plan: scenario.plan, ...(print === undefined ? {} : { print }) });
  const { violations, hash } = await run.run();
  const rows = rowsOf(scenario, run.log.calls, run.beganMs);
  return { rows, violations: [...violations, ...scenario.expects.flatMap((expected) => judge(expected, rows))], hash };
}

function rowsOf(
  { plan, phases }: Scenario,
  asked: readonly CompletedCall[],
  beganMs: number,
): readonly PhaseRequestOutcomeCounts[] {
  const dcs = new Map(plan.workload.clients.map(({ name, dc }) => [name, dc ?? 'any']));
  const placed = asked.flatMap((row) => {
    const [sentMs, endedMs] = [row.invoked.atMs - beganMs, row.replied.atMs - beganMs];
    const phase = phases.find(({ fromMs, toMs }) => sentMs >= fromMs && endedMs < toMs);
    const kind: PhaseRequestOutcomeCounts['kind'] = row.kind === 'read' ? 'read' : 'write';
    return phase === undefined || row.client === FINAL_READ_CLIENT_NAME
      ? []
      : [{ ...row, kind, phase: phase.name, dc: dcs.get(row.client) ?? 'any' }];
  });
  const groups = Map.groupBy(placed, ({ phase, dc, kind, level }) => `${phase} ${dc} ${kind} ${String(level)}`);
  return [...groups.values()].map((group) => {
    const { phase, dc, kind, level } = group[0] as (typeof group)[number];
    const count = (...outcomes: readonly string[]): number =>
      group.filter(({ answer }) => outcomes.includes(answer.outcome)).length;
    const counts = { applied: count('applied'), rejected: count('rejected'), open: count('unknown', 'silent') };
    return { phase, dc, kind, level, asked: group.length, ...counts };
  });
}

function judge(expected: ExpectedRequestOutcome, rows: readonly PhaseRequestOutcomeCounts[]): readonly string[] {
  const { phase, dc, kind, level, minApplied = 0, maxApplied = 1 } = expected;
  const row = rows.find((one) => one.phase === phase && one.dc === dc && one.kind === kind && one.level === level);
  const share = row === undefined ? 0 : row.applied / row.asked;
  if (share >= minApplied && share <= maxApplied) return [];
  const wanted = minApplied > 0 ? `at least ${minApplied}` : `at most ${maxApplied}`;
  const was = row === undefined ? 'no request completed' : `${row.applied} of ${row.asked} succeeded`;
  return [`${phase} the loss, ${kind}s of ${dc} at ${String(level)}: expected a success rate of ${wanted}, but ${was}`];
}
