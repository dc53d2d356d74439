/** Commands across slots fetch their undeclared keys and their pages in few rounds, and trials leave no trace. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Transaction } from '@torc/cluster/transactions/transaction';
import { type PlainReply, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

const PLACES = {
  inline: [],
  'in slices': ['script-runs-long', 'script-in-slices'],
  'in a worker': ['script-runs-long'],
} as const;

function names(count: number): string[] {
  return Array.from({ length: count }, (_, n) => `k${n}`);
}

async function start(t: TestContext, options: SimRingOptions = {}) {
  const ring = await SimRing.start({
    unsharded: [],
    partitionBits: 2,
    partitionsPerMember: 1,
    hasFixedLatency: true,
    ...options,
  });
  const pipeline = ring.pipeline('n1');
  const { mock } = t.mock.method(Transaction.prototype, 'acquire');
  /** Returns the number of keys that the command has locked. */
  const expect = async (command: string, reply: PlainReply, maxRounds: number): Promise<number> => {
    mock.resetCalls();
    assert.deepEqual(await pipeline(command), [reply]);
    assert.ok(mock.callCount() <= maxRounds, `${mock.callCount()} rounds for ${command.slice(-70)}`);
    return mock.calls.flatMap((call) => [...call.arguments[0].values()].flatMap(({ keys }) => keys)).length;
  };
  return { ring, pipeline, expect, mock };
}

async function totalOf(ring: SimRing, field: RegExp): Promise<number> {
  let total = 0;
  for (const { id } of ring.world.members)
    total += Number(field.exec(String(await ring.pipeline(id)('INFO all')))?.[1] ?? 0);
  return total;
}

for (const [place, always] of Object.entries(PLACES)) {
  const maxRounds = place === 'in a worker' ? 34 : 7;

  test(`a script ${place} fetches the keys of a set together, even if it fails on an absent key`, async (t) => {
    const { ring, pipeline, expect } = await start(t, { always });
    const keys = names(60);
    await pipeline(`MSET ${keys.join(' 2 ')} 2`, `SADD tag ${keys.join(' ')}`);
    const sum = (command: string): string =>
      `EVAL "local n = 0 for _, k in ipairs(redis.call('SMEMBERS', KEYS[1])) do ` +
      `n = n + redis.call('${command}', k) end return n" 2 tag other`;
    await expect(sum('GET'), 120, maxRounds);
    await expect(sum('UNLINK'), 60, maxRounds);
    assert.equal(await totalOf(ring, /cmdstat_unlink:calls=(\d+)/), 60);
    assert.equal(await totalOf(ring, /keyspace_misses:(\d+)/), 0);
  });

  test(`a trial ${place} is bounded, and has no effect`, async (t) => {
    const { ring, pipeline, expect } = await start(t, { always });
    const messages: PlainReply[] = [];
    await ring.pipeline('n2', (message) => messages.push(message))('SUBSCRIBE news');
    await pipeline('SET flag 1');
    const waits = place === 'in a worker' ? 32 : 0;
    for (const onMadeUpData of [
      "redis.call('SET', 'wrong', 1) redis.call('PUBLISH', 'news', 1) return 0",
      "redis.call('SETRANGE', 'wrong', 1e8, 1) redis.call('DBSIZE')",
      "error('absent')",
      'while true do end',
      "for n = 1, 1e9 do redis.pcall('INCR', 'wrong' .. n) end",
    ]) {
      const script =
        `for n = 1, ${waits} do redis.call('TTL', n) end ` +
        `if not redis.call('GET', 'flag') then ${onMadeUpData} end return 1`;
      assert.ok((await expect(`EVAL "${script}" 2 a b`, 1, waits + 2)) < 64 + 17 * (waits + 4));
    }
    assert.deepEqual([await pipeline('KEYS *'), messages], [[['flag']], []]);
  });
}

test('a wrong guess of a key that a long script has locked does not fail the command', async (t) => {
  const { ring, pipeline, expect } = await start(t);
  await pipeline('SET flag 1');
  ring.openSocket('n2', () => {}).receive(Buffer.from(`EVAL "while true do end" 2 held c\r\n`));
  // The guess first waits for the lock, and later gets BUSY.
  for (const ms of [100, 5500]) {
    await ring.world.pass(ms);
    await expect(`EVAL "return redis.call('GET', 'flag') or redis.call('GET', 'held')" 2 a b`, '1', 4);
  }
  await pipeline('SCRIPT KILL');
});

test('a wrong guess does not wait for admission to a contended key', async (t) => {
  const { ring, pipeline, expect } = await start(t);
  await pipeline('SET flag 1');
  // The other commands have the same primary, and wait for the script's lock on `held`.
  for (const command of [`EVAL "while true do end" 2 a held`, ...names(4).map((key) => `RENAME {a}${key} held`)]) {
    ring.openSocket('n2', () => {}).receive(Buffer.from(`${command}\r\n`));
    await ring.world.pass(100);
  }
  const beganMs = ring.world.scheduler.nowMs();
  await expect(`EVAL "return redis.call('GET', 'flag') or redis.call('GET', 'held')" 2 {a}own b`, '1', 2);
  assert.ok(ring.world.scheduler.nowMs() - beganMs < 100);
  await pipeline('SCRIPT KILL');
});

test('the first and last pages of a list arrive with its lock', async (t) => {
  const { pipeline, expect } = await start(t);
  await pipeline(`RPUSH from ${names(500).join(' ')}`, `RPUSH to ${names(500).join(' ')}`);
  await expect('LMOVE from to LEFT RIGHT', 'k0', 1);
});

test('probes, scans and copies of a collection fetch many pages in each round', async (t) => {
  const { pipeline, expect } = await start(t);
  const members = names(1000).map((name) => name.padEnd(400, '.'));
  for (let at = 0; at < members.length; at += 100)
    await pipeline(`SADD large ${members.slice(at, at + 100).join(' ')}`);
  await pipeline(`SADD small ${names(100).join(' ')} ${members[0]}`);
  await expect('SINTERCARD 2 small large', 1, 3);
  await expect('SINTERCARD 2 small large LIMIT 2', 1, 9);
  await expect('SDIFFSTORE rest large small', 999, 8);
  await expect('RENAME large renamed', 'OK', 5);
});

test('a trial in a worker continues for seconds while it finds missing keys', async (t) => {
  const { expect } = await start(t, { always: PLACES['in a worker'] });
  await expect(`EVAL "for n = 1, 350 do redis.call('DEL', n) end return 1" 2 a b`, 1, 34);
});

test('an EXEC fetches the pages of many small collections together', async (t) => {
  const { pipeline, mock } = await start(t);
  const [keys, value] = [names(40), 'v'.repeat(100)];
  await pipeline(...keys.map((key) => `HSET ${key} ${names(60).join(` ${value} `)} ${value}`));
  const replies = await pipeline('MULTI', 'INCR reads', ...keys.map((key) => `HGET ${key} k30`), 'EXEC');
  assert.deepEqual(replies.at(-1), [1, ...keys.map(() => value)]);
  assert.ok(mock.callCount() > 1 && mock.callCount() <= 8, `${mock.callCount()} rounds`);
});
