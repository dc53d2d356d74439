/** Large strings on a simulated ring: what a change costs, when pages are used, and how they meet other features. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkCollections } from '@torc/node/collector/check-collections';
import { SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import { type PlainReply, SimRing, type SimRingOptions, TINY_SHARDED } from '@torc/testkit/sim-ring';

const MIB = 1024 * 1024;
const MEMBERS = ['n1', 'n2', 'n3'];

/** Stores a whole string of `length` bytes, all of which are `x`. */
function fill(key: string, length: number): string {
  return `EVAL "return redis.call('SET', KEYS[1], string.rep('x', ${length}))" 1 ${key}`;
}

async function start(options: SimRingOptions = {}) {
  const ring = await SimRing.start({ startupMs: 10_000, ...options });
  const leader = ring.leader('k') as string;
  const follower = MEMBERS.find((id) => id !== leader) as string;
  const ask = ring.pipeline(follower);
  const logBytes = (): number[] => MEMBERS.map((id) => ring.node(id).node.figures().engine.logBytes);
  /** Returns the last reply, and the most bytes that any member has logged. */
  const logged = async (...commands: string[]): Promise<[PlainReply | undefined, number]> => {
    const before = logBytes();
    const replies = await ask(...commands);
    await ring.world.pass(20);
    return [replies.at(-1), Math.max(...logBytes().map((bytes, at) => bytes - (before[at] as number)))];
  };
  const count = (branch: string): number => ring.probe.counts.get(branch) ?? 0;
  return { ring, leader, follower, ask, logBytes, logged, count };
}

test('each partial change of 12 MB logs under 4 kB on every member, even as the first in a memtable', async () => {
  const { ring, leader, ask, logged, count } = await start();
  await ask(fill('k', 12_000_000));
  assert.deepEqual(await ask(...Array<string>(40).fill('EXPIRE k 1000')), Array<number>(40).fill(1));
  assert.equal(count('string: moved into pages'), 1);
  assert.ok(count('command: stores pages before its head') >= 20);
  for (const [command, reply] of [
    ['SETBIT k 48000000 1', 0],
    ['BITFIELD k INCRBY u8 #7000000 1', [121]],
    ['SETRANGE k 9000000 abc', 12_000_000],
    ['APPEND k tail', 12_000_004],
    ['PEXPIRE k 5000000', 1],
    ['PERSIST k', 1],
  ] as const) {
    for (const id of MEMBERS) await ring.world.settle(ring.node(id).node.flush());
    // The next tick after a flush logs a bookmark of about 1.6 kB, with or without commands (`bookmarks.ts`).
    await ring.world.pass(200);
    const [answer, bytes] = await logged(command);
    assert.deepEqual(answer, reply);
    assert.ok(bytes < 4000, `${command} logged ${bytes} bytes`);
  }
  const { node } = ring.node(leader);
  for (const [command, reply, maxPages] of [
    ['GETBIT k 48000000', 1, 1],
    ['GETRANGE k 8999999 9000003', 'xabcx', 1],
    ['BITFIELD_RO k GET u8 #7000000', [121], 1],
    ['BITCOUNT k 6000000 6000001', 9, 1],
    ['BITPOS k 1', 1, 1],
    ['STRLEN k', 12_000_004, 0],
    ['TTL k', -1, 0],
    ['TYPE k', 'string', 0],
    ['OBJECT ENCODING k', 'raw', 0],
    ['SCAN 0 TYPE string COUNT 1000', ['0', ['k']], 0],
    ['SET k other IFEQ short', null, 0],
    ['INCR k', '-ERR value is not an integer or out of range', 0],
  ] as const) {
    const before = node.pageLookups;
    assert.deepEqual(await ask(command), [reply]);
    assert.ok(node.pageLookups - before <= maxPages, command);
  }
});

test('zeros are not stored, and the pages of a replaced string are freed', async () => {
  const { ring, ask, logBytes } = await start();
  await ask('SETRANGE first 99999 x', 'DEL first');
  await ring.world.pass(1000);
  const before = logBytes();
  const grown = (): number[] => logBytes().map((bytes, at) => bytes - (before[at] as number));
  assert.deepEqual(await ask('SETRANGE k 16777215 x'), [16 * MIB]);
  // Measure the write alone: the leader logs its commit position soon afterwards.
  await ring.world.until(() => Math.min(...grown()) > 0, { stepMs: 1 });
  const bytes = Math.max(...grown());
  assert.ok(bytes < 600, `${bytes} bytes`);
  assert.match(String(await ask('APPEND k y')), /value too long/);
  assert.deepEqual(await ask('BITCOUNT k', 'GETRANGE k -2 -1', 'SET k small'), [4, '\0x', 'OK']);
  await ring.world.pass(1000);
  for (const id of MEMBERS) assert.equal(checkCollections(ring.node(id).node.engine).pages, 0);
});

