/** The bounds of the script cache. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1Bytes } from '@torc/base/bytes';
import { sha1Hex } from '@torc/base/sha1';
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

test('long sources of the same length are told apart', () => {
  const cache = new ScriptCache();
  const sources = ['1', '2'].map((last) => ' '.repeat(20_000) + last);
  for (const source of sources) cache.add(cache.programOf(source), 'eval');
  assert.equal(cache.count, 2);
  for (const source of sources) assert.equal(cache.programOf(source).sha, sha1Hex(source));
});

test('a source is found by its bytes only if all of them match, and only while it is in the cache', () => {
  const cache = new ScriptCache();
  const find = (source: string): string | undefined =>
    cache.findSourceAt(latin1Bytes(`[${source}]`), 1, 1 + source.length)?.source;
  for (const source of ['return 1', 'return 2', '']) cache.add(cache.programOf(source), 'eval');
  for (const source of ['return 1', 'return 1', 'return 2', 'return 1', '']) assert.equal(find(source), source);
  assert.equal(find('return 3'), undefined);
  assert.equal(find('return 1'), 'return 1');
  cache.clear();
  assert.equal(find('return 1'), undefined);
});
