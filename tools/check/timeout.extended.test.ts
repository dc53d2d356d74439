/** Tests the timeout of a step with tests, in real time. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { runTests } from './test-run.ts';

const SLOW_THEN_HUNG = `
  import test from 'node:test';
  import { setTimeout as sleep } from 'node:timers/promises';
  for (let number = 1; number <= 6; number += 1) test('slow ' + number, () => sleep(2000));
  test('hung', () => sleep(1e9));`;

test('a step outlasts its timeout while tests end, and is killed when one hangs', async (t) => {
  const file = join(tmpdir(), `torc-hangs-${process.pid}.test.mjs`);
  t.after(() => rmSync(file));
  writeFileSync(file, SLOW_THEN_HUNG);
  const { ok, output } = await runTests({ files: [file], timeoutMs: 8000, yields: false });
  assert.equal(ok, false);
  assert.match(output, /killed: the step exceeded its timeout.*\nthe last test that ended: \S+: slow 6\n/);
});
