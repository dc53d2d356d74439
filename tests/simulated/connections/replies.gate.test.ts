/** Replies that clients and their test suites expect to be those of Redis: scan pages, INFO and CLIENT REPLY. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeSocket } from '../../support/simulated-server/fake-socket.ts';
import { encodeCommands, PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

/** Returns the reply to the last command. */
type Ask = (...commands: readonly string[]) => Promise<string>;

async function open(): Promise<{ world: RespWorld; ask: Ask }> {
  const world = await RespWorld.open();
  const client = new PlainClient(world);
  const ask: Ask = async (...commands) => {
    client.replies.length = 0;
    client.send(...commands);
    assert.ok(await world.scheduler.runUntil(() => client.replies.length >= commands.length, 60_000));
    return client.replies.at(-1) as string;
  };
  return { world, ask };
}

function words(count: number, word: (n: number) => string): string {
  return Array.from({ length: count }, (_, n) => word(n)).join(' ');
}

function cursorOf(page: string): string {
  return /\d+/.exec(page)?.[0] ?? '';
}

function fieldOf(info: string, name: string): string | undefined {
  return new RegExp(`^${name}:(.*)\r$`, 'm').exec(info)?.[1];
}

test('one SCAN call skips thousands of deleted keys regardless of COUNT, but only up to a limit', async () => {
  const { ask } = await open();
  const scanAfterDeleting = async (count: number): Promise<{ pages: number; kept: number }> => {
    await ask(`MSET ${words(count, (n) => `gone${n} v`)}`, `DEL ${words(count, (n) => `gone${n}`)}`);
    const pages = [await ask('SCAN 0')];
    while (cursorOf(pages.at(-1) as string) !== '0') pages.push(await ask(`SCAN ${cursorOf(pages.at(-1) as string)}`));
    return { pages: pages.length, kept: pages.join().split('kept').length - 1 };
  };
  await ask('MSET kept1 v kept2 v kept3 v');
  assert.deepEqual(await scanAfterDeleting(2000), { pages: 1, kept: 3 });
  assert.deepEqual(await scanAfterDeleting(17_000), { pages: 2, kept: 3 });
});

test('a collection within the compact encoding limits of Redis is scanned in one page, and a larger one is not', async () => {
  const { ask } = await open();
  const text = (bytes: number) => (n: number) => `e${n}`.padEnd(bytes, 'x');
  for (const [add, scan, isWhole] of [
    [`HSET k ${words(128, (n) => `${text(64)(n)} ${text(64)(n)}`)}`, 'HSCAN', true],
    [`HSET k ${words(128, (n) => `e${n} ${text(65)(n)}`)}`, 'HSCAN', false],
    [`HSET k ${words(513, (n) => `e${n} v`)}`, 'HSCAN', false],
    [`SADD k ${words(512, (n) => `${1e12 + n}`)}`, 'SSCAN', true],
    [`SADD k ${words(513, (n) => `${1e12 + n}`)}`, 'SSCAN', false],
    [`SADD k ${words(128, text(64))}`, 'SSCAN', true],
    [`SADD k ${words(129, text(64))}`, 'SSCAN', false],
    [`ZADD k ${words(128, (n) => `1 ${text(64)(n)}`)}`, 'ZSCAN', true],
    [`ZADD k ${words(128, (n) => `1 ${text(65)(n)}`)}`, 'ZSCAN', false],
  ] as const) {
    const added = Number(await ask('DEL k', add));
    const page = await ask(`${scan} k 0 COUNT 1`);
    assert.equal(cursorOf(page) === '0', isWhole, `${scan} of ${added}`);
    if (isWhole) assert.equal(new Set(page.match(/e\d+|\d{13}/g)).size, added);
  }
});

test('CLIENT REPLY does not suppress the confirmations of subscriptions', async () => {
  const { world } = await open();
  const client = new PlainClient(world);
  client.send('CLIENT REPLY SKIP', 'SUBSCRIBE a b', 'UNSUBSCRIBE a b', 'CLIENT REPLY OFF', 'PSUBSCRIBE p', 'PING');
  client.send('PUNSUBSCRIBE', 'MULTI', 'SET k v', 'UNSUBSCRIBE', 'EXEC', 'SUBSCRIBE', 'CLIENT REPLY ON');
  assert.ok(await world.scheduler.runUntil(() => client.replies.includes('OK'), 1000));
  assert.equal(
    client.replies.map((reply) => /\w+/.exec(reply)?.[0]).join(' '),
    'subscribe subscribe unsubscribe unsubscribe psubscribe punsubscribe unsubscribe OK',
  );
});

test('INFO and CLIENT LIST show a client that waits for CLIENT PAUSE to end as blocked', async () => {
  const { world, ask } = await open();
  const writer = new PlainClient(world);
  await ask('CLIENT PAUSE 600000 WRITE');
  writer.send('SET k v');
  await world.scheduler.runFor(10);
  assert.equal(fieldOf(await ask('INFO clients'), 'blocked_clients'), '1');
  assert.match(await ask('CLIENT LIST'), /flags=b .* cmd=set /);
  await ask('CLIENT UNPAUSE');
  assert.ok(await world.scheduler.runUntil(() => writer.replies.length === 1, 1000));
  assert.equal(fieldOf(await ask('INFO clients'), 'blocked_clients'), '0');
});

