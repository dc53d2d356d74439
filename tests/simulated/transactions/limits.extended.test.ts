/** The limits of commands across slots, and the cases that still get CROSSSLOT. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing, type SimRingOptions, TINY_SHARDED } from '@torc/testkit/sim-ring';

/** Stores a whole string of zeros, with a short command. */
function fill(key: string, length: number): string[] {
  return [`SETRANGE ${key} ${length - 1} x`, `BITOP OR ${key} ${key}`];
}

function start(options: SimRingOptions = {}) {
  return SimRing.start({ unsharded: [], partitionBits: 2, ...options });
}

test("Torc's own key commands and databases with siblings get CROSSSLOT", async () => {
  const pipeline = (await start({ buckets: TINY_SHARDED.buckets })).pipeline('n1');
  const script = `EVAL "redis.call('SET', 'a', 1) redis.call('SELECT', 1) redis.call('SET', 'b', 1)" 2 a b`;
  for (const commands of [['COPY a b DB 1'], [script], ['MULTI', 'INCR a', 'TORC.PUT b v', 'EXEC']]) {
    assert.match(String((await pipeline(...commands)).at(-1)), /^-CROSSSLOT/);
  }
  const readsB = `EVAL "return redis.call('GET', 'b')" 1 a`;
  for (const command of ['TORC.GET a', 'TORC.PUT a v']) {
    assert.match(String((await pipeline('MULTI', command, readsB, 'EXEC')).at(-1)), /^-EXECABORT .*CROSSSLOT/);
  }
  assert.deepEqual(await pipeline('EXISTS a b'), [0]);
  assert.match(String((await pipeline('SELECT 1', 'RENAME a b')).at(-1)), /^-CROSSSLOT/);
});

for (const [multiOverSlots, expected] of [
  ['each', { multi: /^OK,OK$/, rename: /^OK$/, transactions: 1 }],
  ['atomic', { multi: /^OK,OK$/, rename: /^OK$/, transactions: 2 }],
  ['refuse', { multi: /^-CROSSSLOT/, rename: /^-CROSSSLOT/, transactions: 0 }],
] as const) {
  test(`--multi-over-slots ${multiOverSlots} runs ${expected.transactions} of a simple MULTI and a RENAME atomically`, async () => {
    const ring = await start({ multiOverSlots });
    const pipeline = ring.pipeline('n1');
    assert.match(String((await pipeline('MULTI', 'SET a 1', 'SET b 2', 'EXEC')).at(-1)), expected.multi);
    assert.match(String(await pipeline('RENAME a b')), expected.rename);
    const committed = ring.world.members.reduce((sum, { running }) => sum + running.transactions.counts.committed, 0);
    assert.equal(committed, expected.transactions);
  });
}

test('a large value crosses slots, and a command past a limit names the cure and changes nothing', async () => {
  const pipeline = (await start()).pipeline('n1');
  assert.deepEqual((await pipeline(...fill('a', 1_000_000), 'RENAME a b', 'STRLEN b')).slice(2), ['OK', 1_000_000]);
  const large = (key: string) => fill(key, 15_000_000);
  const cases = [
    [['{s}1', '{s}2'], /may change at most \d+ bytes in one slot: .* hash tag or use torc db unshard 0/],
    [['1', '2', '3', '4', '5'], /^-EXECABORT .* may change at most 67108864 bytes: /],
  ] as const;
  for (const [keys, error] of cases) {
    assert.match(String((await pipeline('MULTI', 'DEL b', ...keys.flatMap(large), 'EXEC')).at(-1)), error);
    assert.deepEqual(await pipeline('KEYS *'), [['b']]);
  }
});

test('large values that are only watched, counted or deleted do not count towards the limit', async () => {
  const pipeline = (await start()).pipeline('n1');
  const keys = 'a b c d e';
  for (const key of keys.split(' ')) await pipeline(...fill(key, 14_000_000));
  assert.deepEqual((await pipeline(`WATCH ${keys}`, 'MULTI', `EXISTS ${keys}`, `DEL ${keys}`, 'EXEC')).at(-1), [5, 5]);
});

test('commands that need more than a quarter of the memory take turns, and all finish', async () => {
  const ring = await start({ engine: { memoryBytes: 32 * 1024 * 1024 } });
  const pipeline = ring.pipeline('n1');
  const numbers = [1, 2, 3, 4, 5, 6];
  for (const n of numbers) await pipeline(...fill(`{from}${n}`, 500_000));
  const replies = await pipeline(...numbers.map((n) => `RENAME {from}${n} to${n}`));
  assert.deepEqual(new Set(replies), new Set(['OK']));
  const waits = ring.probe.counts.get('transaction: waits for memory') ?? 0;
  assert.ok(waits > 0 && waits < numbers.length, `each command may queue once, but they queued ${waits} times`);
  assert.deepEqual(new Set(await pipeline(...numbers.map((n) => `STRLEN to${n}`))), new Set([500_000]));
});

test('commands within a slot take no longer beside a lock in their slot', async () => {
  const ring = await start({ hasFixedLatency: true, startupMs: 10_000 });
  const [pipeline, other] = [ring.pipeline('n1'), ring.pipeline('n1')];
  const measure = async () => {
    const durationsMs = [];
    for (const command of ['SET {a}other v', 'GET {a}other', 'SET {b}other v', 'GET {b}other']) {
      const beganMs = ring.world.scheduler.nowMs();
      await pipeline(command);
      durationsMs.push(Math.round(ring.world.scheduler.nowMs() - beganMs));
    }
    return durationsMs;
  };
  await measure();
  const alone = await measure();
  const script = `EVAL "redis.call('MGET', KEYS[1], KEYS[2]) while true do end" 2 {a} {b}\r\n`;
  ring.openSocket('n2', () => {}).receive(Buffer.from(script));
  await ring.world.until(() => ring.world.members.some(({ running }) => !running.transactions.isIdle));
  await ring.world.pass(10);
  assert.deepEqual(await measure(), alone);
  await other('SCRIPT KILL');
});
