/** Paged strings on a standalone node: their cost, cold and lost pages, a full disk, and their serialized forms. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PAGED_STRING } from '@torc/base/record/value-type';
import { readCollectionId } from '@torc/collections/pages/head';
import { checkCollections } from '@torc/node/collector/check-collections';
import { ABSENT_RECORD } from '@torc/storage/absent-record';
import { PageKey } from '@torc/node/store/collections/page-key';
import { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { KeyReadResultView } from '@torc/node/store/views';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld, type RespWorldOptions } from '../../support/simulated-server/resp-world.ts';

const KEY = Buffer.from('k');

/** The key `k` is a paged string with the contents `text`. */
async function open(length: number, options: RespWorldOptions = {}) {
  const world = await RespWorld.open({ hasLedger: false, ...options });
  const client = new PlainClient(world);
  const ask = async (...commands: readonly string[]): Promise<string> => {
    const count = client.replies.length + commands.length;
    client.send(...commands);
    assert.ok(await world.scheduler.runUntil(() => client.replies.length === count, 60_000));
    return client.replies.at(-1) as string;
  };
  const text = ''.padEnd(length, 'abcdefg');
  await ask(`SET k ${text.slice(0, -1)}`, `APPEND k ${text.slice(-1)}`);
  const head = new KeyReadResultView();
  world.node.keyspace.read(0, KEY, 0, 1, head);
  assert.equal(head.type, PAGED_STRING);
  return { world, ask, text, id: readCollectionId(head.bytes, head.valueStart) ?? assert.fail() };
}

test('SETBIT logs a page once in each memtable, patches after that, and nothing if the bit is unchanged', async () => {
  const { world, ask } = await open(1_000_000);
  await world.scheduler.settle(world.node.flush());
  for (const [command, minBytes, maxBytes] of [
    ['SETBIT k 4000000 1', 2048, 3000],
    ['SETBIT k 4000008 1', 1, 250],
    ['SETBIT k 4000008 1', 0, 0],
    ['BITFIELD k SET u1 4000008 1', 0, 0],
  ] as const) {
    const before = world.node.figures().engine.logBytes;
    await ask(command);
    const bytes = world.node.figures().engine.logBytes - before;
    assert.ok(bytes >= minBytes && bytes <= maxBytes, `${command} logged ${bytes} bytes`);
  }
});

test('a read of a whole string spreads its disk reads over many turns, even if the caches are too small', async (t) => {
  const { world, ask, text } = await open(2_200_000, { always: ['turn-has-no-room-for-reads'] });
  const { engine } = world.node;
  const { blocks } = engine.parts;
  const load = blocks.loadForLookup.bind(blocks);
  const reads = { all: 0, inTurn: 0, most: 0 };
  t.mock.method(blocks, 'loadForLookup', (...args: Parameters<typeof load>) => {
    if (reads.inTurn === 0) world.clock.onTurnEnd(() => (reads.inTurn = 0));
    reads.all += 1;
    reads.most = Math.max(reads.most, (reads.inTurn += 1));
    return load(...args);
  });
  const script = "EVAL return(redis.call('GET','k')) 0";
  const scriptWithManyCommands = script.replace('return', "for\ti=1,200\tdo\tredis.call('PING')end\treturn");
  for (const commands of [
    ['GET k'],
    ['MULTI', 'GET k', 'EXEC'],
    [script],
    [scriptWithManyCommands],
    ['TORC.GET k'],
    ['GETDEL k'],
  ]) {
    await world.scheduler.settle(engine.flush());
    engine.parts.memtables.releaseLastFlushed();
    engine.parts.records.clear();
    engine.parts.cache.resize(0);
    reads.all = 0;
    assert.ok((await ask(...commands)).includes(text));
    // There are 1,075 pages, and 256 in a slice. Without caches, each takes up to three reads.
    assert.ok(reads.all > 1000 && reads.all < 3300 && reads.most < 800, `${commands[0]}: ${JSON.stringify(reads)}`);
  }
});

test('a lookup counts as one hit, however often its command starts again for cold pages', async () => {
  const { world, ask } = await open(100_000, { always: ['turn-has-no-room-for-reads'] });
  const { engine } = world.node;
  await world.scheduler.settle(engine.flush());
  engine.parts.memtables.releaseLastFlushed();
  assert.match(await ask('CONFIG RESETSTAT', 'GETBIT k 400000', 'GET k', 'INFO stats'), /keyspace_hits:2\s/);
});

