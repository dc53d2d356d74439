/** Commands on several keys are atomic with the default settings, and are split only by a user's choice. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type PlainReply, SimRing, type SimRingOptions, TINY_SHARDED } from '@torc/testkit/sim-ring';

const SHARDED = { unsharded: [], partitionBits: 3 } satisfies SimRingOptions;

/** Each of them has keys in several partitions, and could be split. */
const BULK_CALLS = [
  ['MSET a 1 b 2 c 3 d 4'],
  ['MGET a b c d'],
  ['EXISTS a b c d a'],
  ['TOUCH a b c d'],
  ['LCS a b'],
  ['MULTI', 'SET a 5', 'GET b', 'EXPIRE c 100', 'EXEC'],
  ['DEL a b'],
  ['UNLINK a b c d'],
];
const BULK_REPLIES = ['OK', ['1', '2', '3', '4'], 5, 4, '', ['OK', '2', 1], 2, 2];

function transactionCount({ world }: SimRing): number {
  const counts = world.members.flatMap(({ member }) => member?.transactions.counts ?? []);
  return counts.reduce((sum, { committed, readOnly }) => sum + committed + readOnly, 0);
}

/** Returns the replies of a reader on n2, while a writer on n1 makes 30 writes. */
async function readsBeside(ring: SimRing, writeOf: (n: number) => string[], read: string[]): Promise<PlainReply[]> {
  const writes = Array.from({ length: 30 }, (_, n) => writeOf(n)).flat();
  const writer = ring.openSocket('n1', (bytes) => assert.doesNotMatch(Buffer.from(bytes).toString(), /-/));
  writer.receive(Buffer.from(`${writes.join('\r\n')}\r\n`));
  const seen = await ring.pipeline('n2')(...Array.from({ length: 60 }, () => read).flat());
  return seen.filter((_, at) => at % read.length === read.length - 1);
}

/** The different values in each reply, apart from the replies of SELECT. */
function statesOf(replies: readonly PlainReply[]): PlainReply[][] {
  return replies.map((reply) => [...new Set([reply].flat().filter((value) => value !== 'OK'))]);
}

function assertWhole(replies: readonly PlainReply[]): void {
  const states = statesOf(replies);
  assert.deepEqual(
    states.filter(({ length }) => length > 1),
    [],
  );
  assert.ok(new Set(states.flat()).size > 5, 'the reads overlapped the writes');
}

test('on the default ring, no read sees half of a MULTI of SETs in four databases', async () => {
  const inEach = (command: string) => ['MULTI', ...[0, 1, 2, 3].flatMap((db) => [`SELECT ${db}`, command]), 'EXEC'];
  assertWhole(await readsBeside(await SimRing.start(), (n) => inEach(`SET k ${n}`), inEach('GET k')));
});

test('in a sharded database, no MGET sees half of an MSET', async () => {
  const keys = 'a b c d e f g h'.split(' ');
  const writeOf = (n: number) => [`MSET ${keys.map((key) => `${key} ${n}`).join(' ')}`];
  assertWhole(await readsBeside(await SimRing.start(SHARDED), writeOf, [`MGET ${keys.join(' ')}`]));
});

for (const [name, options, setup, transactions] of [
  ['by default', {}, [], BULK_CALLS.length],
  ['at strict', {}, ['TORC.LEVEL READ strict WRITE strict'], BULK_CALLS.length],
  ['at sloppy', {}, ['TORC.LEVEL READ sloppy WRITE sloppy'], 0],
  ['with --multi-over-slots each', { multiOverSlots: 'each' }, [], 0],
  ['with siblings', { buckets: TINY_SHARDED.buckets }, ['SELECT 1', 'TORC.LEVEL READ strict WRITE strict'], 0],
] as const) {
  test(`${name}, ${transactions === 0 ? 'no' : 'every'} bulk call runs as a transaction`, async () => {
    const ring = await SimRing.start({ ...SHARDED, ...options });
    const pipeline = ring.pipeline('n1');
    const replies: PlainReply[] = [];
    for (const call of BULK_CALLS) replies.push((await pipeline(...setup, ...call)).at(-1) as PlainReply);
    assert.deepEqual(replies, BULK_REPLIES);
    assert.equal(transactionCount(ring), transactions);
  });
}

test('a read across slots works before the ring can agree on the format for transactions', async () => {
  const ring = await SimRing.start({ ...SHARDED, formats: 'voting', absent: ['n3'], startupMs: 6000 });
  const pipeline = ring.pipeline('n1');
  await pipeline('SET a 1', 'SET b 2', 'SET c 3 PX 1');
  await ring.world.pass(2);
  assert.deepEqual(await pipeline('MGET a b c d', 'EXISTS a b c'), [['1', '2', null, null], 2]);
  assert.ok(ring.world.topology.formatNumber < 8);
});

test("a ring's first bulk calls succeed while any one member fails", async () => {
  for (const [failed, entry] of [
    ['n1', 'n2'],
    ['n2', 'n3'],
    ['n3', 'n1'],
  ] as const) {
    const ring = await SimRing.start(SHARDED);
    const pipeline = ring.pipeline(entry);
    ring.cutOff(failed);
    const replies: PlainReply[] = [];
    for (const call of BULK_CALLS) replies.push((await pipeline(...call)).at(-1) as PlainReply);
    assert.deepEqual(replies, BULK_REPLIES);
  }
});

test('bulk calls succeed after a restart of the ring without one member', async () => {
  const ring = await SimRing.start(SHARDED);
  for (const id of ['n3', 'n2', 'n1']) await ring.stopNode(id);
  for (const id of ['n1', 'n2']) await ring.startNode(id);
  await ring.world.pass(5000);
  const pipeline = ring.pipeline('n1');
  const replies: PlainReply[] = [];
  for (const call of BULK_CALLS) replies.push((await pipeline(...call)).at(-1) as PlainReply);
  assert.deepEqual(replies, BULK_REPLIES);
});

test('DBSIZE may follow the writes of a MULTI over several databases', async () => {
  const pipeline = (await SimRing.start()).pipeline('n1');
  const counted = ['MULTI', 'SELECT 1', 'SET a 1', 'DBSIZE', 'SELECT 2', 'MSET a 1 b 2', 'DBSIZE', 'EXEC'];
  assert.deepEqual((await pipeline(...counted)).at(-1), ['OK', 'OK', 1, 'OK', 'OK', 2]);
  const early = await pipeline('MULTI', 'DBSIZE', 'SET c 3', 'SELECT 1', 'SET c 3', 'EXEC', 'EXISTS c');
  assert.match(String(early.at(-2)), /^-CROSSSLOT .*keep its keys in one database/);
  assert.equal(early.at(-1), 0);
});

test('an MGET fetches large values many at a time', async () => {
  const ring = await SimRing.start({ ...SHARDED, hasFixedLatency: true });
  const pipeline = ring.pipeline('n1');
  const keys = Array.from({ length: 64 }, (_, n) => `k${n}`);
  await pipeline(...keys.flatMap((key) => [`SETRANGE ${key} 69999 x`, `BITOP OR ${key} ${key}`]));
  const beganMs = ring.world.scheduler.nowMs();
  const [values] = await pipeline(`MGET ${keys.join(' ')}`);
  assert.deepEqual(
    (values as string[]).map(({ length }) => length),
    keys.map(() => 70_000),
  );
  const tookMs = ring.world.scheduler.nowMs() - beganMs;
  assert.ok(tookMs < 40, `${tookMs} ms, with 2 ms for each round trip`);
});
