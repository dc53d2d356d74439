import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { keyRangeOfRingPositions } from '@torc/storage/key';
import { NodeWorld } from '@torc/testkit/node-world';
import { forEachRecordSync, RangeScan } from '../../../src/replication/replica-store/record-scan.ts';

const VALUE_BYTES = 100_000;
const LARGE_KEYS = 4;
const RANGES = Array.from({ length: 256 }, (_, i) => keyRangeOfRingPositions(0, i * 2 ** 24, (i + 1) * 2 ** 24 - 1));

test('scans of many ranges read each large record only for the range that contains it', async (t) => {
  const world = new NodeWorld();
  const { engine } = await world.open();
  const random = new SimRandom(1);
  for (let n = 0; n < LARGE_KEYS; n += 1)
    world.write(
      `large ${n}`,
      Uint8Array.from({ length: VALUE_BYTES }, () => random.below(256)),
    );
  // The last block of a table has no stub, so the table should end with a small record.
  for (let n = 0; n < 100; n += 1) world.write(`small ${n}`, 'v');
  await world.scheduler.settle(engine.flush());
  // Imitate the largest blocks, which never fit the cache.
  t.mock.method(engine.parts.blocks, 'keep', () => undefined);
  let [largeReads, largeRecords] = [0, 0];
  engine.parts.blocks.beforeRead = (storedBytes) => (largeReads += Number(storedBytes > VALUE_BYTES));
  for (const [i, range] of RANGES.slice(0, 128).entries()) {
    forEachRecordSync(engine, [range, RANGES[i + 128] as typeof range], ({ recordStart, recordEnd }) => {
      largeRecords += Number(recordEnd - recordStart > VALUE_BYTES);
    });
  }
  assert.deepEqual({ largeReads, largeRecords }, { largeReads: LARGE_KEYS, largeRecords: LARGE_KEYS });
});

test('a scan rejects a range that it was not created with, or has already passed', async () => {
  const { engine } = await new NodeWorld().open();
  const [first, last] = [keyRangeOfRingPositions(0, 0, 9), keyRangeOfRingPositions(0, 20, 29)];
  const scan = new RangeScan(engine, [first, last], true);
  scan.begin(first);
  assert.throws(() => scan.begin(keyRangeOfRingPositions(0, 10, 19)), /its own ranges/);
  assert.throws(() => scan.begin(first), /its own ranges/);
  assert.equal(scan.begin(last), false);
});
