/** Tests that the chart and the README agree with the table on the benchmarks page. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../root.ts';
import { BENCHMARKS_CHART, BENCHMARKS_PAGE, benchmarkChart } from './benchmark-chart.ts';

function read(path: string): string {
  return readFileSync(join(root, path), 'utf8');
}

test('the chart is up to date with the table on the benchmarks page', () => {
  assert.equal(read(BENCHMARKS_CHART), benchmarkChart(read(BENCHMARKS_PAGE)), 'run npm run docs');
});

test('the README has the same throughput figures as the benchmarks page', () => {
  const rows = [...read(BENCHMARKS_PAGE).matchAll(/^\| (SET|GET) throughput, Torc \/ Redis (.*)$/gm)];
  assert.equal(rows.length, 2);
  for (const [, command, cells] of rows) assert.ok(read('README.md').includes(`| \`${command}\` ${cells}`), command);
});
