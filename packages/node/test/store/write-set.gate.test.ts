/** Tests that a write set is atomic after an error, on a full disk and across a power failure. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '@torc/base/distributions/random';
import { Refusal } from '@torc/base/errors';
import { ByteSpan } from '@torc/collections/pages/span';
import { EMPTY_LIST_TEMPLATE, pushElement, removeElements } from '@torc/collections/types/list';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { Memtable } from '@torc/storage/memtable/memtable';
import { asBytes, NodeWorld, TEST_NODE_OPTIONS } from '@torc/testkit/node-world';
import type { Keyspace } from '../../src/store/keyspace.ts';
import { ValueVersionToWrite } from '../../src/store/views.ts';

const KEYS = Array.from({ length: 40 }, (_, n) => `key ${n}`);

function writeAll(world: NodeWorld, value: string): void {
  const { keyspace } = world.node;
  keyspace.prepare();
  keyspace.atomically(() => {
    for (const key of KEYS) world.write(key, value);
  });
}

test('after a power failure, either all writes of a transaction survive or none', async () => {
  let all = 0;
  let none = 0;
  for (const mode of UNSYNCED_DATA_LOSS_MODES) {
    for (let seed = 1; seed <= 6; seed += 1) {
      const world = new NodeWorld(seed);
      await world.open();
      world.write(KEYS[3] as string, 'before');
      await world.turn();
      writeAll(world, 'new');
      if (seed % 2 === 0) await world.turn();
      await world.restart(mode);
      const found = KEYS.filter((key) => world.value(key) === 'new').length;
      assert.ok(found === 0 || found === KEYS.length, `${found} of ${KEYS.length} after ${mode}, seed ${seed}`);
      if (found === 0) {
        none += 1;
        assert.equal(world.value(KEYS[3] as string), 'before');
        assert.ok(seed % 2 === 1, 'what was durable is there');
      } else {
        all += 1;
      }
    }
  }
  assert.ok(all > 0 && none > 0, 'both were seen');
});

test('on a full disk, a transaction is rejected without writing any key', async () => {
  const world = new NodeWorld();
  await world.open();
  for (const key of KEYS) world.write(key, 'old');
  await world.turn();
  world.disk.capacityBytes = world.disk.usedBytes();
  world.write('one more', 'x'.repeat(200_000));
  await world.turn();
  assert.ok(world.node.engine.isFull);
  assert.throws(() => writeAll(world, 'new'), Refusal);
  for (const key of KEYS) assert.equal(world.value(key), 'old');
  // Deletes alone are still accepted, because they free space.
  assert.equal(world.remove(KEYS[0] as string), true);
});

test('a rejected write discards the earlier writes of its transaction', async () => {
  const world = new NodeWorld();
  const { keyspace, limits } = await world.open();
  const work = (): void => {
    world.write('a', 'new');
    assert.equal(world.value('a'), 'new');
    world.write('b', new Uint8Array(limits.valueBytes + 1));
  };
  assert.throws(() => keyspace.atomically(work), { code: 'value-too-long' });
  assert.equal(world.value('a'), undefined);
  assert.equal(world.node.engine.openBytes, 0);
});

test('a key written many times in one transaction is logged once', async () => {
  const world = new NodeWorld();
  const { keyspace, engine } = await world.open();
  const before = engine.publishedRecords;
  keyspace.atomically(() => {
    for (let n = 0; n < 100; n += 1) world.write('k', `value ${n}`);
  });
  assert.equal(engine.publishedRecords - before, 1);
  assert.equal(world.value('k'), 'value 99');
});

const MIB = new Uint8Array(1 << 20);

/** Runs `work` as a transaction on a partition's leader, where the size of its changes is limited. Discards them. */
async function asLeader(work: (keyspace: Keyspace) => void): Promise<void> {
  const { keyLocks: holds } = await new NodeWorld().open();
  const lock = holds.open({ partition: 0 });
  lock.run(() => work(lock.keyspace));
}

function writeMib(keyspace: Keyspace, key: string): void {
  keyspace.write(0, asBytes(key), 0, key.length, new ValueVersionToWrite().value(MIB, 0, MIB.length, 0));
}

test("overwritten values do not count towards a leader's limit on the size of a transaction", () =>
  asLeader((keyspace) => {
    for (let n = 0; n < 24; n += 1) writeMib(keyspace, n % 2 === 0 ? 'a' : 'b');
    assert.ok(keyspace.pendingBytes > 24 * MIB.length, 'they still count as buffered');
  }));

