/** Commands on all keys of a database, on a standalone node: in transactions and scripts, and beside other clients. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld, type RespWorldOptions } from '../../support/simulated-server/resp-world.ts';

/** `PlainClient` separates arguments by spaces, so a script's own spaces become tabs. */
function evalOf(source: string): string {
  return `EVAL ${source.replaceAll(/\s+/g, '\t')} 0`;
}

async function ask(world: RespWorld, ...commands: string[]): Promise<string[]> {
  const client = new PlainClient(world);
  client.send(...commands);
  assert.ok(await world.scheduler.runUntil(() => client.replies.length === commands.length, 70_000));
  client.socket.destroy();
  return client.replies;
}

async function filled(count: number, options: RespWorldOptions = {}): Promise<RespWorld> {
  const world = await RespWorld.open({ ...options, hasLedger: false });
  await ask(world, `MSET ${Array.from({ length: count }, (_, n) => `k${n} v`).join(' ')}`);
  return world;
}

/** A flush of these few keys takes several turns. */
async function filledAmongTombstones(): Promise<RespWorld> {
  const world = await filled(9000);
  await ask(world, `DEL ${Array.from({ length: 8000 }, (_, n) => `k${1000 + n}`).join(' ')}`);
  return world;
}

/** Returns the size and the sorted keys by KEYS and by SCAN, and whether RANDOMKEY names a key that exists. */
const LIST = evalOf(`
  local keys, scanned, cursor = redis.call('KEYS', '*'), {}, '0'
  repeat
    local page = redis.call('SCAN', cursor, 'COUNT', 3)
    cursor = page[1]
    for _, key in ipairs(page[2]) do scanned[#scanned + 1] = key end
  until cursor == '0'
  table.sort(keys) table.sort(scanned)
  local any = redis.call('RANDOMKEY')
  return table.concat({redis.call('DBSIZE'), table.concat(keys, ','), table.concat(scanned, ','),
    any and redis.call('EXISTS', any) or 0}, '|')`);

/** Returns a random command, and applies it to `keys`. Half of the keys share a hash tag. */
function randomStep({ random }: RespWorld, keys: Set<string>): string {
  const below = (limit: number): number => Math.floor(random.fraction() * limit);
  const key = `${below(2) === 0 ? '{tag}' : ''}k${below(120)}`;
  const kind = below(400);
  if (kind === 0) keys.clear();
  else if (kind < 100) keys.delete(key);
  else keys.add(key);
  return kind === 0 ? 'FLUSHDB' : kind < 100 ? `DEL ${key}` : `SET ${key} v`;
}

const MODES: Readonly<Record<string, RespWorldOptions>> = {
  inline: {},
  'in slices': { always: ['script-runs-long', 'command-runs-long', 'tiny-slices'] },
};

for (const [mode, options] of Object.entries(MODES)) {
  describe(`whole-database commands, run ${mode}`, () => {
    test("in a transaction, key listings and counts include stored keys and the transaction's own writes", async () => {
      const world = await RespWorld.open({ ...options, hasLedger: false, engine: { blockBytes: 256 } });
      const keys = new Set<string>();
      for (let round = 0; round < 12; round += 1) {
        const [queue, expected] = [[] as string[], [] as string[]];
        for (let part = 0; part < 2; part += 1) {
          queue.push(...Array.from({ length: 40 }, () => randomStep(world, keys)), LIST);
          const names = [...keys].sort().join();
          expected.push(`${keys.size}|${names}|${names}|${Math.min(1, keys.size)}`);
        }
        const reply = (await ask(world, 'MULTI', ...queue, 'EXEC')).at(-1) ?? '';
        assert.deepEqual(reply.match(/\d+\|\S*\|\d/g), expected);
        if (round % 3 === 0) await world.scheduler.settle(world.node.flush());
      }
    });

    test('writes that a failed script has dropped are neither counted nor listed', async () => {
      const world = await filled(1, options);
      const failing = evalOf("redis.call('MSET', 'a', 1, 'b', 2) redis.call('KEYS', '*') return ('x'):rep(2^27)");
      const reply = (await ask(world, 'SET c 1', failing, 'MULTI', 'SET d 1', LIST, 'EXEC')).join(' ');
      assert.match(reply, /nothing was written.* 3\|c,d,k0\|c,d,k0\|1/);
    });

    test('in a transaction, KEYS omits an expired key unless it is set again, and FLUSHDB zeroes DBSIZE', async () => {
      const world = await filled(1, options);
      await ask(world, 'SET gone v PX 20', 'SET back v PX 20');
      await world.scheduler.runFor(25);
      const replies = await ask(world, 'MULTI', 'SET back v', 'KEYS [gb]*', 'FLUSHDB', 'DBSIZE', 'EXEC');
      assert.equal(replies.at(-1), '[OK, [back], OK, 0]');
    });
  });
}

