/** Turns the counters in the nodes' consecutive reports into rates. */
import type { NodeLoadMetrics } from '@torc/dashboard/model';
import type { MemberHealthReport } from '../../health/member-report.ts';

/** A rate over a shorter time would be mostly noise, so the previous one is repeated. */
const MIN_SPAN_MS = 500;

type Rates = Pick<NodeLoadMetrics, Extract<keyof NodeLoadMetrics, `${string}PerSecond`> | 'cores'>;
type Counter = 'commands' | 'errors' | 'hits' | 'misses' | 'evictedKeys' | 'cpuMs';

interface Reading {
  readonly report: MemberHealthReport;
  readonly rates: Rates;
}

export class NodeLoadMeter {
  #readings: ReadonlyMap<string, Reading> = new Map();

  /** Returns each node's load. The rates are 0 for a node that has restarted or was absent from the previous call. */
  measure(reports: ReadonlyMap<string, MemberHealthReport>): Map<string, NodeLoadMetrics> {
    const readings = new Map<string, Reading>();
    const loads = new Map<string, NodeLoadMetrics>();
    for (const [node, report] of reports) {
      const reading = nextReading(this.#readings.get(node), report);
      const { p99Ms, diskBytes, residentBytes, clients } = report;
      readings.set(node, reading);
      loads.set(node, { ...reading.rates, clients, p99Ms: p99Ms || null, diskBytes, memoryBytes: residentBytes });
    }
    this.#readings = readings;
    return loads;
  }
}

function nextReading(before: Reading | undefined, report: MemberHealthReport): Reading {
  if (before?.report.runId !== report.runId) return { report, rates: ratesOf(() => 0) };
  const spanMs = report.monotonicMs - before.report.monotonicMs;
  if (spanMs < MIN_SPAN_MS) return before;
  // CONFIG RESETSTAT makes a counter go down.
  const perMs = (counter: Counter): number => Math.max(0, report[counter] - before.report[counter]) / spanMs;
  return { report, rates: ratesOf(perMs) };
}

function ratesOf(perMs: (counter: Counter) => number): Rates {
  return {
    commandsPerSecond: 1000 * perMs('commands'),
    errorsPerSecond: 1000 * perMs('errors'),
    hitsPerSecond: 1000 * perMs('hits'),
    missesPerSecond: 1000 * perMs('misses'),
    evictionsPerSecond: 1000 * perMs('evictedKeys'),
    cores: perMs('cpuMs'),
  };
}
