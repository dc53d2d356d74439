/** Commands across slots together with the other features. The planted bugs cover the protocol's own rules. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { checkStoredCollections } from '@torc/sim/cluster/collections/stored-trees';
import { generateListElements, replyText } from '@torc/sim/workloads/list-client';
import { type CommandLine, TransactionRing } from '@torc/sim/workloads/transaction-ring';
import { incrementAll } from '@torc/sim/workloads/transaction-scenarios';

async function start() {
  const ring = await new TransactionRing(1, []).start();
  const ask = (...commands: CommandLine[]) => ring.ask(ring.bystander, ...commands);
  return { ring, world: ring.world, ask, ...ring.keys };
}

test('a key in doubt serves reads and blind writes as without a leader, and its neighbours as usual', async () => {
  const { ring, world, x, y } = await start();
  const ask = (...commands: CommandLine[]) => ring.ask(ring.leaderOf(y), ...commands);
  await ask(`SET ${y} 5`);
  ring.hold('resolve', y);
  const transaction = await ring.begin(ring.bystander, ...incrementAll(x, y));
  assert.match(await ask(`INCR ${y}`), /^UNAVAILABLE the key is locked .* in doubt; nothing was written/);
  assert.match(await ask(`RENAME ${x} ${y}`), /^UNAVAILABLE .* in doubt; nothing was written/);
  assert.match(await ring.read(y), /^UNAVAILABLE/);
  assert.match(await ask(`GET ${y}`), /^UNAVAILABLE/);
  assert.equal(await ask('TORC.LEVEL READ sloppy', `GET ${y}`), '5');
  assert.equal(await ask(`INCR ${y}other`), '1');
  assert.equal(await ask('TORC.LEVEL WRITE sloppy', `SET ${y} later`), 'OK');
  assert.match(await ring.replyOf(transaction), /^UNKNOWN/);
  await ring.release();
  await world.pass(500);
  assert.equal(await ring.read(x, y), '1 later');
  assert.ok(world.members.every(({ running }) => running.transactions.isIdle));
});

test("a command waits for its node's undelivered hints in the slots that it uses", async () => {
  const { ring, world, x, y, z } = await start();
  const client = ring.followerOf(y);
  world.disableRelays();
  const cut = world.network.cut([client.host], [ring.leaderOf(y).host]);
  await ring.writeHint(y, '10');
  assert.equal((await ring.begin(client, ...incrementAll(x, z))).text, '1 1');
  const transaction = await ring.begin(client, ...incrementAll(x, y));
  const neighbour = ring.send(client, `INCR ${x}other`);
  await world.pass(10);
  assert.equal(neighbour.text, '1');
  cut.heal();
  assert.equal(await ring.replyOf(transaction), '2 11');
});

test('a script does not wait for undelivered hints in a slot that only its trial uses', async (t) => {
  const { ring, x, y, z } = await start();
  const client = ring.followerOf(y);
  await ring.ask(client, `SET ${z}flag 1`);
  t.mock.method(client.running.leaders.leadership?.hints ?? assert.fail(), 'deliver', () => {});
  await ring.writeHint(y, '10');
  const script = `return redis.call('GET', '${z}flag') or redis.call('GET', '${y}')`;
  assert.equal(await ring.ask(client, ['EVAL', script, '2', x, z]), '1');
});

test('a command that waits for undelivered hints times out, although its attempts report progress', async () => {
  const { ring, world, x, y } = await start();
  const client = ring.followerOf(y);
  world.disableRelays();
  world.network.cut([client.host], [ring.leaderOf(y).host]);
  await ring.writeHint(y, '10');
  const script = `redis.call('INCR', KEYS[1]) return redis.call('INCR', '${y}')`;
  const pending = ring.send(client, ['EVAL', script, '2', x, ring.keys.z]);
  for (let round = 0; round < 60 && pending.text === undefined; round += 1) {
    ring.hold('acquire', x);
    await world.pass(100);
    await ring.release();
  }
  assert.match(String(pending.text), /^UNAVAILABLE .* earlier writes/);
});

test('a command that lacks a majority in one slot is rejected, and keeps no other key locked', async () => {
  const { ring, world, x, y } = await start();
  for (const member of ring.replicasOf(y).filter((one) => !ring.replicasOf(x).includes(one))) member.crash('process');
  world.network.isolate(
    ring
      .replicasOf(y)
      .filter(({ member }) => member !== undefined)
      .slice(0, 1)
      .map(({ host }) => host),
  );
  const transaction = await ring.begin(ring.leaderOf(x), ...incrementAll(x, y));
  const increment = ring.send(ring.leaderOf(x), `INCR ${x}`);
  await world.pass(600);
  assert.equal(increment.text, '1');
  assert.match(await ring.replyOf(transaction), /^UNAVAILABLE/);
});

test('WAIT and the level `all` cover every written slot', async () => {
  const { ring, world, x, y } = await start();
  const ask = (...commands: CommandLine[]) => ring.ask(ring.leaderOf(x), ...commands);
  assert.equal(await ask(...incrementAll(x, y), 'WAIT 2 200'), '2');
  ring.hold('resolve', y);
  const transaction = await ring.begin(ring.leaderOf(x), 'TORC.LEVEL WRITE all', ...incrementAll(x, y));
  world.disableRelays();
  const cut = world.network.cut([ring.leaderOf(y).host], [ring.followerOf(y).host]);
  await ring.release();
  assert.equal(await ask(...incrementAll(x, y), 'WAIT 2 200'), '1');
  assert.equal(transaction.text, undefined);
  cut.heal();
  assert.equal(await ring.replyOf(transaction), '2 2');
});

test('events and messages are sent once, and only after the commit', async () => {
  const { ring, world, ask, x, y } = await start();
  await ask(`SET ${x} v`);
  for (const member of world.members) await ring.ask(member, 'CONFIG SET notify-keyspace-events KEg');
  const subscriber = ring.bystander.connectRaw();
  subscriber.send(encodeRespCommand(['PSUBSCRIBE', '*']));
  await world.pass(500);
  const messages = () => subscriber.received.slice(1).map((reply) => replyText(reply).replace('pmessage * ', ''));
  ring.hold('prepare', y);
  await ring.begin(ring.bystander, [
    'EVAL',
    `redis.call('PUBLISH', 'c', 'm') redis.call('RENAME', KEYS[1], '${y}')`,
    '1',
    x,
  ]);
  assert.deepEqual(messages(), []);
  await ring.release();
  const expected = [
    `__keyevent@0__:rename_from ${x}`,
    `__keyevent@0__:rename_to ${y}`,
    `__keyspace@0__:${x} rename_from`,
    `__keyspace@0__:${y} rename_to`,
    'c m',
  ];
  assert.deepEqual(messages().sort(), expected.sort());
});

test('keys and fields that a command finds expired stay deleted at a leader whose clock is behind', async () => {
  const { ring, ask, x, y } = await start();
  await ask(`SET ${y} v PX 5000`, `HSET ${y}h gone 1 kept 2`, `HPEXPIRE ${y}h 5000 FIELDS 1 gone`);
  ring.leaderOf(x).clock.jumpWall(10_000);
  const script = "return {redis.call('GET', KEYS[2]), redis.call('HGET', KEYS[3], 'gone')}";
  assert.equal(await ask(['EVAL_RO', script, '3', x, y, `${y}h`]), 'null null');
  assert.equal(await ask(`GET ${y}`), 'null');
  assert.equal(await ask(`HKEYS ${y}h`), 'kept');
});

test("KEYS and SCAN in a script cover the ring, and show the script's own writes", async () => {
  const { ask } = await start();
  await ask('MSET a:1 v a:2 v a:3 v b:1 v');
  const keys = "redis.call('DEL', 'a:1') redis.call('SET', 'a:4', 'v') local all = redis.call('KEYS', 'a:*')";
  assert.equal(await ask(['EVAL', `${keys} table.sort(all) return all`, '0']), 'a:2 a:3 a:4');
  const scan = `redis.call('SET', 'a:5', 'v') redis.call('DEL', 'a:2')
    local cursor, count = '0', 0
    repeat
      local page = redis.call('SCAN', cursor, 'MATCH', 'a:*', 'COUNT', 1)
      for _, key in ipairs(page[2]) do redis.call('DEL', key) count = count + 1 end
      cursor = page[1]
    until cursor == '0'
    return count`;
  assert.equal(await ask(['EVAL', scan, '0']), '3');
  assert.equal(await ask('KEYS *'), 'b:1');
  assert.match(await ask(['EVAL', "return redis.call('DBSIZE')", '0']), /^ERR a script cannot run 'dbsize' here/);
});

test('scripts that need more workers than there are, and the same keys, all finish', async () => {
  const { ring, x } = await start();
  const script = "for n = 1, 20 do redis.call('INCR', 'n' .. n) end return redis.call('GET', 'n20')";
  const calls = Array.from({ length: 8 }, (_, n) => ring.send(ring.bystander, ['EVAL', script, '1', `${x}${n}`]));
  const replies = [];
  for (const call of calls) replies.push(await ring.replyOf(call));
  assert.equal(replies.sort().join(''), '12345678');
});

test('a renamed collection gets its pages in the new slot, and the old ones are freed', async () => {
  const { world, ask, x, y } = await start();
  const elements = generateListElements('e', 3000);
  await ask(`RPUSH ${x} ${elements}`);
  assert.equal(await ask(`RENAME ${x} ${y}`), 'OK');
  assert.equal(await ask(`LRANGE ${y} 0 -1`), elements);
  assert.deepEqual(await checkStoredCollections(world), []);
});

test('a command is rejected whole if one of its slots is above the budget, but can still remove data', async () => {
  const { ring, world, ask, x, y } = await start();
  await ask(`SET ${y} ${'v'.repeat(4000)}`, 'CONFIG SET maxmemory-policy noeviction maxmemory 2000');
  await world.pass(3000);
  assert.match(await ask(...incrementAll(x, `${y}2`)), /OOM/);
  assert.equal(await ring.read(x, `${y}2`), 'null null');
  assert.equal(await ask(`WATCH ${x}`, 'MULTI', `DEL ${y}`, 'EXEC'), '1');
});

test('a stopping leader does not release the writes that wait for an intent', async () => {
  const { ring, x, y } = await start();
  ring.hold('resolve', y);
  await ring.begin(ring.bystander, ...incrementAll(x, y));
  const waiting = await ring.begin(ring.leaderOf(y), `INCR ${y}`);
  ring.leaderOf(y).running.transactions.close();
  assert.match(await ring.replyOf(waiting), /^UNAVAILABLE/);
});

test('a killed script does not start again because one of its locks has ended', async () => {
  const { ring, world, ask, x, y } = await start();
  const script = await ring.begin(ring.bystander, ['EVAL', "redis.call('GET', KEYS[2]) while true do end", '2', x, y]);
  await world.pass(200);
  await ring.writeHint(y, 'v');
  await world.pass(200);
  assert.equal(await ask('SCRIPT KILL'), 'OK');
  assert.match(await ring.replyOf(script), /^ERR Script killed/);
});

test('the intents of many neighbouring slots all survive a failover', async () => {
  const { ring, world, x, y, z } = await start();
  const keys = Array.from({ length: 400 }, (_, n) => `n${n}`).filter((key) => ring.leaderOf(key) === ring.leaderOf(z));
  ring.hold('prepare', y);
  const transaction = await ring.begin(ring.bystander, ...incrementAll(x, y, ...keys));
  ring.leaderOf(z).crash('process');
  await world.pass(1000);
  await ring.release();
  const ones = keys.map(() => '1').join(' ');
  assert.equal(await ring.replyOf(transaction), `1 1 ${ones}`);
  assert.equal(await ring.read(...keys), ones);
});

test('a long script answers BUSY for the keys that it has locked, and for no others', async () => {
  const { ring, world, ask, x, y, z } = await start();
  for (const { running } of world.members) running.node.keyLocks.busyMs = 300;
  const script = await ring.begin(ring.bystander, ['EVAL', "redis.call('GET', KEYS[2]) while true do end", '2', x, y]);
  assert.match(await ask(`INCR ${y}`), /^BUSY/);
  assert.match(await ask(`RENAME ${z} ${y}`), /^BUSY/);
  assert.equal(await ask(`INCR ${y}other`), '1');
  assert.equal(await ask('SCRIPT KILL'), 'OK');
  assert.match(await ring.replyOf(script), /^ERR Script killed/);
  assert.equal(await ask(`INCR ${y}`), '1');
});

test('a pipeline does not overtake a script that has left its slot before', async () => {
  const { ask, x, y } = await start();
  const script = ['EVAL', `return redis.call('INCR', '${y}')`, '1', x];
  assert.equal(await ask(script), '1');
  assert.equal(await ask(script, `GET ${y}`), '2');
});

test("the statistics count a script's calls once, although it runs again for each undeclared key", async () => {
  const { ring, ask, x, y, z } = await start();
  const script = `redis.call('INCR', KEYS[1]) redis.call('INCR', '${z}') return redis.call('INCR', '${z}2')`;
  assert.equal(await ask(['EVAL', script, '2', x, y]), '1');
  assert.match(await ring.ask(ring.leaderOf(x), 'INFO commandstats'), /cmdstat_incr:calls=3,/);
});

test("a large string does not move into pages on a participant's full disk", async (t) => {
  const { ring, x, y } = await start();
  const ask = (...commands: CommandLine[]) => ring.ask(ring.leaderOf(x), ...commands);
  await ask(`SET ${x} 1`, `SET ${y} ${'v'.repeat(40_000)}`);
  t.mock.getter(ring.leaderOf(y).running.node.engine, 'isFull', () => true);
  assert.match(await ask('MULTI', `DEL ${x}`, `EXPIRE ${y} 100 NX`, 'EXEC'), /DISKFULL/);
  assert.deepEqual([await ask(`GET ${x}`), await ask(`TTL ${y}`)], ['1', '-1']);
});

test('a committed intent is applied once the full disks of its slot have room again', async () => {
  const { ring, world, x, y } = await start();
  const value = 'v'.repeat(30_000);
  ring.hold('resolve', y);
  await ring.begin(ring.leaderOf(x), 'MULTI', `INCR ${x}`, `SET ${y} ${value}`, 'EXEC');
  const disks = ring.replicasOf(y).map(({ disk }) => disk);
  for (const disk of disks) disk.capacityBytes = disk.usedBytes();
  await ring.release();
  await world.pass(5000);
  assert.ok(ring.replicasOf(y).some(({ running }) => running.node.engine.refusedBatches > 0));
  for (const disk of disks) disk.capacityBytes = Infinity;
  await world.pass(10_000);
  assert.equal(await ring.read(x, y), `1 ${value}`);
  assert.ok(world.members.every(({ running }) => running.transactions.isIdle));
});

for (const [step, expected] of [
  ['prepare', /^UNAVAILABLE .* nothing was written/],
  ['resolve', /^UNKNOWN/],
] as const) {
  test(`a long script fails within seconds if a slot loses its majority during ${step}`, async () => {
    const ring = await new TransactionRing(1, [], ['script-runs-long']).start();
    const { x, y } = ring.keys;
    const source = "redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])";
    ring.hold(step, y);
    const script = await ring.begin(ring.leaderOf(x), ['EVAL', source, '2', x, y]);
    await ring.world.pass(1000);
    assert.equal(script.text, undefined);
    for (const member of [ring.leaderOf(y), ring.followerOf(y)]) member.crash('process');
    assert.match(await ring.replyOf(script), expected);
  });
}

test('large commands that wait for memory behind failing ones do not each get a whole timeout', async () => {
  const ring = await new TransactionRing(1, [], ['scarce-work-memory']).start();
  const { x, y, z } = ring.keys;
  const long = 'v'.repeat(100);
  ring.hold('acquire', y);
  const commands = [[`MSETNX ${x}a ${long} ${y}a ${long}`], ['MULTI', `APPEND ${x} ${long}`, `INCR ${y}`, 'EXEC']];
  const pending = Array.from({ length: 8 }, (_, n) => ring.send(ring.bystander, ...(commands[n % 2] as string[])));
  await ring.world.pass(7000);
  for (const { text } of pending) assert.match(String(text), /^UNAVAILABLE .* nothing was written/);
  assert.match(String(pending.at(-1)?.text), /waited for memory/);
  await ring.release();
  assert.equal(await ring.ask(ring.bystander, `APPEND ${z} ${long}`), '100');
  assert.equal(await ring.ask(ring.bystander, `EXISTS ${x} ${y} ${x}a ${y}a`), '0');
});
