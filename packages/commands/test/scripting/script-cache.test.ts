/** The bounds of the script cache. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ScriptCache } from '../../src/scripting/script-cache.ts';

function fill(cache: ScriptCache, from: 'eval' | 'load', count: number, padding = ''): void {
  for (let n = 0; n < count; n += 1) cache.add({ sha: `${from}${n}`, source: `${from}${n}${padding}` }, from);
}

test('a full cache evicts the oldest EVAL scripts, and keeps those from SCRIPT LOAD', () => {
  const cache = new ScriptCache();
  fill(cache, 'load', 10);
  fill(cache, 'eval', 10_000);
  assert.equal(cache.count, 10_000);
  assert.deepEqual(
    ['load0', 'eval9', 'eval10'].map((sha) => cache.find(sha) !== undefined),
    [true, false, true],
  );
});

test('the total size is bounded, even for scripts from SCRIPT LOAD', () => {
  const cache = new ScriptCache();
  fill(cache, 'load', 200, ' '.repeat(256 * 1024));
  assert.ok(cache.sizeBytes <= 32 * 1024 * 1024);
  assert.deepEqual([cache.find('load0'), cache.find('load199')?.sha], [undefined, 'load199']);
});
