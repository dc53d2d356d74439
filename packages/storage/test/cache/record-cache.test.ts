/**
 * Tests the record cache when it is full: which entries survive eviction, size limits, resizing, and shrinking tables.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { RecordCache } from '../../src/cache/record-cache.ts';
import { EngineKey } from '../../src/key.ts';
import { keyHash } from '../../src/key-hash.ts';

const MIB = 1024 * 1024;
const key = new EngineKey();

function aim(name: string): number {
  const bytes = asciiBytes(name);
  key.pointAt(0, bytes, 0, bytes.length);
  return keyHash(0, bytes, 0, bytes.length, 1, 2);
}

function put(cache: RecordCache, name: string, length: number): void {
  cache.put(key, aim(name), new Uint8Array(length), 0, length);
}

function has(cache: RecordCache, name: string): boolean {
  return cache.find(key, aim(name)) !== 0;
}

test('frequently read records stay cached while ten times the capacity is inserted', () => {
  const cache = new RecordCache(MIB);
  for (let n = 0; n < 50; n += 1) {
    put(cache, `before ${n}`, 100);
    put(cache, `hot ${n}`, 100);
  }
  for (let n = 0; n < 100_000; n += 1) {
    put(cache, `cold ${n}`, 100);
    if (n % 100 === 0) for (let hot = 0; hot < 50; hot += 1) has(cache, `hot ${hot}`);
  }
  for (let n = 0; n < 50; n += 1) assert.ok(has(cache, `hot ${n}`), `hot ${n}`);
  assert.ok(!has(cache, 'cold 0'));
  assert.ok(has(cache, 'cold 99999'));
  assert.ok(cache.bytes > 0.8 * MIB && cache.bytes <= MIB);
});

test('a new record is cached even if every cached record was recently read', () => {
  const cache = new RecordCache(256 * 1024);
  for (let n = 0; n < 20_000; n += 1) {
    put(cache, `key ${n}`, 50 + (n % 300));
    assert.ok(has(cache, `key ${n}`));
  }
  assert.ok(cache.count > 500);
});

test('a record that was read only once is eventually evicted', () => {
  const cache = new RecordCache(MIB);
  put(cache, 'once', 100);
  assert.ok(has(cache, 'once'));
  for (let n = 0; n < 20_000; n += 1) put(cache, `cold ${n}`, 100);
  assert.ok(!has(cache, 'once'));
});

test('caching an oversized record (over 1/64 of a 1 MiB cache) stores nothing and evicts the old value', () => {
  const cache = new RecordCache(MIB);
  const limit = MIB / 8 / 8 - 16 - 6 - 3;
  put(cache, 'key', 10);
  put(cache, 'key', limit);
  assert.ok(has(cache, 'key'));
  put(cache, 'key', limit + 8);
  assert.ok(!has(cache, 'key'));
});

test('reusing a chunk does not resurrect a removed key or an overwritten record', () => {
  const cache = new RecordCache(64 * 1024);
  for (let n = 0; n < 300; n += 1) {
    put(cache, 'gone', 40);
    has(cache, 'gone');
    put(cache, 'twice', 41);
    has(cache, 'twice');
    put(cache, 'twice', 42);
    assert.ok(cache.remove(key, aim('gone')));
    for (let i = 0; i < 40; i += 1) {
      put(cache, `cold ${n} ${i}`, 100);
      assert.ok(!has(cache, 'gone'));
      const ref = cache.find(key, aim('twice'));
      assert.ok(ref === 0 || cache.recordEnd(ref) - cache.recordAt(ref) === 42);
    }
  }
  assert.ok(!cache.remove(key, aim('gone')));
});

test('shrinking the cache keeps the newest records, and it works again after a resize to zero and back', () => {
  const cache = new RecordCache(16 * MIB);
  for (let n = 0; n < 50_000; n += 1) put(cache, `key ${n}`, 200);
  assert.ok(cache.bytes > 10 * MIB);
  cache.resize(4 * MIB);
  assert.ok(cache.bytes <= 4 * MIB && has(cache, 'key 49999') && !has(cache, 'key 0'));
  for (let n = 0; n < 30_000; n += 1) put(cache, `again ${n}`, 200);
  assert.ok(cache.bytes <= 4 * MIB && cache.bytes > 3 * MIB);
  cache.resize(0);
  assert.equal(cache.bytes, 0);
  put(cache, 'a', 1);
  assert.ok(!has(cache, 'a'));
  cache.resize(MIB);
  put(cache, 'a', 1);
  assert.ok(has(cache, 'a'));
});

test('the hash index shrinks again when large records replace many small ones', () => {
  const cache = new RecordCache(4 * MIB);
  for (let n = 0; n < 100_000; n += 1) {
    put(cache, `small ${n}`, 1);
    assert.ok(cache.bytes <= 4 * MIB);
  }
  const small = cache.count;
  for (let n = 0; n < 6_000; n += 1) put(cache, `large ${n}`, 8_000);
  assert.ok(small > 50_000 && cache.count > 400, `${small} and ${cache.count}`);
  assert.ok(cache.bytes > 3.4 * MIB && cache.count * 8_000 > 3.2 * MIB, `${cache.count} of 8 KB`);
});

test('a record that a reader has borrowed stays intact while later inserts recycle the memory of the cache', () => {
  const cache = new RecordCache(64 * 1024);
  put(cache, 'first', 100);
  const record = new Uint8Array(100).fill(7);
  cache.put(key, aim('lent'), record, 0, record.length);
  const recordOf = (ref: number) => cache.bytesOf(ref).subarray(cache.recordAt(ref), cache.recordEnd(ref));
  const ref = cache.find(key, aim('lent'));
  const [borrowed, words] = [recordOf(ref), cache.lend(ref)];
  assert.equal(words.getUint8(cache.recordAt(ref)), 7);
  for (let n = 0; n < 5000; n += 1) {
    put(cache, `cold ${n}`, 100);
    const now = cache.find(key, aim('lent'));
    assert.deepEqual(recordOf(now), record);
    assert.equal(cache.lend(now).buffer, cache.bytesOf(now).buffer);
  }
  assert.deepEqual(borrowed, record);
  assert.ok(!has(cache, 'first'));
});
