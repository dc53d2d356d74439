/** Long scripts with many commands run on the main thread, in slices. These tests count commands and turns. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

/** `PlainClient` separates arguments by spaces, so a script's own spaces become tabs. */
function evalOf(source: string): string {
  return `EVAL ${source.replaceAll(' ', '\t')} 0`;
}

function start(world: RespWorld, ...commands: string[]): PlainClient {
  const client = new PlainClient(world, 1 << 20);
  client.send(...commands);
  return client;
}

async function ask(world: RespWorld, ...commands: string[]): Promise<string[]> {
  const client = start(world, ...commands);
  assert.ok(await world.scheduler.runUntil(() => client.replies.length >= commands.length, 70_000));
  return client.replies;
}

function outcomes({ probe }: RespWorld): number[] {
  return ['script: ended in slices', 'script: gave up slices'].map((branch) => probe.counts.get(branch) ?? 0);
}

test('a script with 60,000 commands needs no worker, and takes several event-loop turns but fewer than 100', async () => {
  const world = await RespWorld.open();
  const { engine } = world.node;
  const pause = engine.pause.bind(engine);
  let turns = 0;
  engine.pause = () => {
    turns += 1;
    return pause();
  };
  const source = "local sum = 0 for i = 1, 60000 do sum = sum + redis.call('INCR', 'n') end return sum";
  assert.deepEqual(await ask(world, evalOf(source), 'GET n'), [String((60_000 * 60_001) / 2), '60000']);
  assert.deepEqual(outcomes(world), [1, 0]);
  assert.ok(turns >= 3 && turns < 100, `${turns} turns`);
});

test('a function pauses in the functions that it calls, and a failed command drops only its own writes', async () => {
  const world = await RespWorld.open();
  const library = `#!lua name=lib
local function fill(key) for i = 1, 10000 do redis.call('RPUSH', key, i) redis.pcall('INCR', key) end end
redis.register_function('f', function(keys) fill(keys[1]) return redis.call('HGET', keys[1], 'x') end)`;
  const replies = await ask(world, `FUNCTION LOAD ${library.replaceAll(' ', '\t')}`, 'FCALL f 1 list', 'LLEN list');
  assert.match(replies.join(' '), /^lib .*WRONGTYPE .* 10000$/);
  assert.deepEqual(outcomes(world), [1, 0]);
});

test('between slices, other clients are served or get BUSY, and SCRIPT KILL drops all writes', async () => {
  const world = await RespWorld.open({ always: ['tiny-slices'] });
  await ask(world, 'CONFIG SET busy-reply-threshold 100');
  const caller = start(world, evalOf("while true do redis.call('INCR', 'n') end"));
  await world.scheduler.runFor(10);
  assert.deepEqual(await ask(world, 'PING'), ['PONG']);
  assert.match((await ask(world, 'GET n')).join(), /BUSY /);
  assert.deepEqual(await ask(world, 'SCRIPT KILL', 'EXISTS n'), ['OK', '0']);
  await world.scheduler.runFor(10);
  assert.match(caller.replies.join(), /killed by user/);
  assert.deepEqual(outcomes(world), [0, 0]);
});

test('a script that moves to a worker after many overwrites keeps the earlier writes of its transaction', async () => {
  const world = await RespWorld.open({ always: ['tiny-slices'] });
  const overwrites = `for i = 1, 200 do
    redis.call('SET', 'big', string.rep('x', 20000)) redis.call('HINCRBY', 'h', 'n', 1) redis.call('INCR', 'n')
  end`;
  const script = evalOf(
    `local before = redis.call('GET', 'big') ${overwrites} for i = 1, 3000000 do end return before`,
  );
  const replies = await ask(world, 'MULTI', 'SET big first', 'HSET h n 1000', 'SET n 2000', script, 'EXEC');
  assert.match(replies.at(-1) as string, /first/);
  assert.deepEqual(await ask(world, 'HGET h n', 'GET n', 'STRLEN big'), ['1200', '2200', '20000']);
  assert.deepEqual(outcomes(world), [0, 1]);
});

const MANY_COMMANDS = "redis.call('PUBLISH', 'c', 'once') for i = 1, 130 do redis.call('INCR', 'n') end";

for (const [title, rest] of [
  ['computes for long', 'for i = 1, 3000000 do end'],
  ['calls large commands outside a loop', "redis.call('SORT', 'list', 'STORE', 'sorted') ".repeat(20)],
] as const) {
  test(`a script that then ${title} starts again in a worker, without the effects of its first attempt`, async () => {
    const world = await RespWorld.open();
    for (let n = 0; n < 20; n += 1) await ask(world, `RPUSH list ${Array.from({ length: 1000 }, () => '1').join(' ')}`);
    const subscriber = start(world, 'SUBSCRIBE c');
    const replies = await ask(world, 'MULTI', 'SET n 1000', evalOf(`${MANY_COMMANDS} ${rest}`), 'EXEC', 'GET n');
    assert.deepEqual([replies.at(-1), outcomes(world)], ['1130', [0, 1]]);
    await world.scheduler.runFor(10);
    assert.equal(subscriber.replies.length, 2);
  });
}
