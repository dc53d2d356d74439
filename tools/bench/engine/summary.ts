/** Summarizes the rounds of the engine benchmark: medians and ranges, per-round ratios and costs. */
import { ratioMinMedianMax, minMedianMaxOf, type MinMedianMax } from '../statistics.ts';
import { keyBytes } from './data.ts';
import type { FillMeasurement, Measurement } from './protocol.ts';
import type { WorkloadResult } from './rounds.ts';
import type { WorkloadName } from './workloads.ts';
import type { StoreName } from './stores/names.ts';

type ByStore<Value> = Readonly<Partial<Record<StoreName, Value>>>;

export interface WorkloadSummary {
  readonly row: WorkloadName;
  readonly valueBytes: number;
  readonly opsPerSec: ByStore<MinMedianMax>;
  /** Torc's throughput divided by each store's. Absent if either was not measured. */
  readonly torcOver: ByStore<MinMedianMax>;
  /**
   * For each store, the name of the API that was measured. A store may have several APIs for a workload, and the
   * fastest is used.
   */
  readonly ways: ByStore<string>;
  /**
   * Each store's longest event-loop stall in any round. Absent for workloads in which the benchmark's own code blocks
   * the event loop.
   */
  readonly stallMs: ByStore<number>;
  /**
   * Each store's resource costs, such as write and space amplification. Present only for the workloads that fill an
   * empty store.
   */
  readonly cost?: ByStore<FillCost>;
}

/** The costs of filling a store, each as the median over the rounds. */
export interface FillCost {
  /** Bytes written to disk for each byte of key and value. */
  readonly writeAmplification: number;
  /** Bytes taken up on disk for each byte of key and value. */
  readonly spaceAmplification: number;
  readonly memoryBytesPerKey: number;
}

export function summarise(results: readonly WorkloadResult[]): readonly WorkloadSummary[] {
  return results.map((result) => {
    const torc = result.stores.torc;
    const cost = byStore(result, (measured) => fillCost(measured, result));
    return {
      row: result.row,
      valueBytes: result.valueBytes,
      opsPerSec: byStore(result, (measured) => minMedianMaxOf(rates(measured))),
      torcOver: byStore(result, (measured, name) =>
        name === 'torc' || torc === undefined ? undefined : ratioMinMedianMax(rates(torc), rates(measured)),
      ),
      ways: byStore(result, ([first]) => first?.way),
      stallMs: byStore(result, (measured) => longestStall(measured)),
      ...(Object.keys(cost).length === 0 ? {} : { cost }),
    };
  });
}

function rates(measured: readonly Measurement[]): readonly number[] {
  return measured.map(({ opsPerSec }) => opsPerSec);
}

function longestStall(measured: readonly Measurement[]): number | undefined {
  const stalls = measured.flatMap(({ stallMs }) => (stallMs === undefined ? [] : [stallMs]));
  return stalls.length === 0 ? undefined : Math.max(...stalls);
}

function fillCost(measured: readonly (Measurement | FillMeasurement)[], result: WorkloadResult): FillCost | undefined {
  const fills = measured.filter((one): one is FillMeasurement => 'diskBytes' in one);
  if (fills.length === 0) return undefined;
  const userBytes = result.keys * (keyBytes + result.valueBytes);
  const median = (value: (fill: FillMeasurement) => number): number =>
    minMedianMaxOf(fills.map((fill) => value(fill))).median;
  return {
    writeAmplification: median((fill) => fill.writtenBytes) / userBytes,
    spaceAmplification: median((fill) => fill.diskBytes) / userBytes,
    memoryBytesPerKey: median((fill) => fill.memoryBytes) / result.keys,
  };
}

function byStore<Value>(
  result: WorkloadResult,
  value: (measured: readonly (Measurement | FillMeasurement)[], name: StoreName) => Value | undefined,
): Partial<Record<StoreName, Value>> {
  const entries = (Object.keys(result.stores) as StoreName[]).map(
    (name) => [name, value(result.stores[name] ?? [], name)] as const,
  );
  return Object.fromEntries(entries.filter(([, found]) => found !== undefined));
}