test('a script or transaction counts the final changes of a key once', async () => {
  const { ask, logged } = await start();
  await ask(fill('k', 1_250_000));
  const setBits =
    "for i = 1, 100 do redis.call('SETBIT', KEYS[1], i * 99992, 1) end return redis.call('BITCOUNT', KEYS[1])";
  assert.deepEqual(await ask(`EVAL "${setBits}" 1 k`), [4 * 1_250_000 + 100]);
  const overwrite = "for i = 1, 300 do redis.call('COPY', 'v', KEYS[1], 'REPLACE') end return 1";
  await ask(fill('v', MIB));
  const copies = Array<string>(300).fill('COPY v copy REPLACE');
  for (const commands of [[`EVAL "${overwrite}" 1 other`], ['MULTI', ...copies, 'EXEC', 'EXISTS copy']]) {
    const [reply, bytes] = await logged(...commands);
    assert.equal(reply, 1);
    assert.ok(bytes < 2 * MIB, `${bytes} bytes`);
  }
});

test('short strings, and a string that is set together with its expiry, stay whole', async () => {
  const { ring, leader, ask, count } = await start();
  await ask('SETBIT bits 200000 1', 'EXPIRE bits 100', 'MULTI', fill('k', 100_000), 'EXPIRE k 100', 'EXEC');
  assert.equal(count('string: moved into pages'), 0);
  await ask('APPEND k y');
  assert.deepEqual([count('string: moved into pages'), ring.node(leader).node.engine.formatVersion], [1, 4]);
});

test('without a leader, a paged string is read from cold pages, and SET replaces it', async () => {
  const { ring, follower, ask, count } = await start({ levels: SLOPPY_LEVELS, always: ['turn-has-no-room-for-reads'] });
  await ask(fill('k', 100_000), 'SETRANGE k 50000 middle');
  await ring.world.pass(100);
  const { engine } = ring.node(follower).node;
  await ring.world.settle(engine.flush());
  engine.parts.memtables.releaseLastFlushed();
  const cut = ring.cutOff(follower);
  await ring.world.pass(3000);
  const whole = `${'x'.repeat(50_000)}middle${'x'.repeat(49_994)}`;
  assert.deepEqual(await ask('GET k', 'STRLEN k', 'GETRANGE k 50000 50005'), [whole, 100_000, 'middle']);
  assert.ok(count('string: read whole without a leader') > 0);
  assert.deepEqual(await ask('SET k hinted', 'GET k'), ['OK', 'hinted']);
  cut.heal();
  await ring.world.pass(10_000);
  for (const id of MEMBERS) {
    assert.deepEqual(ring.storedValues(id, 'k'), ['hinted']);
    assert.equal(checkCollections(ring.node(id).node.engine).pages, 0);
  }
});

test('a failover while a string moves into pages leaves it intact, and frees the stored pages', async (t) => {
  const { ring, leader, ask, count } = await start();
  await ask(fill('k', 4 * MIB));
  const { node } = ring.node(leader);
  const writeAside = node.writeAside.bind(node);
  t.mock.method(node, 'writeAside', (...args: Parameters<typeof writeAside>) => {
    if (count('command: stores pages before its head') === 3) ring.cutOff(leader);
    return writeAside(...args);
  });
  assert.deepEqual(await ask('APPEND k y'), [4 * MIB + 1]);
  assert.deepEqual(await ask('BITCOUNT k'), [16 * MIB + 5]);
  ring.world.network.heal();
  await ring.world.pass(10_000);
  assert.ok(count('collector: pages freed') > 0);
  for (const id of MEMBERS) {
    const { broken, unreachable, collections } = checkCollections(ring.node(id).node.engine);
    assert.deepEqual({ broken, unreachable, collections }, { broken: [], unreachable: [], collections: 1 });
  }
});

test('a command across slots fetches the pages of a whole string together', async () => {
  const { ring, ask } = await start({ unsharded: [], partitionBits: 2, hasFixedLatency: true });
  await ask(fill('k', MIB), 'APPEND k y');
  const beganMs = ring.world.scheduler.nowMs();
  assert.deepEqual(await ask(`EVAL "return #redis.call('GET', KEYS[2])" 2 other k`), [MIB + 1]);
  const tookMs = ring.world.scheduler.nowMs() - beganMs;
  assert.ok(tookMs < 20, `${tookMs} ms`);
  assert.deepEqual(await ask('RENAME k other', 'GETRANGE other -2 -1'), ['OK', 'xy']);
});

test("a database with siblings gets whole strings, and Torc's own commands show a paged one as a string", async () => {
  const { ask, count } = await start({ buckets: TINY_SHARDED.buckets, unsharded: [0, 1] });
  const whole = `${'\0'.repeat(40_000)}x`;
  await ask('SETRANGE k 40000 x');
  const [got, siblings] = (await ask('TORC.GET k', 'TORC.SIBLINGS k')) as [string[], string[][]];
  assert.deepEqual([got[1], siblings[0]?.[1]], [whole, whole]);
  assert.deepEqual(await ask('RPUSH l k', 'SORT l BY nosort GET *'), [1, [whole]]);
  const replies = await ask(`TORC.PUT k new CONTEXT ${got[0]}`, 'GET k', 'SELECT 1', 'SETRANGE k 40000 x', 'GET k');
  assert.deepEqual(replies.slice(1), ['new', 'OK', 40_001, whole]);
  assert.equal(count('string: moved into pages'), 1);
});