test('CONFIG RESETSTAT resets the totals of INFO, but not the ids of clients', async () => {
  const { world, ask } = await open();
  await ask('SET k v PX 1', 'NOPE', 'MULTI', 'LPUSH l a', 'INCR l', 'EXEC');
  await world.scheduler.runFor(2000);
  const names = ['total_commands_processed', 'total_connections_received', 'total_error_replies', 'expired_keys'];
  const totals = (info: string): string => names.map((name) => fieldOf(info, name)).join(' ');
  assert.equal(totals(await ask('INFO stats')), '6 1 2 1');
  const info = await ask('CONFIG RESETSTAT', 'INFO stats');
  assert.equal(totals(info), '1 0 0 0');
  assert.equal(fieldOf(info, 'total_net_input_bytes'), '0');
  const next = new PlainClient(world);
  next.send('CLIENT ID');
  assert.ok(await world.scheduler.runUntil(() => next.replies.length === 1, 1000));
  assert.deepEqual(next.replies, ['2']);
});

test('total_error_replies also counts errors whose codes no longer fit into errorstats', async () => {
  const { ask } = await open();
  await ask(...Array.from({ length: 200 }, (_, n) => `EVAL return({err=ARGV[1]..string.char(32,120)}) 0 CODE${n}`));
  const info = await ask('INFO stats errorstats');
  assert.deepEqual([fieldOf(info, 'total_error_replies'), info.match(/^errorstat_/gm)?.length], ['200', 128]);
});

test('INFO reports arch_bits and the numbers of cached scripts, libraries and functions', async () => {
  const { ask } = await open();
  const info = await ask('EVAL return(1) 0', 'SCRIPT LOAD return(2)', 'INFO');
  const names = ['arch_bits', 'number_of_cached_scripts', 'number_of_libraries', 'number_of_functions'];
  assert.equal(names.map((name) => fieldOf(info, name)).join(' '), '64 2 0 0');
});

test('repeated calls of COMMAND and COMMAND DOCS give the same replies, each in the protocol of its client', async () => {
  const { world } = await open();
  const repliesIn = async (protocol: number): Promise<string> => {
    let text = '';
    const socket = new FakeSocket({ highWaterMark: 2 ** 24, onSent: (bytes) => (text += bytes.toString('latin1')) });
    world.server.accept(socket.asSocket());
    socket.push(encodeCommands([`HELLO ${protocol}`, 'PING', 'COMMAND', 'COMMAND DOCS', 'PING']));
    assert.ok(await world.scheduler.runUntil(() => text.split('+PONG').length === 3, 60_000));
    return text.split('+PONG')[1] ?? '';
  };
  const [resp2, resp3] = [await repliesIn(2), await repliesIn(3)];
  assert.doesNotMatch(resp2, /^[%~]\d/m);
  assert.match(resp3, /^get\r\n:2\r\n~.*^get\r\n%/ms);
  assert.deepEqual([await repliesIn(2), await repliesIn(3)], [resp2, resp3]);
});

test('INFO counts the keys that have an expiry, in memory and in tables', async () => {
  const { world, ask } = await open();
  const keyspace = async (...commands: string[]): Promise<string | undefined> =>
    fieldOf(await ask(...commands, 'INFO keyspace'), 'db0');
  assert.equal(await keyspace('SET a v', 'HSETEX h EX 100 FIELDS 1 f v'), 'keys=2,expires=0,avg_ttl=0');
  assert.match(
    (await keyspace('SET b v EX 100', 'SET c v EX 300')) ?? '',
    /^keys=4,expires=2,avg_ttl=(199\d{3}|200000)$/,
  );
  await world.scheduler.settle(world.node.flush());
  assert.match((await keyspace('PERSIST b', 'DEL c', 'EXPIRE h 500')) ?? '', /^keys=3,expires=1,/);
  assert.match(await ask("EVAL return(redis.call('INFO','keyspace')) 0"), /db0:keys=3,expires=1,/);
  assert.match(await ask('MULTI', 'INFO keyspace', 'EXEC'), /db0:keys=3,expires=1,/);
});

test('INFO counts the keys of uncommitted writes without forcing a blocking disk sync', async (context) => {
  const { world, ask } = await open();
  await ask('SET a v EX 100');
  const blockingSyncs = context.mock.method(world.node.engine, 'commitNow').mock;
  assert.match(await ask('SET b v EX 100', 'INFO'), /db0:keys=2,expires=2,/);
  assert.equal(blockingSyncs.callCount(), 0);
});

test('in a large database, the expires count of INFO is an estimate that is cached for a few seconds', async () => {
  const { world, ask } = await open();
  const expiring = async (): Promise<number> => Number(/expires=(\d+)/.exec(await ask('INFO keyspace'))?.[1]);
  await ask(`MSET ${words(15_000, (n) => `a${n} v`)}`, `MSETEX 5000 ${words(5000, (n) => `b${n} v`)} EX 1000`);
  const estimate = await expiring();
  assert.ok(Math.abs(estimate - 5000) < 250, `${estimate}`);
  await ask(`MSET ${words(4000, (n) => `b${n} v`)}`);
  assert.equal(await expiring(), estimate);
  await world.scheduler.runFor(6000);
  await expiring();
  await world.scheduler.runFor(1000);
  assert.ok(Math.abs((await expiring()) - 1000) < 150);
});
