/** Reads limits from folders that imitate /proc and the cgroup file systems. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { cgroupCpuLimits, cgroupMemoryLimitBytes } from '../src/process/cgroup-limits.ts';

type Files = Readonly<Record<string, number | string>>;

const V1_UNLIMITED = '9223372036854771712';

function v1(group: string, subtree = '/'): Files {
  return {
    'proc/self/cgroup': `5:cpu,cpuacct:/other\n4:memory:${group}\n0::/`,
    'proc/self/mountinfo': [
      '37 36 0:33 / /cpu rw - cgroup cgroup rw,cpu,cpuacct',
      `40 36 0:36 ${subtree} /cg rw shared:9 - cgroup cgroup rw,memory`,
      '46 36 0:42 / /unified rw - cgroup2 cgroup2 rw',
    ].join('\n'),
  };
}

function v2(group: string): Files {
  return { 'proc/self/cgroup': `0::${group}`, 'proc/self/mountinfo': '35 24 0:30 / /cg rw - cgroup2 cgroup2 rw' };
}

const CASES: readonly (readonly [title: string, files: Files, limitBytes: number | undefined])[] = [
  ['v2 without a limit', { ...v2('/a'), 'cg/a/memory.max': 'max', 'cg/b/memory.max': 100 }, Infinity],
  ['v2 in a container', { ...v2('/'), 'cg/memory.max': 500 }, 500],
  ['v2 with a lower limit on a parent', { ...v2('/a/b/c'), 'cg/a/memory.max': 400, 'cg/a/b/c/memory.max': 900 }, 400],
  ['v2 with reservations', { ...v2('/'), 'cg/memory.max': 500, 'cg/memory.low': 100, 'cg/memory.min': 50 }, 500],
  ['v2 with throttling', { ...v2('/a'), 'cg/a/memory.max': 500, 'cg/a/memory.high': 300 }, 300],
  ['v2 outside its namespace', { ...v2('/../b'), 'cg/memory.max': 500 }, undefined],
  [
    'v1 with a reservation',
    { ...v1('/a'), 'cg/a/memory.limit_in_bytes': 500, 'cg/a/memory.soft_limit_in_bytes': 100 },
    500,
  ],
  [
    'v1 with a limit on a parent',
    { ...v1('/a/b'), 'cg/a/memory.limit_in_bytes': 400, 'cg/a/b/memory.limit_in_bytes': V1_UNLIMITED },
    400,
  ],
  [
    'v1 with a limit on a hidden parent',
    { ...v1('/task/a', '/task/a'), 'cg/memory.stat': 'rss 7\nhierarchical_memory_limit 400' },
    400,
  ],
  ['v1 with an escaped name', { ...v1('/a\\x2db/c', '/a\\134x2db'), 'cg/c/memory.limit_in_bytes': 500 }, 500],
  ["v1 with another group's mount", { ...v1('/ab', '/a'), 'cg/memory.limit_in_bytes': 500 }, undefined],
  ['a system without control groups', {}, undefined],
];

for (const [title, files, limitBytes] of CASES) {
  test(`the limit of ${title} is ${limitBytes}`, (context) => {
    assert.equal(cgroupMemoryLimitBytes(rootWith(files, context)), limitBytes);
  });
}

test('the CPU quota is the lowest of the group and its parents', (context) => {
  const quotaOf = (files: Files): number => cgroupCpuLimits(rootWith(files, context)).quotaPercent;
  assert.equal(quotaOf({ ...v2('/a/b'), 'cg/a/cpu.max': '50000 100000', 'cg/a/b/cpu.max': 'max 100000' }), 50);
  assert.equal(
    quotaOf({ ...v1('/a'), 'cpu/other/cpu.cfs_quota_us': 20_000, 'cpu/other/cpu.cfs_period_us': 10_000 }),
    200,
  );
  assert.equal(quotaOf({ ...v1('/a'), 'cpu/other/cpu.cfs_quota_us': -1, 'cpu/other/cpu.cfs_period_us': 10_000 }), 0);
  assert.equal(quotaOf({}), 0);
});

function rootWith(files: Files, context: TestContext): string {
  const root = mkdtempSync(join(tmpdir(), 'torc-cgroup-'));
  context.after(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `${text}\n`);
  }
  return root;
}
