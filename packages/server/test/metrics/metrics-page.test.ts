/**
 * Tests that the metrics reference matches the metric tables, that names follow Prometheus conventions, and that alerts
 * use only existing metrics.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { wrapPage } from '../../../../tools/source/wrap.ts';
import { fileURLToPath } from 'node:url';
import { ERROR_CODES } from '../../src/metrics/resp-metrics.ts';
import { promtool, promtoolMissing } from '@torc/testkit/processes/promtool';
import { METRICS, metricsPage, rulesFile } from './metrics-page.ts';

const page = new URL('../../../../docs/reference/metrics.md', import.meta.url);
const runbook = new URL('../../../../docs/operating/runbook.md', import.meta.url);
const errors = new URL('../../../../docs/reference/errors.md', import.meta.url);
const metrics = METRICS.flatMap(([, some]) => some);

test('docs/reference/metrics.md matches the metric tables', () => {
  const made = wrapPage(metricsPage());
  if (process.env['TORC_WRITE_PAGES'] === '1') writeFileSync(page, made);
  assert.equal(readFileSync(page, 'utf8'), made, 'out of date: npm run docs');
});

test('metric names are unique, and follow the Prometheus naming conventions', () => {
  assert.equal(new Set(metrics.map(({ name }) => name)).size, metrics.length);
  for (const { name, type, help, labels = [] } of metrics) {
    assert.match(name, /^torc_[a-z0-9_]+$/);
    assert.ok(type !== 'histogram' || name.endsWith('_seconds'), name);
    assert.doesNotMatch(name, /_(ms|us|kb|mb|percent)(_|$)/, 'seconds, bytes and ratios only');
    assert.ok(!labels.includes('job') && !labels.includes('instance'), 'Prometheus has its own of that name');
    assert.match(help, /^.{20,}\.$/, `${name} says what to make of it`);
  }
});

test('each error code of errors.md has a counter from startup', () => {
  const cells = readFileSync(errors, 'utf8').match(/^\| `[^|]*` \|/gm) ?? [];
  const codes = new Set(cells.flatMap((cell) => [...cell.matchAll(/`([A-Z]+)\b/g)].map(([, code = '']) => code)));
  assert.deepEqual([...ERROR_CODES].toSorted(), [...codes].toSorted());
});

test('promtool accepts the alerting rules', { skip: promtoolMissing }, () => {
  assert.equal(promtool(['check', 'rules', fileURLToPath(rulesFile)]), '');
});

test('the alerts fire as their promtool test cases expect', { skip: promtoolMissing }, () => {
  assert.equal(promtool(['test', 'rules', fileURLToPath(new URL('rules.test.yml', import.meta.url))]), '');
});

test('alerting rules use only existing metrics and labels', () => {
  const known = new Map<string, readonly string[]>();
  for (const { name, type, labels = [] } of metrics) {
    for (const end of type === 'histogram' ? ['_bucket', '_sum', '_count'] : ['']) known.set(name + end, labels);
  }
  const asked = [...readFileSync(rulesFile, 'utf8').matchAll(/\b(torc_[a-z0-9_]+)(?:\{(\w+))?/g)];
  assert.ok(asked.length > 10);
  for (const [, name = '', label] of asked) {
    const labels = known.get(name);
    assert.ok(labels !== undefined, `there is no ${name}`);
    assert.ok(label === undefined || labels.includes(label), `${name} has no label ${label}`);
  }
});

test('the runbook has a section for each alert', () => {
  const text = readFileSync(runbook, 'utf8');
  const alerts = [...readFileSync(rulesFile, 'utf8').matchAll(/alert: (\w+)/g)].map(([, name]) => name);
  assert.ok(alerts.length > 5);
  for (const alert of alerts) assert.match(text, new RegExp(`^### ${alert}$`, 'm'));
});