test("list elements pushed and popped in one transaction do not count towards a leader's transaction size limit", () =>
  asLeader((keyspace) => {
    const list = keyspace.newCollection(0, asBytes('list'), 0, 4, EMPTY_LIST_TEMPLATE);
    for (let n = 0; n < 24; n += 1) {
      pushElement(list, 'right', ByteSpan.of(MIB));
      removeElements(list, 'left', 1);
    }
    assert.ok(keyspace.pendingBytes > 24 * MIB.length, 'they still count as buffered');
  }));

test("a value counts towards a leader's transaction size limit again once its deletion is rolled back", () =>
  asLeader((keyspace) => {
    for (let n = 0; n < 21; n += 1) writeMib(keyspace, `key ${n}`);
    const failure = new Error('the command fails');
    const replaceAndFail = (): never => {
      keyspace.remove(0, asBytes('key 0'), 0, 5);
      writeMib(keyspace, 'another');
      throw failure;
    };
    assert.throws(() => keyspace.atomically(replaceAndFail), failure);
    assert.throws(() => writeMib(keyspace, 'another'), /on a ring, a command or transaction may change at most/);
  }));

test("writes give the same values inside and outside a transaction, and a failed command's are undone", async (t) => {
  const options = {
    ...TEST_NODE_OPTIONS,
    buckets: TEST_NODE_OPTIONS.buckets.map((one) => ({ ...one, conflict: 'siblings' as const })),
  };
  const keys = ['a', 'b', 'c'];
  const failure = new Error('the command fails');
  let siblingsSeen = 0;
  for (let seed = 1; seed <= 20; seed += 1) {
    const [direct, buffered] = [new NodeWorld(), new NodeWorld()];
    await direct.open(options);
    const { keyspace } = await buffered.open(options);
    // In half of the runs all keys have the same hash.
    if (seed === 11) t.mock.method(Memtable.prototype, 'hashOf', () => 7);
    const random = seededRandom(seed);
    const pick = (count: number): number => Math.floor(random() * count);
    const recordOf = (world: NodeWorld, key: string) => world.node.keyspace.record(0, Buffer.from(key), 0, 1);
    const valuesOf = (world: NodeWorld, key: string) =>
      world.node.live(0, recordOf(world, key)).map(({ value }) => Buffer.from(value).toString());
    const drawWrite = (): ((world: NodeWorld) => void) => {
      const [key, text, kind] = [keys[pick(3)] as string, `v${pick(1000)}`.repeat(pick(8) === 0 ? 8000 : 1), pick(6)];
      const value = Buffer.from(text);
      // `world.write` reads the write's timestamp, which builds the record early. Writing to the keyspace directly
      // avoids that.
      const blind = new ValueVersionToWrite().value(value, 0, value.length, kind === 0 ? 1 : 0);
      if (kind < 3) return (world) => world.node.keyspace.write(0, Buffer.from(key), 0, 1, blind);
      if (kind === 3) return (world) => void world.remove(key);
      return (world) =>
        void world.write(key, text, { context: kind === 4 ? [] : (recordOf(world, key)?.vector ?? []) });
    };
    for (let transaction = 0; transaction < 10; transaction += 1) {
      keyspace.atomically(() => {
        // The last transaction is long enough that its write set builds an index.
        for (let command = 0; command < (transaction === 9 ? 36 : 6); command += 1) {
          const [writes, fails] = [[drawWrite(), drawWrite()], pick(4) === 0];
          const run = (): boolean =>
            keyspace.atomically(() => {
              for (const write of writes) write(buffered);
              if (fails) throw failure;
            });
          if (fails) assert.throws(run, failure);
          else run();
          if (!fails) for (const write of writes) write(direct);
          for (const key of keys) assert.equal(buffered.value(key), direct.value(key), `seed ${seed}`);
        }
      });
      for (const key of keys) assert.deepEqual(valuesOf(buffered, key), valuesOf(direct, key), `seed ${seed}`);
      if (keys.some((key) => valuesOf(direct, key).length > 1)) siblingsSeen += 1;
    }
  }
  assert.ok(siblingsSeen > 0);
});

test("every write or delete changes a key's timestamp, and a read does not", async () => {
  const world = new NodeWorld();
  await world.open();
  const key = Buffer.from('k');
  const stamp = (): number => world.node.keyspace.stampOf(0, key, 0, key.length);
  assert.equal(stamp(), 0);
  const seen = new Set<number>();
  for (let n = 0; n < 50; n += 1) {
    world.write('k', 'same');
    seen.add(stamp());
    world.value('k');
    assert.equal(stamp(), [...seen].at(-1));
    world.remove('k');
    seen.add(stamp());
  }
  assert.equal(seen.size, 100);
});
