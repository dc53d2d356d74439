/** Tests the properties of hashes, sets and SORT that a comparison of replies with Redis cannot show. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { RespConnection } from '../../support/differential/pair.ts';
import { SeededRandom } from '@torc/testkit/random-choices';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import { MemberWithClient } from '../../support/member-with-client.ts';
import { StandaloneNode } from '../../support/standalone-node.ts';

const TOO_LONG = /^-"ERR the reply exceeds the limit/;
const MEGABYTE = 'x'.repeat(1_000_000);
const FAR_MS = 4102444800000;

const names = (count: number, prefix = 'm'): string[] => Array.from({ length: count }, (_, n) => prefix + n);
const texts = ({ parts }: ReplyTree): string[] => parts.map(({ text }) => text ?? '');

describe('on a standalone node', () => {
  let standalone: StandaloneNode;
  let client: RespConnection;
  before(async () => {
    const random = new SeededRandom(1);
    standalone = await StandaloneNode.start({ random: () => random.int(2 ** 32) / 2 ** 32 });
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

  /** Adds fields to the hash `h`, and waits until they have expired. */
  async function addExpired(count: number): Promise<void> {
    await ask(`HSETEX h PX 30 FIELDS ${count}`, ...names(count, 'old').flatMap((field) => [field, 'v']));
    await sleep(35);
  }

  /** Runs commands many times, and checks that the last one returns each of 20 members equally often. */
  async function assertUniform(commands: readonly string[], isDistinct: boolean): Promise<void> {
    const batch = Array.from({ length: 400 }, () => commands.map((command) => command.split(' '))).flat();
    const replies = (await client.send(batch)).filter((_, at) => (at + 1) % commands.length === 0);
    const picks = replies.map((reply) => (reply.kind === '$' ? [reply.text ?? ''] : texts(reply)));
    if (isDistinct) for (const one of picks) assert.equal(new Set(one).size, one.length);
    const all = picks.flat();
    assert.deepEqual(new Set(all), new Set(names(20)));
    const expected = all.length / 20;
    const counts = names(20).map((name) => all.filter((pick) => pick === name).length);
    const chiSquare = counts.reduce((sum, count) => sum + (count - expected) ** 2 / expected, 0);
    // With 19 degrees of freedom, chance exceeds this bound less than once in ten million runs.
    assert.ok(chiSquare < 72, `${commands.at(-1)}: ${counts.join(' ')}`);
  }

  test('SRANDMEMBER, SPOP and HRANDFIELD pick uniformly, even if many hash fields have expired', async () => {
    const sadd = `SADD s ${names(20).join(' ')}`;
    await ask(sadd);
    await ask('HSET h', ...names(20).flatMap((field) => [field, 'v']));
    await addExpired(100);
    for (const count of ['', ' 3', ' 10', ' 15', ' -3', ' -30']) {
      await assertUniform([`SRANDMEMBER s${count}`], !count.includes('-'));
      await assertUniform([`HRANDFIELD h${count}`], !count.includes('-'));
    }
    for (const count of ['', ' 5']) await assertUniform([sadd, `SPOP s${count}`], true);
  });

  test('random picks and membership tests read a logarithmic number of pages', async () => {
    await ask('SADD s', ...names(30_000));
    await ask('HSET h', ...names(30_000).flatMap((field) => [field, 'v']));
    await ask('SADD few m1 m2 x');
    const commands = [
      'SPOP s 3',
      'SRANDMEMBER s 3',
      'SRANDMEMBER s -3',
      'HRANDFIELD h 3',
      'SINTER s few',
      'SDIFF few s',
    ];
    for (const command of commands) {
      const lookupsBefore = standalone.server.node.pageLookups;
      await ask(command);
      const lookups = standalone.server.node.pageLookups - lookupsBefore;
      assert.ok(lookups > 0 && lookups <= 24, `${command}: ${lookups} lookups`);
    }
    const union = texts(await ask('SUNION few s few s'));
    assert.equal(new Set(union).size, union.length);
    assert.deepEqual(await answers('SUNIONSTORE s s few', 'SCARD s'), [`${union.length}`, `${union.length}`]);
  });

  test('a small set of integers is returned in ascending order', async () => {
    const sorted = '-9223372036854775808 -10 -9 0 9 10 9007199254740992 9007199254740993 9223372036854775807'.split(
      ' ',
    );
    await ask('SADD s', ...[3, 7, 1, 8, 5, 0, 6, 2, 4].map((at) => sorted[at] as string));
    assert.deepEqual(texts(await ask('SMEMBERS s')), sorted);
  });

  test('a command whose reply would exceed the size limit fails, and deletes nothing', async () => {
    for (const field of names(34)) await ask('HSET h', field, MEGABYTE);
    await ask('SADD s a');
    assert.match(formatReplyAsOneLine(await ask('HGETALL h')).slice(0, 100), TOO_LONG);
    assert.match(formatReplyAsOneLine(await ask('HGETDEL h FIELDS 34', ...names(34))).slice(0, 100), TOO_LONG);
    for (const command of ['SRANDMEMBER s -9223372036854775807', 'HRANDFIELD h -6000000']) {
      assert.match(formatReplyAsOneLine(await ask(command)), TOO_LONG);
    }
    assert.deepEqual(await answers('HLEN h'), ['34']);
  });

  test('no read shows an expired field', async () => {
    await ask('HSET h live 1');
    await addExpired(2000);
    assert.deepEqual(await answers('HLEN h', 'HGET h old9', 'HEXISTS h old9', 'HSTRLEN h old9'), [
      '1',
      'nil',
      '0',
      '0',
    ]);
    for (const command of ['HKEYS h', 'HRANDFIELD h 5']) assert.deepEqual(texts(await ask(command)), ['live']);
    assert.equal(formatReplyAsOneLine(await ask('HSCAN h 0 COUNT 5000')), '*[$"0" *[$"live" $"1"]]');
    assert.equal(formatReplyAsOneLine(await ask('HTTL h FIELDS 2 old9 live')), '*[:"-2" :"-1"]');
    assert.deepEqual(await answers('HDEL h old8', 'HSETNX h old9 5', 'HINCRBY h old99 2', 'HLEN h'), [
      '0',
      '1',
      '2',
      '3',
    ]);
    assert.deepEqual(await answers('HDEL h live old9 old99', 'EXISTS h'), ['3', '0']);
  });

  test('a hash expires with its last field, even after PEXPIREAT, COPY, PERSIST or RENAME', async () => {
    // Time stands still in a script.
    const script =
      `HSETEX a PX 30 FIELDS 1 f v;PEXPIREAT a ${FAR_MS};COPY a b;PERSIST b;RENAME b c;COPY a kept;HSET kept g v`
        .split(';')
        .map((command) => `redis.call('${command.replaceAll(' ', "', '")}')`);
    assert.equal(
      formatReplyAsOneLine(await ask('EVAL', `${script.join(' ')} return redis.call('EXISTS', 'a', 'c')`, '0')),
      ':"2"',
    );
    await sleep(35);
    assert.deepEqual(await answers('EXISTS a b c', 'TYPE c', 'PEXPIRETIME kept'), ['0', 'none', `${FAR_MS}`]);
    assert.equal(formatReplyAsOneLine(await ask('SCAN 0')), '*[$"0" *[$"kept"]]');
  });

  test('SORT refuses to exceed its memory limit, and stores nothing', async () => {
    await ask('RPUSH l', ...names(100));
    await ask('SET big', MEGABYTE);
    await ask('RPUSH same', ...names(100).map(() => 'big'));
    for (const reply of [
      await ask('SORT same BY nosort GET * STORE l'),
      await ask('SORT l ALPHA STORE l', ...names(10_000).flatMap(() => ['GET', 'none'])),
    ]) {
      assert.match(formatReplyAsOneLine(reply), /^-"ERR SORT may use at most/);
    }
    assert.deepEqual(await answers('LLEN l'), ['100']);
  });
});

