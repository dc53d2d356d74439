/** Metrics of client-side caching. */
import { type Metric, defineMetrics } from './metric.ts';

const RESET_REASONS = ['flush', 'leader', 'link', 'timeout', 'expiry', 'full', 'connection'] as const;

export const TRACKING_METRICS: readonly Metric[] = defineMetrics({
  torc_tracking_clients: {
    help: 'Connections that have turned CLIENT TRACKING on.',
    read: ({ info }) => info.tracker.clientCount,
  },
  torc_tracking_table_bytes: {
    help: 'Estimated memory of the keys that these connections have read.',
    read: ({ info }) => info.tracker.keys.bytes,
  },
  torc_tracking_invalidations_total: {
    help: 'Keys that were named in invalidation messages, counted once for each connection.',
    read: ({ info }) => info.tracker.counts.invalidatedKeys,
  },
  torc_tracking_resets_total: {
    help: 'Times that the cached keys of a connection were invalidated without a known change. The page on client-side caching explains the reasons.',
    labels: ['reason'],
    read: ({ info }) => RESET_REASONS.map((reason) => [{ reason }, info.tracker.counts.resets.get(reason) ?? 0]),
  },
});