test('a lost page is reported as damage, and is not read as zeros', async () => {
  const { world, ask, id } = await open(100_000);
  const { engine } = world.node;
  const key = new PageKey().aim(0, id, 3);
  engine.withLoaded(() => new LocalRecordOverwriter(engine).put(key, ABSENT_RECORD, 0, ABSENT_RECORD.length));
  for (const command of ['GET k', 'GETBIT k 40000', 'SETBIT k 40000 1', 'BITCOUNT k', 'DUMP k']) {
    assert.match(await ask(command), /^DAMAGED.*page 3 is missing/, command);
  }
  assert.equal(await ask('GETRANGE k 0 2'), 'abc');
  assert.match(checkCollections(engine).broken.join(), /page 3 is missing/);
  assert.equal(await ask('SET k new', 'GET k'), 'new');
});

test('on a full disk a change of a paged string fails, and a deletion succeeds', async () => {
  const { world, ask, text } = await open(100_000);
  world.fill(200);
  assert.match(await ask(`APPEND k ${'v'.repeat(5000)}`), /^DISKFULL/);
  assert.match(await ask('SETBIT k 0 1'), /^DISKFULL/);
  assert.equal(await ask('GET k'), text);
  assert.equal(await ask('DEL k'), '1');
});

test('DUMP, an export and a backup have the same bytes for a paged string as for a whole one', async () => {
  const { ask } = await open(100_000);
  const serialized = async (): Promise<string[]> => {
    const [snapshot] = /[\da-f-]{36}/.exec(await ask('TORC.BACKUP OPEN 0 0')) ?? [];
    let exported = '';
    for (let cursor = '0'; cursor !== '0' || exported === '';) {
      const reply = await ask(`TORC.DUMP k ${cursor}`);
      cursor = /[\d-]+/.exec(reply)?.[0] ?? assert.fail();
      exported += reply.replace(cursor, '');
    }
    return [await ask(`TORC.BACKUP ENTRIES 0 0 ${snapshot} 0`), await ask('DUMP k'), exported];
  };
  await ask('SETRANGE k 400000 tail', 'PEXPIREAT k 4000000000000');
  const paged = await serialized();
  assert.ok(paged.every((bytes) => bytes.includes('tail')));
  await ask('MULTI', 'BITOP OR k k', 'PEXPIREAT k 4000000000000', 'EXEC');
  assert.match(await ask('TORC.EXPLAIN k'), /400004 bytes/);
  assert.deepEqual(await serialized(), paged);
});

test('BITOP combines every byte of long values, whatever their length', async () => {
  const { ask } = await open(100_000);
  for (const length of [1025, 4099, 65_539, 70_002]) {
    const a = Buffer.from(Array.from({ length }, (_, at) => 0x30 + (at % 7)));
    const b = Buffer.from(Array.from({ length }, (_, at) => 0x70 + (at % 5)));
    const expected = (of: (x: number, y: number) => number): string =>
      Buffer.from(a.map((x, at) => of(x, b[at] as number))).toString();
    await ask(`SET a ${a.toString()}`, `SET bb ${b.toString()}`);
    assert.equal(
      await ask('BITOP AND out a bb', 'GET out'),
      expected((x, y) => x & y),
    );
    assert.equal(
      await ask('BITOP OR out a bb', 'GET out'),
      expected((x, y) => x | y),
    );
    assert.equal(
      await ask('BITOP XOR out a bb', 'GET out'),
      expected((x, y) => x ^ y),
    );
    assert.equal(
      await ask('BITOP NOT out a', 'BITOP AND out out bb', 'GET out'),
      expected((x, y) => ~x & y),
    );
  }
});

test('SWAPDB and MOVE take the pages along', async () => {
  const { world, ask, text } = await open(100_000);
  assert.equal(await ask('SWAPDB 0 1', 'SELECT 1', 'MOVE k 2', 'SELECT 2', 'GET k'), text);
  await world.scheduler.runFor(1000);
  const { broken, unreachable } = checkCollections(world.node.engine);
  assert.deepEqual([...broken, ...unreachable], []);
});

for (const when of ['before', 'after'] as const) {
  test(`the zeros of a string count against a budget that is set ${when} they are written`, async () => {
    const { ask, world } = await open(40_000);
    const usedBytes = async (...commands: string[]): Promise<number> => {
      await ask(...commands);
      await world.scheduler.runFor(5000);
      return Number(/used_memory:(\d+)/.exec(await ask('INFO memory'))?.[1]);
    };
    const commands = ['CONFIG SET maxmemory 1gb', 'DEL k', 'SETRANGE sparse 500000 x'];
    const assertAbout = (bytes: number, expected: number): void =>
      assert.ok(Math.abs(bytes - expected) < 5000, `${bytes} bytes instead of ${expected}`);
    assertAbout(await usedBytes(...(when === 'before' ? commands : commands.toReversed())), 500_000);
    assertAbout(await usedBytes('SETBIT sparse 7200000 1', 'EXPIRE sparse 9000'), 900_000);
    assertAbout(await usedBytes(`SETRANGE sparse 0 ${'x'.repeat(40_960)}`), 900_000);
    assert.equal(await usedBytes('SET sparse small', 'DEL sparse'), 0);
  });
}