describe('on a ring', () => {
  let talk: MemberWithClient;
  before(async () => {
    talk = await MemberWithClient.begin();
  });
  after(() => talk[Symbol.asyncDispose]());

  test('the patterns of SORT may name keys of any slot', async () => {
    await talk.ask('SADD a 1 2', 'MSET w1 9 w2 8 {b}1 b1 2{a} a2 {a1} t1 {}{a}2 e2');
    const patterns = {
      'BY w*': '*[$"2" $"1"]',
      'GET {b}*': '*[$"b1" $null]',
      'GET *{a}': '*[$null $"a2"]',
      'GET {a*}': '*[$"t1" $null]',
      'GET {}{a}*': '*[$null $"e2"]',
      'BY w* GET # GET none': '*[$"2" $null $"1" $null]',
    };
    const replies = await talk.ask(...Object.keys(patterns).map((options) => `SORT a ${options}`));
    assert.deepEqual(replies, Object.values(patterns));
    assert.deepEqual(await talk.ask('SORT a BY w* STORE b', 'LRANGE b 0 -1'), [':"2"', '*[$"2" $"1"]']);
  });

  test('a pop whose reply is too long to be forwarded removes nothing', async () => {
    for (const name of names(24)) await talk.ask(`SADD s ${name}${MEGABYTE}`);
    const [popped = '', count] = await talk.ask('SPOP s 24', 'SCARD s');
    assert.match(popped.slice(0, 100), TOO_LONG);
    assert.equal(count, ':"24"');
  });
});
