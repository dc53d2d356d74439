/** Tests the properties of streams that the comparison of replies with Redis does not cover. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { checkCollections } from '@torc/node/collector/check-collections';
import { RespConnection } from '../../support/differential/pair.ts';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import { StandaloneNode } from '../../support/standalone-node.ts';

const MAX = '18446744073709551615';

describe('streams on a standalone node', () => {
  let standalone: StandaloneNode;
  let client: RespConnection;
  before(async () => {
    standalone = await StandaloneNode.start();
    client = await RespConnection.open(standalone.port);
  });
  beforeEach(() => ask('FLUSHALL'));
  after(async () => {
    client.socket.destroy();
    await standalone[Symbol.asyncDispose]();
  });

  async function ask(command: string, ...more: readonly string[]): Promise<ReplyTree> {
    return (await client.send([[...command.split(' '), ...more]]))[0] as ReplyTree;
  }

  async function answers(...commands: readonly string[]): Promise<string[]> {
    return (await client.send(commands.map((command) => command.split(' ')))).map(({ text }) => text ?? 'nil');
  }

  /** Adds the entries 1-0, 1-1 and so on to the stream `s`. */
  async function fill(count: number): Promise<void> {
    await ask('EVAL', "for n = 1, ARGV[1] do redis.call('XADD', 's', '1-*', 'n', n) end", '1', 's', String(count));
  }

  async function lookupsOf(command: string): Promise<number> {
    const { pageLookups } = standalone.server.node;
    assert.notEqual((await ask(command)).kind, '-');
    return standalone.server.node.pageLookups - pageLookups;
  }

  test('IDs come from the clock, and still increase when the clock is behind', async () => {
    const beganMs = Date.now();
    const ms = Number((await ask('XADD s * a b')).text?.split('-')[0]);
    assert.ok(Math.abs(ms - beganMs) < 60_000);
    const nextAfter = async (id: string): Promise<string | undefined> =>
      (await answers(`XSETID s ${id}`, 'XADD s * a b'))[1];
    assert.equal(await nextAfter('4102444800000-7'), '4102444800000-8');
    assert.equal(await nextAfter('4102444800000-9007199254740992'), '4102444800000-9007199254740993');
    assert.equal(await nextAfter(`9007199254740992-${MAX}`), '9007199254740993-0');
    assert.equal(await nextAfter(`${MAX}-18446744073709551614`), `${MAX}-${MAX}`);
    assert.match((await ask('XADD s * a b')).text ?? '', /exhausted/);
  });

  test('XTRIM ~ removes multiples of 100 entries up to LIMIT, and keeps the key of an emptied stream', async () => {
    await fill(750);
    const trims = [
      'MAXLEN ~ 651',
      'MAXLEN ~ 0 LIMIT 99',
      'MAXLEN ~ 0 LIMIT 250',
      'MINID ~ 1-350',
      'MAXLEN ~ 0 LIMIT 0',
    ];
    assert.deepEqual(await answers(...trims.map((trim) => `XTRIM s ${trim}`)), ['0', '0', '200', '100', '450']);
    assert.deepEqual(await answers('XLEN s', 'TYPE s', 'XADD s 1-* a b'), ['0', 'stream', '1-750']);
  });

  test('approximate trimming leaves less than 4 KiB of surplus entries', async () => {
    for (let n = 0; n < 99; n += 1) await ask('XADD s MAXLEN ~ 5 * f', 'x'.repeat(5000));
    assert.equal((await ask('XLEN s')).text, '5');
    await ask('DEL s');
    await fill(20);
    await ask('XADD s 2 f', 'x'.repeat(5000));
    assert.deepEqual(await answers('XADD s 3 a b', 'XTRIM s MAXLEN ~ 2', 'XTRIM s MINID ~ 3'), ['3-0', '0', '21']);
  });

  test("a consumer group's lag is 0 once it has read all entries that remain after XTRIM", async () => {
    await fill(5);
    await answers('XGROUP CREATE s g 0', 'XREADGROUP GROUP g c COUNT 1 STREAMS s >', 'XTRIM s MAXLEN 2');
    assert.match(formatReplyAsOneLine(await ask('XINFO GROUPS s')), /"lag" :"2"/);
    await ask('XREADGROUP GROUP g c STREAMS s >');
    assert.match(formatReplyAsOneLine(await ask('XINFO GROUPS s')), /"entries-read" :"5" \$"lag" :"0"/);
  });

  test('XACKDEL and XTRIM apply ACKED and DELREF correctly to thousands of entries', async () => {
    await fill(3000);
    await answers('XGROUP CREATE s g 0', 'XGROUP CREATE s h 1-2499', 'XREADGROUP GROUP g c STREAMS s >');
    const evenIds = Array.from({ length: 1500 }, (_, n) => `1-${2 * n}`);
    const { parts } = await ask('XACKDEL s g ACKED IDS 1500', ...evenIds);
    assert.equal(parts.map(({ text }) => text).join(''), '1'.repeat(1250) + '2'.repeat(250));
    await ask('XACK s g', ...Array.from({ length: 500 }, (_, n) => `1-${4 * n + 1}`));
    const trims = ['XTRIM s MAXLEN ~ 0 LIMIT 100 ACKED', 'XTRIM s MAXLEN 0 ACKED', 'XTRIM s MINID 1-2998 DELREF'];
    assert.deepEqual(await answers(...trims), ['100', '400', '1248']);
    assert.equal(formatReplyAsOneLine(await ask('XPENDING s g')), '*[:"1" $"1-2999" $"1-2999" *[*[$"c" $"1"]]]');
    assert.deepEqual(checkCollections(standalone.server.node.engine).broken, []);
  });

  test('a field over the size limit is rejected, and nothing is written', async () => {
    const half = 'x'.repeat(8_400_000);
    assert.equal((await ask('XADD s 1 a', half + half)).kind, '-');
    assert.equal((await ask('EXISTS s')).text, '0');
    assert.equal((await ask('XADD s 1 a', half, 'b', half)).text, '1-0');
  });

  test('COMMAND GETKEYS finds the keys of XREADGROUP when the group is named "streams"', async () => {
    const keys = await ask('COMMAND GETKEYS XREADGROUP COUNT 1 GROUP streams streams STREAMS a b > >');
    assert.equal(formatReplyAsOneLine(keys), '*[$"a" $"b"]');
  });

  test('commands on a long stream with many pending entries read few pages, and leave it consistent', async () => {
    await fill(6000);
    await answers('XGROUP CREATE s g 0', 'XGROUP CREATE s h 0');
    for (const reader of ['g ann COUNT 2500', 'g bob', 'h ann']) await ask(`XREADGROUP GROUP ${reader} STREAMS s >`);
    assert.ok((await lookupsOf('XADD s MAXLEN ~ 6001 1-* a b')) <= 2);
    // Measuring the surplus also reads the path to the first leaf.
    assert.ok((await lookupsOf('XADD s MAXLEN ~ 6001 1-* a b')) <= 4);
    assert.ok((await lookupsOf('XRANGE s 1-3000 + COUNT 1')) <= 4);
    assert.ok((await lookupsOf('XPENDING s g')) < 60);
    assert.equal((await ask('XGROUP DELCONSUMER s g ann')).text, '2500');
    assert.equal(
      formatReplyAsOneLine(await ask('XPENDING s g')),
      '*[:"3500" $"1-2500" $"1-5999" *[*[$"bob" $"3500"]]]',
    );
    // Removing the 12,000 listings one by one would read about 700 leaves.
    assert.ok((await lookupsOf('XGROUP DESTROY s h')) < 350);
    assert.equal((await ask('XTRIM s MAXLEN 1')).text, '6001');
    const { parts } = await ask('XAUTOCLAIM s g cy 0 0 COUNT 3000');
    assert.deepEqual([parts[0]?.text, parts[1]?.parts.length, parts[2]?.parts.length], ['1-5500', 0, 3000]);
    assert.deepEqual(checkCollections(standalone.server.node.engine).broken, []);
  });
});
