/** Compares a hash with expiring fields to a map, and checks the costs of counting and the guarantee of scans. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { SimRandom } from '@torc/sim/random';
import { ByteSpan } from '../../src/pages/span.ts';
import { DEFAULT_TREE_SIZE_LIMITS, TINY_TREE_SIZE_LIMITS_FOR_TESTS } from '../../src/pages/tree-size-limits.ts';
import { earliestFieldExpiry, expireFields, Hash, EMPTY_HASH_TEMPLATE } from '../../src/types/hash.ts';
import { wholeHashExpiresAtMs } from '../../src/types/hash-lifetime.ts';
import { MemoryStore } from '../memory-store.ts';

const span = (text: string): ByteSpan => ByteSpan.of(latin1Bytes(text));
const text = ({ bytes, start, end }: ByteSpan): string => latin1Text(bytes, start, end);

/** The times of a run cross a multiple of 2^32, so that every byte of a stored time matters. */
const START_MS = 500 * 2 ** 32 - 200;
const KEY_EXPIRY_MS = START_MS + 1_000_000;

type Model = Map<string, { readonly value: string; readonly expiresAtMs: number }>;

function edit(hash: Hash, model: Model, random: SimRandom, field: string): void {
  const old = model.get(field);
  const expiresAtMs = random.below(8) === 0 ? 0 : hash.nowMs + 1 + random.below(60);
  const kind = random.below(6);
  if (kind === 0) assert.equal(hash.delete(span(field)), model.delete(field));
  else if (kind === 1) hash.deleteExpired(3);
  else {
    const value = 'v'.repeat(random.below(50));
    assert.equal(hash.set(span(field), span(value)), old === undefined);
    if (kind > 2) hash.setExpiry(span(field), expiresAtMs);
    model.set(field, { value, expiresAtMs: kind > 2 ? expiresAtMs : (old?.expiresAtMs ?? 0) });
  }
}

for (const [name, sizes, fieldCount] of [
  ['tiny pages', TINY_TREE_SIZE_LIMITS_FOR_TESTS, 40],
  ['default pages', DEFAULT_TREE_SIZE_LIMITS, 6],
] as const) {
  test(`a hash returns only unexpired fields, and expires when its last field does: ${name}`, () => {
    const random = new SimRandom(1);
    const store = new MemoryStore(sizes, EMPTY_HASH_TEMPLATE);
    const fields = Array.from({ length: fieldCount }, (_, n) => `${'f'.repeat(n % 5 === 0 ? 1100 : 1)}${n}`);
    const model: Model = new Map();
    let recordMs = KEY_EXPIRY_MS;
    let boundedCount = 0;
    for (let nowMs = START_MS; nowMs < START_MS + 600; nowMs += 1) {
      for (const [field, { expiresAtMs }] of model) if (expiresAtMs !== 0 && expiresAtMs <= nowMs) model.delete(field);
      recordMs = store.run((collection) => {
        const hash = new Hash(collection, nowMs, recordMs);
        for (let n = 0; n < 2; n += 1) edit(hash, model, random, fields[random.below(fieldCount)] as string);
        return hash.updateLifetime();
      });
      const hash = new Hash(store.open(), nowMs);
      assert.equal(hash.count(), model.size);
      for (const field of fields) {
        const value = hash.get(span(field));
        const found = value && { value: text(value), expiresAtMs: hash.expiryOf(span(field)) };
        assert.deepEqual(found, model.get(field));
      }
      const lastMs = Math.max(...Array.from(model.values(), ({ expiresAtMs }) => expiresAtMs || KEY_EXPIRY_MS));
      if (model.size > 0) assert.equal(recordMs, lastMs);
      if (recordMs < KEY_EXPIRY_MS) boundedCount += 1;
      assert.equal(wholeHashExpiresAtMs(store.head.bytes, store.head.start, recordMs), KEY_EXPIRY_MS);
    }
    assert.ok(boundedCount > 0 && boundedCount < 600);
    store.check();
  });
}

