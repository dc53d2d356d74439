/** Compares the commands that write a large string again from the memtable with a model, also after a power cut. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { MIN_COPIED_BYTES } from '@torc/storage/copy-entry';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

const KEYS = ['a', 'b', 'a-longer-name'];
const OPTIONS = { hasLedger: false, engine: { memtableBytes: 512 * 1024 } };

type Model = Map<string, { value: string; expires: boolean }>;

async function ask(world: RespWorld, commands: string[]): Promise<string[]> {
  const client = new PlainClient(world);
  client.send(...commands);
  assert.ok(await world.scheduler.runUntil(() => client.replies.length === commands.length, 60_000));
  return client.replies;
}

/** Returns a command, and applies it to the model. Values have a few lengths, so that many fit in place. */
function randomCommand(random: SimRandom, model: Model): string {
  const [from, to] = [random.pick(KEYS), random.pick(KEYS)];
  const source = model.get(from);
  if (source === undefined || random.chance(0.3)) {
    const mark = String(random.below(1e9));
    const value = mark.padEnd(MIN_COPIED_BYTES + random.pick([0, 0, 1]) - mark.length, '.') + mark;
    model.set(to, { value, expires: true });
    return `SET ${to} ${value} EX 9999`;
  }
  if (from === to) {
    model.set(from, { ...source, expires: false });
    return `PERSIST ${from}`;
  }
  model.set(to, source);
  if (random.chance(0.5)) return `COPY ${from} ${to} REPLACE`;
  model.delete(from);
  return `RENAME ${from} ${to}`;
}

async function assertHolds(world: RespWorld, model: Model, when: string): Promise<void> {
  for (const key of KEYS) {
    const [value, ttl] = await ask(world, [`GET ${key}`, `TTL ${key}`]);
    assert.ok(value === (model.get(key)?.value ?? 'nothing'), `${when}: the value of ${key}`);
    assert.equal(Number(ttl) > 0, model.get(key)?.expires === true, `${when}: the expiry of ${key}`);
  }
}

test('RENAME, COPY and PERSIST keep large values, in transactions and beside snapshots', async () => {
  let copyCount = 0;
  for (let seed = 1; seed <= 4; seed += 1) {
    const [random, model] = [new SimRandom(seed), new Map()];
    let world = await RespWorld.open({ ...OPTIONS, seed });
    for (let round = 0; round < 50; round += 1) {
      const commands = Array.from({ length: 1 + random.below(6) }, () => randomCommand(random, model));
      const snapshot = random.chance(0.3) ? world.node.engine.snapshots.take() : undefined;
      await ask(world, random.chance(0.5) ? ['MULTI', ...commands, 'EXEC'] : commands);
      snapshot?.close();
      copyCount += Math.min(world.node.engine.memtable.copies.size, 1);
      if (random.chance(0.15))
        world = await RespWorld.open({ ...OPTIONS, seed, disk: { image: world.disk.snapshot('dropped') } });
      await assertHolds(world, model, `seed ${seed}, round ${round}`);
    }
  }
  assert.ok(copyCount > 100, `copies were logged in ${copyCount} rounds`);
});

test('a copy is recovered if its transaction has first replaced the source', async () => {
  const [world, value] = [await RespWorld.open(OPTIONS), 'v'.repeat(MIN_COPIED_BYTES)];
  await ask(world, [`SET a ${value} EX 9999`]);
  // The snapshot keeps PERSIST from changing the record in place.
  world.node.engine.snapshots.take();
  await ask(world, ['MULTI', 'PERSIST a', 'COPY a b', 'EXEC']);
  const restarted = await RespWorld.open({ ...OPTIONS, disk: { image: world.disk.snapshot('dropped') } });
  await assertHolds(restarted, new Map(['a', 'b'].map((key) => [key, { value, expires: false }])), 'after the restart');
});
