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

test("the README's latencies are those of one node and of the default ring on the benchmarks page", () => {
  const [standalone = [], ring = []] = ['standalone', 'default ring'].map((layout) =>
    new RegExp(`^\\| Torc, ${layout} \\| (.*) \\|$`, 'm').exec(read(BENCHMARKS_PAGE))?.[1]?.split(' | '),
  );
  for (const [command, at] of [
    ['SET', 0],
    ['GET', 3],
  ] as const) {
    const row = new RegExp(`^\\| \`${command}\` at .*`, 'm').exec(read('README.md'))?.[0].split(' | ') ?? [];
    const expected = [standalone, ring].map((cells) => cells.slice(at, at + 2).join(' / '));
    assert.deepEqual([row[1], row[3]], expected, command);
  }
});
