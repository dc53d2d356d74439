/** Summarizes the rounds of the latency benchmark: medians over the rounds, and ratios. */
import type { Counters } from '../counters.ts';
import { type MinMedianMax, minMedianMaxOf, ratioMinMedianMax } from '../statistics.ts';
import type { Contender } from './contenders.ts';
import type { Measurement } from './deployment.ts';
import type { Percentiles } from './schedule.ts';

export const SCENARIOS = ['settled', 'compaction', 'backup', 'restart', 'add'] as const;

export type Scenario = (typeof SCENARIOS)[number];

export const SCENARIO_DESCRIPTIONS: Readonly<Record<Scenario, string>> = {
  settled: 'after the warm-up',
  compaction: 'Torc only: while all nodes merge all their tables, as for torc compact',
  backup: 'Torc only: during a full torc backup create',
  restart: 'Torc only: from the moment when all nodes are ready after a restart',
  add: "Torc's rings only: while torc add adds a fourth node, and shards database 0",
};

export interface Round extends Measurement {
  readonly scenario: Scenario;
  readonly label: string;
  /** In the restart scenario, the time from starting the processes until all were ready. */
  readonly startMs?: number;
}

/** The medians of one contender's rounds in one scenario. */
export interface Row {
  readonly scenario: Scenario;
  readonly label: string;
  readonly requests: number;
  readonly set: Percentiles;
  readonly get: Percentiles;
  readonly lateness: Percentiles;
  readonly perRequest: Counters;
  /** Failed and unanswered requests in all rounds together. */
  readonly errors: number;
}

type Ratios = Readonly<Record<'p50' | 'p99' | 'p999', MinMedianMax>>;

export interface Comparison {
  readonly name: string;
  readonly set: Ratios;
  readonly get: Ratios;
}

export interface Summary {
  readonly rows: readonly Row[];
  /** Settled latency over that of a peer in the same round. */
  readonly overPeers: readonly Comparison[];
  /** Latency in another scenario over the contender's own median settled latency. */
  readonly overSettled: readonly Comparison[];
}

type Commands = Pick<Row, 'set' | 'get'>;

/** `rounds` must be in the order in which they were measured. */
export function summarize(
  contenders: readonly Pick<Contender, 'label' | 'peers'>[],
  rounds: readonly Round[],
): Summary {
  const roundsOf = (scenario: Scenario, label: string): readonly Round[] =>
    rounds.filter((round) => round.scenario === scenario && round.label === label);
  const groups = SCENARIOS.flatMap((scenario) => contenders.map(({ label }) => roundsOf(scenario, label)));
  const rows = groups.filter((group) => group.length > 0).map(rowOf);
  const overPeers = contenders.flatMap(({ label, peers }) =>
    peers.flatMap((peer) => compare(`${label} / ${peer}`, roundsOf('settled', label), roundsOf('settled', peer))),
  );
  const overSettled = rows.flatMap(({ scenario, label }) => {
    const settled = rows.find((row) => row.scenario === 'settled' && row.label === label);
    if (scenario === 'settled' || settled === undefined) return [];
    const own = roundsOf(scenario, label);
    return compare(`${label}, ${scenario} / settled`, own, Array<Commands>(own.length).fill(settled));
  });
  return { rows, overPeers, overSettled };
}

function rowOf(rounds: readonly Round[]): Row {
  const { scenario, label } = rounds[0] as Round;
  return {
    scenario,
    label,
    requests: minMedianMaxOf(rounds.map(({ requests }) => requests)).median,
    set: mediansOf(rounds.map(({ set }) => set)),
    get: mediansOf(rounds.map(({ get }) => get)),
    lateness: mediansOf(rounds.map(({ lateness }) => lateness)),
    perRequest: mediansOf(rounds.map(({ perRequest }) => perRequest)),
    errors: rounds.reduce((sum, { errors, unanswered }) => sum + errors + unanswered, 0),
  };
}

function mediansOf<T extends Counters>(rounds: readonly T[]): T {
  const medianOf = (name: string): number => minMedianMaxOf(rounds.map((round) => round[name] ?? 0)).median;
  return Object.fromEntries(Object.keys(rounds.at(-1) ?? {}).map((name) => [name, medianOf(name)])) as T;
}

/** Returns no comparison if either side was not measured. */
function compare(name: string, numerators: readonly Commands[], denominators: readonly Commands[]): Comparison[] {
  if (numerators.length === 0 || denominators.length === 0) return [];
  const ratiosOf = (command: keyof Commands): Ratios => {
    const ratio = (field: keyof Ratios): MinMedianMax =>
      ratioMinMedianMax(
        numerators.map((round) => round[command][field]),
        denominators.map((round) => round[command][field]),
      );
    return { p50: ratio('p50'), p99: ratio('p99'), p999: ratio('p999') };
  };
  return [{ name, set: ratiosOf('set'), get: ratiosOf('get') }];
}