test('a SET of a new key waits for a long-running transaction that contains KEYS', async () => {
  const world = await filled(500, MODES['in slices']);
  const lister = new PlainClient(world);
  lister.send('MULTI', 'KEYS new*', 'KEYS new*', 'DBSIZE', 'EXEC');
  assert.ok(await world.scheduler.runUntil(() => world.node.keyLocks.any, 1000));
  await ask(world, 'SET new 1');
  assert.equal(lister.replies.at(-1), '[[], [], 500]');
});

test('FLUSHDB is atomic for other clients, and does not delay other databases', async () => {
  const world = await filledAmongTombstones();
  const [flusher, other] = [new PlainClient(world), new PlainClient(world)];
  flusher.send('FLUSHDB');
  assert.ok(await world.scheduler.runUntil(() => world.node.keyLocks.any, 1000));
  const selecting = evalOf("redis.call('SELECT', 0) return #redis.call('KEYS', 'k*')");
  const reads = [
    'KEYS k*',
    'SCAN 0 MATCH k* COUNT 10000',
    `EXISTS ${Array.from({ length: 99 }, (_, n) => `k${n}`).join(' ')}`,
  ];
  const waiting = [...reads.map((read) => [read]), ['DBSIZE'], ['SELECT 1', selecting]].map((commands) => {
    const client = new PlainClient(world);
    client.send(...commands);
    return client;
  });
  other.send('SELECT 1', 'INCR n');
  assert.ok(await world.scheduler.runUntil(() => world.node.engine.valueCount(1) === 1, 1000));
  assert.ok(world.node.engine.valueCount(0) > 0);
  assert.ok(await world.scheduler.runUntil(() => waiting.every(({ replies }) => /\d|]/.test(replies.join())), 10_000));
  assert.deepEqual(
    waiting.map(({ replies }) => replies.at(-1)),
    ['[]', '[0, []]', '0', '0', '0'],
  );
});

test('RANDOMKEY gives each of a few keys the same chance, and never returns a deleted one', async () => {
  const world = await filled(4);
  const drawn = await ask(world, ...Array.from({ length: 400 }, () => 'RANDOMKEY'));
  const counts = ['k0', 'k1', 'k2', 'k3'].map((key) => drawn.filter((one) => one === key).length);
  assert.ok(Math.min(...counts) > 70, counts.join());
  const replies = await ask(world, 'RANDOMKEY', 'DEL k0 k1 k2', 'RANDOMKEY', 'RANDOMKEY', 'SELECT 1', 'RANDOMKEY');
  assert.deepEqual(replies.slice(2, 4), ['k3', 'k3']);
  assert.doesNotMatch(String(replies[5]), /^k/);
});

test('KEYS, RANDOMKEY and SCAN in a transaction or script return only keys that the ACL user may read', async () => {
  const world = await filled(20);
  const login = ['ACL SETUSER few on nopass +@all ~k7', 'AUTH few x'];
  const replies = await ask(
    world,
    ...login,
    'MULTI',
    'KEYS *',
    'RANDOMKEY',
    evalOf("return redis.call('SCAN', 0, 'COUNT', 99)"),
    'EXEC',
  );
  assert.equal(replies.at(-1), '[[k7], k7, [0, [k7]]]');
});

test('a long-running transaction waits for a FLUSHDB of the database that it selects', async () => {
  const world = await filled(1, MODES['in slices']);
  const { engine, keyLocks } = world.node;
  const writer = new PlainClient(world);
  writer.send('MULTI', 'SELECT 1', `MSET ${Array.from({ length: 5000 }, (_, n) => `k${n} v`).join(' ')}`, 'EXEC');
  assert.ok(await world.scheduler.runUntil(() => keyLocks.any, 1000));
  const barrier = keyLocks.openBarrier(undefined, [1]);
  await world.scheduler.runFor(5000);
  assert.equal(engine.valueCount(1), 0);
  barrier.close('released');
  assert.ok(await world.scheduler.runUntil(() => engine.valueCount(1) === 5000, 10_000));
});

test('a key written to an empty database while FLUSHALL is clearing another one is kept', async () => {
  const world = await filledAmongTombstones();
  const [flusher, writer] = [new PlainClient(world), new PlainClient(world)];
  flusher.send('FLUSHALL');
  assert.ok(await world.scheduler.runUntil(() => world.node.keyLocks.any, 1000));
  writer.send('SELECT 1', 'SET new 1');
  assert.ok(await world.scheduler.runUntil(() => world.node.engine.valueCount(1) === 1, 1000));
  assert.ok(world.node.engine.valueCount(0) > 0);
  assert.ok(await world.scheduler.runUntil(() => flusher.replies.length === 1, 10_000));
  assert.deepEqual(await ask(world, 'DBSIZE', 'SELECT 1', 'GET new'), ['0', 'OK', '1']);
});

test("a transaction's earlier writes do not count towards the write size limit of a FLUSHDB in it", async () => {
  const large = Array.from({ length: 22 }, (_, n) => `BITOP NOT big${n} zeros`);
  const replies = await ask(
    await filled(1),
    'SETRANGE zeros 1048575 x',
    'MULTI',
    ...large,
    'FLUSHDB',
    'EXEC',
    'DBSIZE',
  );
  assert.equal(replies.at(-1), '0');
});