for (const [name, fieldCount] of [
  ['in its head', 40],
  ['in pages', 3000],
] as const) {
  test(`one command sees its own edits between runs of many lookups, with a hash ${name}`, () => {
    const random = new SimRandom(1);
    const store = new MemoryStore(DEFAULT_TREE_SIZE_LIMITS, EMPTY_HASH_TEMPLATE);
    const model = new Map<string, string>();
    const anyField = (): string => `f${random.below(fieldCount)}`;
    for (let command = 0; command < 20; command += 1) {
      store.run((collection) => {
        const hash = new Hash(collection, 0);
        for (let run = 0; run < 10; run += 1) {
          for (let edits = 1 + random.below(fieldCount / 20); edits > 0; edits -= 1) {
            const [field, value] = [anyField(), 'v'.repeat(random.below(6))];
            if (value === '') assert.equal(hash.delete(span(field)), model.delete(field));
            else assert.equal(hash.set(span(field), span(value)), model.size < model.set(field, value).size);
          }
          for (const field of Array.from({ length: 50 }, anyField)) {
            const value = hash.get(span(field));
            assert.equal(value && text(value), model.get(field));
          }
        }
      });
    }
    store.check();
  });
}

test('counting unexpired hash fields reads at most 3 pages, and expired ones are deleted in bounded batches', () => {
  const store = new MemoryStore(DEFAULT_TREE_SIZE_LIMITS, EMPTY_HASH_TEMPLATE);
  store.run((collection) => {
    const hash = new Hash(collection, 0);
    for (let n = 1; n <= 10_000; n += 1) {
      hash.set(span(`field:${n}`), span('v'));
      hash.setExpiry(span(`field:${n}`), n);
    }
    hash.updateLifetime();
  });
  store.lookups = 0;
  assert.equal(new Hash(store.open(), 9000).count(), 1000);
  assert.ok(store.lookups <= 3, `${store.lookups} lookups`);
  const expire = (nowMs: number): number => store.run((collection) => expireFields(collection, nowMs, 100));
  assert.deepEqual([expire(150), expire(150), expire(150)], [100, 50, 0]);
  assert.equal(earliestFieldExpiry(store.open()), 151);
  store.check();
});

test('setting a field of a hash without expiries neither copies the head nor reads the clock', () => {
  const store = new MemoryStore(DEFAULT_TREE_SIZE_LIMITS, EMPTY_HASH_TEMPLATE);
  const clock = { wallMs: (): number => assert.fail('the clock was read') };
  for (const value of ['added', 'equal', 'longer value']) {
    store.run((collection) => {
      const hash = new Hash(collection, clock);
      hash.set(span('field'), span(value));
      assert.deepEqual([hash.deleteExpired(1), hash.isEmpty(), hash.count(), hash.updateLifetime()], [0, false, 1, 0]);
      assert.ok(collection.head.fields() === store.head, 'the head was copied');
    });
  }
});

test('a hash keeps its last field if the clock reaches the expiry of its record after it was opened', () => {
  const store = new MemoryStore(DEFAULT_TREE_SIZE_LIMITS, EMPTY_HASH_TEMPLATE);
  const recordMs = store.run((collection) => {
    const hash = new Hash(collection, 0);
    for (const expiresAtMs of [50, 100]) {
      hash.set(span(`${expiresAtMs}`), span('v'));
      hash.setExpiry(span(`${expiresAtMs}`), expiresAtMs);
    }
    return hash.updateLifetime();
  });
  let wallMs = 0;
  const open = (): Hash => new Hash(store.open(), { wallMs: () => wallMs }, recordMs);
  const early = open();
  assert.equal(early.count(), 2);
  wallMs = 100;
  assert.deepEqual([early.count(), open().count()], [2, 1]);
});

test('a scan returns every field that is present throughout, while pages split and merge', () => {
  const store = new MemoryStore(TINY_TREE_SIZE_LIMITS_FOR_TESTS, EMPTY_HASH_TEMPLATE);
  const change = (prefix: string, count: number, isAdded: boolean): void =>
    store.run((collection) => {
      const hash = new Hash(collection, 0);
      for (let n = 0; n < count; n += 1) {
        if (isAdded) hash.set(span(prefix + n), span('v'));
        else hash.delete(span(prefix + n));
      }
    });
  change('lasting', 100, true);
  const seen: string[] = [];
  let cursor = 0;
  let pages = 0;
  do {
    const { map } = new Hash(store.open(), 0);
    cursor = map.scan(cursor, 10, () => seen.push(text(map.field())));
    assert.ok(Number.isInteger(cursor) && cursor >= 0 && cursor < 2 ** 32);
    change('passing', 300, pages++ % 2 === 0);
  } while (cursor !== 0);
  assert.ok(pages > 10);
  const lasting = seen.filter((field) => field.startsWith('lasting'));
  assert.deepEqual(lasting.sort(), Array.from({ length: 100 }, (_, n) => `lasting${n}`).sort());
});
