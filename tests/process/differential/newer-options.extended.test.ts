/** Compares with Redis 8.8 the newer options and commands that the generated calls do not reach. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { LAZY_EXPIRY_CASES } from '@torc/testkit/clients/lazy-expiry-cases';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { findRedisServerOfVersion, RedisProcess } from '@torc/testkit/processes/redis-process';
import { StandaloneNode } from '../../support/standalone-node.ts';
import { RespConnection, ConnectionPair } from '../../support/differential/pair.ts';
import { formatReplyAsOneLine } from '@torc/testkit/clients/reply-tree';

const REDIS = findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8');

const RANKS = ['z a', 'z b', 'z none', 'none a', 'text a'].flatMap((target) =>
  ['', ' WITHSCORE', ' withscores', ' WITHSCORE x'].flatMap((end) => [
    `ZRANK ${target}${end}`,
    `ZREVRANK ${target}${end}`,
  ]),
);

/** Calls whose results have changed since Redis 7.0. They follow the creation of the stream `s` with the group `g`. */
const CORRECTED_SINCE_7_0: Readonly<Record<string, readonly string[]>> = {
  'a read that finds nothing': ['XREADGROUP GROUP g c STREAMS s >', 'XGROUP CREATECONSUMER s g c'],
  'a claim that finds nothing': [
    'XCLAIM s g c 0 1',
    'XAUTOCLAIM s g d 0 0',
    'XGROUP CREATECONSUMER s g c',
    'XGROUP CREATECONSUMER s g d',
  ],
  'a last ID below a deleted one': ['XDEL s 5', 'XSETID s 4'],
  'more entries read than were added': ['XGROUP SETID s g 0 ENTRIESREAD 9', 'XINFO GROUPS s'],
  'BLOCK in a script': ["EVAL return(redis.call('XREAD','BLOCK',0,'STREAMS',KEYS[1],'$')) 1 s"],
};

describe('Torc and Redis 8.8', { skip: skipUnlessTorc || REDIS.missing }, () => {
  let node: StandaloneNode;
  let redis: RedisProcess;
  before(async () => {
    [node, redis] = await Promise.all([StandaloneNode.start(), RedisProcess.startProgram(REDIS.program)]);
  });
  after(() => Promise.all([node[Symbol.asyncDispose](), redis[Symbol.asyncDispose]()]));

  async function assertSame(protocol: 2 | 3, commands: readonly string[]): Promise<void> {
    using pair = await ConnectionPair.open(node.port, redis.port, protocol);
    await pair.one('FLUSHALL');
    for (const command of commands) {
      const replies = await pair.one(...command.split(' '));
      assert.equal(formatReplyAsOneLine(replies.torc), formatReplyAsOneLine(replies.redis), command);
    }
  }

  for (const protocol of [2, 3] as const) {
    test(`give the same ranks with scores in RESP${protocol}`, () =>
      assertSame(protocol, ['ZADD z 1.5 a inf b', 'SET text x', ...RANKS]));
  }

  test('give the same COMMAND INFO for the newer commands', () =>
    assertSame(2, ['COMMAND INFO xackdel xdelex zrank zrevrank']));

  for (const [name, commands] of Object.entries(CORRECTED_SINCE_7_0)) {
    test(`agree on streams after ${name}`, () => assertSame(2, ['XADD s 5 a b', 'XGROUP CREATE s g $', ...commands]));
  }

  test('keep the same number of large stream entries after trimming with MAXLEN ~', () => {
    const adds = Array.from({ length: 12 }, () => `XADD s MAXLEN ~ 5 1-* f ${'x'.repeat(5000)}`);
    return assertSame(2, [...adds, 'XLEN s', 'XTRIM s MAXLEN ~ 0 LIMIT 2', 'XTRIM s MINID ~ 1-11']);
  });

  test('send the same keyspace events for an expired key', async () => {
    await using lazy = await RedisProcess.startProgram(REDIS.program, '--enable-debug-command', 'yes');
    const [client, subscriber] = [await RespConnection.open(lazy.port), await RespConnection.open(lazy.port)];
    const send = (...commands: readonly string[]): Promise<unknown> =>
      client.send(commands.map((one) => one.split(' ')));
    await send('DEBUG SET-ACTIVE-EXPIRE 0');
    await subscriber.send([['PSUBSCRIBE', '__keyevent@0__:*']]);
    for (const { setup, commands, events } of LAZY_EXPIRY_CASES) {
      await send('FLUSHALL', 'CONFIG SET notify-keyspace-events ', setup, 'DEBUG SLEEP 0.02');
      await send('CONFIG SET notify-keyspace-events AEnm', ...commands, 'PUBLISH __keyevent@0__:end k');
      const heard: string[] = [];
      while (heard.at(-1) !== 'end') heard.push((await subscriber.send([], 1))[0]?.parts[2]?.text?.split(':')[1] ?? '');
      assert.equal(heard.join(' '), `${events} end`, commands.join('; '));
    }
  });

  test('return the same entry to a blocked XREAD with the ID + when two entries are added at once', async () => {
    using reader = await ConnectionPair.open(node.port, redis.port, 2);
    using writer = await ConnectionPair.open(node.port, redis.port, 2);
    const read = reader.one('XREAD', 'BLOCK', '0', 'STREAMS', 'new', '+');
    await writer.send(['MULTI', 'XADD new 1 a b', 'XADD new 2 c d', 'EXEC'].map((command) => command.split(' ')));
    const replies = await read;
    assert.equal(formatReplyAsOneLine(replies.torc), formatReplyAsOneLine(replies.redis));
  });
});
