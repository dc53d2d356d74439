/** Several keys in one operation: all of them or none, on a disk that is full and through a power cut. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Refusal } from '@torc/base/errors';
import { LOSS_MODES } from '@torc/sim/disk/loss';
import { NodeWorld } from '../support/node-world.ts';

const KEYS = Array.from({ length: 40 }, (_, n) => `key ${n}`);

function writeAll(world: NodeWorld, value: string): void {
  const { keyspace } = world.node;
  keyspace.prepare();
  keyspace.together(() => {
    for (const key of KEYS) world.write(key, value);
  });
}

test('after a power cut there are all or none, whatever is lost', async () => {
  let all = 0;
  let none = 0;
  for (const mode of LOSS_MODES) {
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

test('a node whose disk is full refuses before the first write', async () => {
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
  // Deletes by themselves go on: they are what makes room.
  assert.equal(world.remove(KEYS[0] as string), true);
});

test('room is asked for once: what is refused later was refused from the start', async () => {
  const world = new NodeWorld();
  await world.open();
  const { keyspace } = world.node;
  const { keyBytes, valueBytes } = world.node.limits;
  assert.throws(() => keyspace.requireSizes(keyBytes + 1, 0), { code: 'key-too-long' });
  assert.throws(() => keyspace.requireSizes(0, valueBytes + 1), { code: 'value-too-long' });
  keyspace.requireSizes(keyBytes, valueBytes);
  assert.throws(() => keyspace.together(() => world.write('k', new Uint8Array(valueBytes + 1))), {
    code: 'value-too-long',
  });
  assert.equal(world.value('k'), undefined);
});

test('every write gives a key another stamp, a delete too, and a read none', async () => {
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
