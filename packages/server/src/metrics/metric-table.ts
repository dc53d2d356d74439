/** Every metric, in the order in which it is shown: `docs/operating/metrics.md` is made from this. */
import { RESP_METRICS } from './resp-metrics.ts';
import { ENGINE_METRICS } from './engine-metrics.ts';
import type { Metric } from './metric.ts';
import { PROCESS_METRICS } from './process-metrics.ts';
import { RING_METRICS } from './ring-metrics.ts';

export const METRICS: readonly (readonly [title: string, metrics: readonly Metric[]])[] = [
  ['The process', PROCESS_METRICS],
  ['Clients and commands', RESP_METRICS],
  ['The engine', ENGINE_METRICS],
  ['The ring', RING_METRICS],
];
