/** Formats the rounds and the summary of the latency benchmark. */
import type { Counters } from '../counters.ts';
import { minMedianMaxText, renderTable } from '../text.ts';
import type { Measurement } from './deployment.ts';
import type { LoadOutcome } from './fixed-rate-load.ts';
import type { Percentiles } from './schedule.ts';
import type { Comparison, Row, Summary } from './summary.ts';

const RANKS = ['p50', 'p99', 'p999'] as const;
const RANK_HEADINGS = ['SET p50', 'p99', 'p99.9', 'GET p50', 'p99', 'p99.9'];

/** The counters in the report, by heading. The JSON file has all of them. */
const COUNTERS: Readonly<Record<string, string>> = {
  'main threads, µs': 'mainCpuUs',
  'other threads, µs': 'otherCpuUs',
  'main waits for a core, µs': 'mainRunQueueUs',
  'context switches': 'contextSwitches',
  reads: 'readCalls',
  writes: 'writeCalls',
  syncs: 'torc_log_sync_duration_seconds_count',
  turns: 'torc_event_loop_turns_total',
  'peer messages, in + out': 'torc_ring_peer_messages_total',
  'allocated bytes': 'torc_heap_allocated_bytes_total',
};

export function outcomeText({ set, get, lateness, errors, firstError, unanswered }: LoadOutcome): string {
  const ranks = (one: Percentiles): string => [...RANKS, 'max' as const].map((rank) => digits(one[rank])).join(' / ');
  const parts = [`SET ${ranks(set)}`, `GET ${ranks(get)}`, `lateness p99 ${digits(lateness.p99)}`];
  if (errors > 0) parts.push(`${errors} ERRORS, the first: ${firstError}`);
  if (unanswered > 0) parts.push(`${unanswered} UNANSWERED`);
  return parts.join('; ');
}

export function measurementText(measurement: Measurement): string {
  const { requests, perRequest } = measurement;
  const cpu = ['mainCpuUs', 'otherCpuUs'].map((name) => counterText(perRequest, name)).join(' + ');
  const terms = Math.round(requests * (perRequest['torc_leader_terms_total'] ?? 0));
  return `${outcomeText(measurement)}; CPU ${cpu} µs${terms > 0 ? `; ${terms} new leader terms` : ''}`;
}

export function latencyReport({ rows, overPeers, overSettled }: Summary, rate: number): string {
  const nameOf = ({ label, scenario }: Row): string => `${label}, ${scenario}`;
  const latencies = rows.map((row) => [
    nameOf(row),
    ...[row.set, row.get].flatMap((command) => RANKS.map((rank) => digits(command[rank]))),
    ...[row.lateness.p99, row.lateness.p999, row.requests / rate].map(digits),
    String(row.errors),
  ]);
  const counts = rows.map((row) => [
    nameOf(row),
    ...Object.values(COUNTERS).map((name) => counterText(row.perRequest, name)),
  ]);
  return [
    "Latency in ms, median of the rounds. Lateness is the load generator's own part of it.\n",
    renderTable(['', ...RANK_HEADINGS, 'lateness p99', 'p99.9', 'seconds', 'errors'], latencies),
    ratiosText('Over the peer in the same round', overPeers),
    ratiosText('Over the median settled latency', overSettled),
    '\nPer request, on all servers together. Reads and writes are system calls.\n',
    renderTable(['', ...Object.keys(COUNTERS)], counts),
  ].join('');
}

function ratiosText(title: string, comparisons: readonly Comparison[]): string {
  if (comparisons.length === 0) return '';
  const rows = comparisons.map(({ name, set, get }) => [
    name,
    ...[set, get].flatMap((command) => RANKS.map((rank) => minMedianMaxText(command[rank], digits))),
  ]);
  return `\n${title}: median (least - most)\n${renderTable(['', ...RANK_HEADINGS], rows)}`;
}

function counterText(counters: Counters, name: string): string {
  const value = counters[name];
  // The CPU time of other threads is a difference of two clocks, and can be slightly negative.
  return value === undefined ? '-' : digits(Math.max(value, 0));
}

function digits(value: number): string {
  return value.toFixed(value < 10 ? 2 : value < 100 ? 1 : 0);
}
