/**
 * Tests Prometheus alert rules with promtool. The input is a series as a new node exports it, followed by a single
 * increment. A series that is missing from the node's metrics page is treated as absent until that increment.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { metricValueOf } from './metrics.ts';
import { promtool } from './promtool.ts';

const rulesFile = fileURLToPath(new URL('../../../../packaging/prometheus/torc.rules.yml', import.meta.url));

export interface AlertCase {
  readonly alert: string;
  /** The series name with its labels, as it appears on the metrics page. */
  readonly series: string;
}

/** Increments each series once, and returns the cases whose alert does not fire within twenty minutes. */
export function alertsThatDoNotFire(page: string, rises: readonly AlertCase[]): readonly string[] {
  const silent = rises.filter(({ alert, series }) => {
    const begins = metricValueOf(page, series);
    const before = begins === undefined ? '_x10' : `${begins}x10`;
    return !goesOff(alert, series, `${before} ${(begins ?? 0) + 1}x20`);
  });
  return silent.map(({ alert, series }) => `${alert}: ${series}`);
}

/** Returns whether the alert fires. `values` has one sample per minute for half an hour, in promtool's notation. */
function goesOff(alert: string, series: string, values: string): boolean {
  const folder = mkdtempSync(join(tmpdir(), 'torc-alerts-'));
  try {
    const [name, labels = '}'] = series.split('{');
    const expr = `count(max_over_time(ALERTS{alertname="${alert}",alertstate="firing"}[30m]))`;
    const tests = {
      interval: '1m',
      input_series: [{ series: `${name}{instance="a",${labels}`, values }],
      promql_expr_test: [{ expr, eval_time: '30m', exp_samples: [{ labels: '{}', value: 1 }] }],
    };
    // JSON is valid YAML.
    const file = join(folder, 'played.yml');
    writeFileSync(file, JSON.stringify({ rule_files: [rulesFile], evaluation_interval: '1m', tests: [tests] }));
    const complaint = promtool(['test', 'rules', file]);
    if (complaint !== '' && !/got:\s*nil/.test(complaint)) throw new Error(complaint);
    return complaint === '';
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
