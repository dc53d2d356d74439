/**
 * Tests that data loaded from disk stays valid until its reader runs, even if the cache has reused the memory
 * meanwhile.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KEY_PREFIX_BYTES, writeKeyPrefix, type EngineKey } from '../../src/key.ts';
import { RecordView } from '../../src/read/record-view.ts';
import { keyOf, put, recordOf, readValue, World } from '../support/world.ts';

const KEYS = 200;
const WAITING = 20;

const name = (n: number): string => `key ${n}`;
const valueOf = (n: number): string => `${n} `.repeat(60);

function inTables({ bucket, position, bytes }: EngineKey): Uint8Array {
  const whole = new Uint8Array([...new Uint8Array(KEY_PREFIX_BYTES), ...bytes]);
  writeKeyPrefix(whole, 0, bucket, position);
  return whole;
}

test('a key load waits for a compaction that may drop the key, and succeeds despite cache evictions', async () => {
  const world = new World();
  const options = { blockBytes: 256, memoryBytes: 128 * 1024 };
  const first = await world.open(options);
  for (let n = 0; n < KEYS; n += 1) put(first, keyOf(name(n)), recordOf(n + 1, valueOf(n)));
  await world.scheduler.settle(first.flush());
  await world.scheduler.settle(first.close());
  world.restartProcess();
  const engine = await world.open(options);
  const keys = Array.from({ length: WAITING }, (_, n) => keyOf(name(n)));
  const { dropping, cache } = engine.parts;
  dropping.begin(keys.map(inTables));
  const waiting = keys.map(async (key, n) => {
    await engine.load([key], new RecordView());
    assert.equal(readValue(engine, key), valueOf(n));
  });
  const others = async (): Promise<void> => {
    for (let n = WAITING; n < KEYS; n += 1) {
      await engine.load([keyOf(name(n))], new RecordView());
      await engine.pause();
    }
    dropping.end();
  };
  await world.scheduler.settle(Promise.all([...waiting, others()]));
  assert.ok(cache.evictions > KEYS / 2, 'the cache is far too small for all of them');
});
