/**
 * Runs one seed for tools and tests, and returns the result as plain data. Some seeds run twice and must produce
 * identical traces: a nondeterministic run cannot be replayed, so a difference is a violation. An unexpected exception
 * is also reported as a violation, so that it does not abort a batch of thousands of seeds.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { isLastWriteWinsKey } from './buckets.ts';
import { ClusterRun, type ClusterRunResult } from './cluster-run.ts';
import type { ClusterPlan } from './plan.ts';

/** One seed in this many is run twice, to check that the simulation is deterministic. */
const TWICE_EVERY = 5;

const MIN_NODES = 3;
const MIN_PARTITIONS = 8;
const MIN_OPERATIONS = 2000;
const MIN_FAULTS = 10;

export interface SeedResult extends Omit<ClusterRunResult, 'contended' | 'faults' | 'reached'> {
  readonly seed: number;
  /** The reasons why this run had too little activity to be a meaningful test; empty if it had enough. */
  readonly lacks: readonly string[];
  readonly isTwice: boolean;
  readonly contended: number;
  readonly faults: Readonly<Record<string, number>>;
  readonly reached: Readonly<Record<string, number>>;
}

export interface SeedRunOptions {
  readonly planted?: readonly PlantedBug[];
  readonly print?: (line: string) => void;
  /** Replaces the function that runs the plan. Used in tests of `runSeed`. */
  readonly run?: (plan: ClusterPlan) => Promise<ClusterRunResult>;
}

export function isDeterminismCheckSeed(seed: number): boolean {
  return seed % TWICE_EVERY === 0;
}

export async function runSeed(plan: ClusterPlan, options: SeedRunOptions = {}): Promise<SeedResult> {
  const { planted = [], print } = options;
  const run =
    options.run ??
    ((given: ClusterPlan) => new ClusterRun({ plan: given, planted, ...(print === undefined ? {} : { print }) }).run());
  try {
    const result = await run(plan);
    const isTwice = isDeterminismCheckSeed(plan.seed);
    const again = isTwice ? await (options.run?.(plan) ?? new ClusterRun({ plan, planted }).run()) : result;
    return summarize(plan, result, isTwice, again.hash);
  } catch (error) {
    return seedResultFromException(plan, error);
  }
}

function summarize(
  { seed, workload }: ClusterPlan,
  result: ClusterRunResult,
  isTwice: boolean,
  again: string,
): SeedResult {
  const { violations, contended, hash } = result;
  const differs = again === hash ? [] : [`two runs of this seed differ: hash ${hash}, then ${again}`];
  return {
    ...result,
    seed,
    violations: [...violations, ...differs],
    lacks: insufficientActivityWarnings(result, workload.usesDefaults),
    isTwice,
    contended: contended.length,
    faults: Object.fromEntries(result.faults),
    reached: Object.fromEntries(result.reached),
  };
}

/** Builds the result for a simulation run that threw an exception. The exception is reported as a violation. */
export function seedResultFromException({ seed, shape }: ClusterPlan, error: unknown): SeedResult {
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return {
    seed,
    violations: [`the run crashed: ${text}`],
    lacks: ['a completed run'],
    isTwice: false,
    nodes: shape.members.length,
    dcs: shape.copies.length,
    partitions: 2 ** shape.partitionBits,
    operations: { writes: 0, reads: 0, applied: 0, rejected: 0, unknown: 0, silent: 0 },
    contended: 0,
    registers: { legal: 0, illegal: 0, undecided: 0 },
    collections: {},
    faults: {},
    reached: {},
    virtualMs: 0,
    hash: '',
  };
}

/**
 * Lists the reasons why a run had too little activity to be a meaningful test. They are reported, but are not
 * violations. Clients that use the defaults leave the database with siblings alone.
 */
export function insufficientActivityWarnings(result: ClusterRunResult, usesDefaults = false): readonly string[] {
  const { nodes, partitions, contended, operations, faults, reached } = result;
  const asked = operations.reads + operations.writes;
  const struck = [...faults.values()].reduce((sum, count) => sum + count, 0);
  const branches = [...reached].filter(([, times]) => times > 0).map(([branch]) => branch);
  return [
    ...atLeast(MIN_NODES, nodes, 'nodes'),
    ...atLeast(MIN_PARTITIONS, partitions, 'partitions'),
    ...atLeast(1, contended.filter(isLastWriteWinsKey).length, 'contended keys in latest buckets'),
    ...atLeast(
      usesDefaults ? 0 : 1,
      contended.filter((key) => !isLastWriteWinsKey(key)).length,
      'contended keys in siblings buckets',
    ),
    ...atLeast(MIN_OPERATIONS, asked, 'operations'),
    ...atLeast(MIN_FAULTS, struck, 'faults'),
    ...atLeast(1, branches.filter((branch) => branch === 'memtable-flushed').length, 'flushes'),
    ...atLeast(1, branches.filter((branch) => branch.startsWith('compacted-')).length, 'compactions'),
  ];
}

function atLeast(least: number, count: number, what: string): readonly string[] {
  return count >= least ? [] : [`${count} ${what}, needs ${least}`];
}
