/** Generates `docs/reference/metrics.md` from the metric table and the alerting rules file. */
import { readFileSync } from 'node:fs';
import { CROSS_SLOT_METRICS } from '../../src/metrics/cross-slot-metrics.ts';
import { ENGINE_METRICS } from '../../src/metrics/engine-metrics.ts';
import { EVENT_LOOP_METRICS } from '../../src/metrics/event-loop-metrics.ts';
import { BACKGROUND_PACING_METRICS } from '../../src/metrics/background-pacing-metrics.ts';
import type { Metric } from '../../src/metrics/metric.ts';
import { PROCESS_METRICS } from '../../src/metrics/process-metrics.ts';
import { PUBSUB_METRICS } from '../../src/metrics/pubsub-metrics.ts';
import { RESP_METRICS } from '../../src/metrics/resp-metrics.ts';
import { RING_METRICS } from '../../src/metrics/ring-metrics.ts';
import { TRACKING_METRICS } from '../../src/metrics/tracking-metrics.ts';

export const METRICS: readonly (readonly [title: string, metrics: readonly Metric<never>[]])[] = [
  ['The process', PROCESS_METRICS],
  ['The event loop', EVENT_LOOP_METRICS],
  ['Clients and commands', RESP_METRICS],
  ['The engine', ENGINE_METRICS],
  ['Publish and subscribe', PUBSUB_METRICS],
  ['Client-side caching', TRACKING_METRICS],
  ['Background work', BACKGROUND_PACING_METRICS],
  ['The ring', RING_METRICS],
  ['Commands across slots', CROSS_SLOT_METRICS],
];

export const rulesFile: URL = new URL('../../../../packaging/prometheus/torc.rules.yml', import.meta.url);

const INTRODUCTION = `# Metrics

\`torc start --metrics-port 9464\` serves these paths over HTTP:

| path | response |
|---|---|
| \`/metrics\` | The metrics below, in Prometheus format |
| \`/health\` | 200 whenever the process can respond. A starting node does not respond until it has replayed its commit log, so allow time for that in a liveness probe |
| \`/ready\` | 200 if the node is ready for clients, otherwise 503. A ring member is ready once the reachable members have accepted it, and stays ready if another member fails |
| \`/caught-up\` | Check after each start in a rolling restart. 200 if the node is ready and its replicas have all writes of their leaders. Partitions whose majority is down are ignored; if that applies to all partitions, the status is 503 |
| \`/can-stop\` | Check before each stop in a rolling restart. 503 if stopping this node would leave a partition without a majority, because another member is down, behind or quiesced. Partitions that already lack a majority, or have fewer than three replicas, are ignored |
| \`/can-stop/host\` | Check before a reboot. Like \`/can-stop\`, for all members with this node's host label together |

Without the flag there is no HTTP server. Port 0 picks a free port, which the node prints on standard output as
\`torc metrics http://…\`.

\`\`\`yaml
scrape_configs:
  - job_name: torc
    static_configs:
      - targets: ['127.0.0.1:9464']
\`\`\`

The server listens on the loopback address unless you set \`--metrics-bind\`, and requires no password. A scrape only reads
existing counters, and its result is cached for 100 ms.

Histograms have the additional label \`le\`, in seconds. Labels never contain keys or values. Counters are exported as 0 from
the start, so that an alert detects the first error as an increase. The exception is series labelled by \`command\`, which
appear when the command is first called.

This page is generated from the definitions in \`packages/server/src/metrics\`.`;

export function metricsPage(): string {
  const parts = [INTRODUCTION];
  for (const [title, metrics] of METRICS) {
    const rows = metrics.map((metric) => rowOf(metric));
    parts.push(`## ${title}`, ['| name | type | labels | description |', '|---|---|---|---|', ...rows].join('\n'));
  }
  const rules = readFileSync(rulesFile, 'utf8');
  parts.push(
    '## Alerts to begin with',
    'These rules are in `packaging/prometheus/torc.rules.yml`, and are tested with `promtool`. The [runbook](../operating/runbook.md) has a section for each alert.',
    `\`\`\`yaml\n${rules}\`\`\``,
  );
  return `${parts.join('\n\n')}\n`;
}

function rowOf({ name, type, labels = [], help }: Metric<never>): string {
  return `| \`${name}\` | ${type} | ${labels.map((label) => `\`${label}\``).join(', ')} | ${help} |`;
}
