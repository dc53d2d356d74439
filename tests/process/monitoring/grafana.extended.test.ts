/** Runs every query of the Grafana dashboard in a real Prometheus that scrapes a ring under load. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { metricsAddress } from '@torc/testkit/processes/metrics';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { Prometheus, prometheusMissing, SCRAPE_INTERVAL_MS } from './prometheus.ts';

interface Target {
  readonly expr: string;
  readonly legendFormat?: string;
}

interface Dashboard {
  readonly templating: { readonly list: readonly { readonly type: string; readonly query: string }[] };
  readonly panels: readonly { readonly targets?: readonly Target[] }[];
}

const file = new URL('../../../packaging/grafana/torc.json', import.meta.url);
const dashboard = JSON.parse(readFileSync(file, 'utf8')) as Dashboard;
const targets = dashboard.panels.flatMap((panel) => panel.targets ?? []);

/** Substitutes the dashboard's variables, as Grafana does. */
function expand(query: string): string {
  return query.replaceAll('$job', 'torc').replaceAll('$instance', '.*').replaceAll('$__rate_interval', '1m');
}

describe('the Grafana dashboard', { skip: skipUnlessTorc || prometheusMissing }, () => {
  let ring: TorcRing;
  let prometheus: Prometheus;

  before(async () => {
    ring = await TorcRing.start({ nodes: 2, layout: 'sharded', flags: ['--metrics-port', '0', ...FEW_PARTITIONS] });
    prometheus = await Prometheus.start([1, 2].map((number) => metricsAddress(ring.node(number))));
    await ring.run('torc backup create backups');
  });
  after(() => Promise.all([prometheus[Symbol.asyncDispose](), ring[Symbol.asyncDispose]()]));

  /** Returns why a panel would not display this query properly, if so. */
  async function defectOf({ expr, legendFormat = '' }: Target): Promise<string | undefined> {
    const samples = (await prometheus.query(expand(expr))).filter(({ value }) => Number.isFinite(Number(value[1])));
    if (samples.length === 0) return `no data: ${expr}`;
    const labels = [...legendFormat.matchAll(/\{\{(\w+)\}\}/g)].map(([, label = '']) => label);
    if (samples.some(({ metric }) => labels.some((label) => !(label in metric)))) return `label missing: ${expr}`;
    const legends = new Set(samples.map(({ metric }) => labels.map((label) => metric[label]).join()));
    return legends.size < samples.length ? `series with the same legend: ${expr}` : undefined;
  }

  test('every query returns data, with a distinct legend for each series', async () => {
    assert.ok(targets.length > 20);
    using client = await RawRespClient.connect(ring.node(1).port);
    let defects: string[] = [];
    const check = async (): Promise<boolean> => {
      for (const command of [['SET', 'key', 'value'], ['GET', 'key'], ['GET']]) await client.command(...command);
      // The results can only change with a scrape.
      await sleep(SCRAPE_INTERVAL_MS);
      defects = (await Promise.all(targets.map(defectOf))).filter((defect) => defect !== undefined);
      return defects.length === 0;
    };
    await until('all panels have data', 60_000, check).catch((error: unknown) => {
      throw new Error(defects.join('\n'), { cause: error });
    });
  });

  test('every variable has values', async () => {
    const variables = dashboard.templating.list.filter(({ type }) => type === 'query');
    assert.equal(variables.length, 2);
    for (const { query } of variables) {
      const [, expr = '', label = ''] = /^label_values\((.+), (\w+)\)$/.exec(query) ?? [];
      assert.equal(await defectOf({ expr: `count by (${label}) (${expr})`, legendFormat: `{{${label}}}` }), undefined);
    }
  });

  test('the dashboard check detects a wrong metric, label or legend', async () => {
    assert.match(String(await defectOf({ expr: 'torc_conections' })), /^no data/);
    assert.match(String(await defectOf({ expr: 'torc_leader_partitions{role="leader"}' })), /^no data/);
    assert.match(String(await defectOf({ expr: 'torc_connections', legendFormat: '{{node}}' })), /^label missing/);
    assert.match(String(await defectOf({ expr: 'torc_leader_partitions', legendFormat: '{{instance}}' })), /^series/);
  });
});
