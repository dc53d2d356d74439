/** Compares SORT with redis-server: combinations of options on each type, the syntax of weights, and permissions. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { TINY_TREE_SIZE_LIMITS_FOR_TESTS } from '@torc/collections/pages/tree-size-limits';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { StandaloneNode } from '../../support/standalone-node.ts';
import { ConnectionPair } from '../../support/differential/pair.ts';
import { SeededRandom } from '@torc/testkit/random-choices';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { formatReplyAsOneLine } from '@torc/testkit/clients/reply-tree';

const ELEMENTS = Array.from({ length: 30 }, (_, n) => (n * 7) % 31);

/** The order of equal alphabetic weights is unspecified, so only numeric weights repeat, and only one is missing. */
const DATA = [
  `RPUSH list ${ELEMENTS.join(' ')}`,
  'RPUSH words b a B ab 10 9 a',
  'SADD set 30 7 14 0 28',
  `ZADD zset ${ELEMENTS.map((element) => `${element % 4} ${element}`).join(' ')}`,
  'HSET hash a 1',
  ...ELEMENTS.filter((element) => element !== 7).flatMap((element) => [
    `SET w${element} ${(element * 11) % 31}.5`,
    `SET tie${element} ${element % 3}`,
    `HSET h${element} f ${100 - element * 3}`,
  ]),
];

const OPTIONS = [
  ['', 'ALPHA', 'BY nosort', 'BY w*', 'BY w* ALPHA', 'BY tie*', 'BY h*->f', 'BY h*->f alpha', 'BY h*', 'BY x BY w*'],
  ['', 'DESC', 'DESC ASC'],
  ['', '', 'LIMIT 2 3', 'LIMIT -1 2', 'LIMIT 3 -1', 'LIMIT 28 9', 'LIMIT 99 1', 'LIMIT 1 0', 'LIMIT x 1', 'LIMIT 1'],
  ['', '', 'GET #', 'GET w* GET # GET h*->f', 'GET none GET h*->g', 'GET w*->f GET h*->', 'GET *ist'],
  ['', 'STORE out'],
];

/** The numbers that are out of range come last. Redis never clears `errno`, so it may reject valid ones after them. */
const WEIGHTS = ['', ' ', ' 1', '1 ', '\t-1', '1\0x', '\0'].concat(
  '. 1. .5e1 1e +7 -0 0e999 inf -Infinity infx nan 0x10 0x.8p1 0x 1_0 1e999 1e-999 1e-310 0x1p9999'.split(' '),
);

describe('SORT matches redis-server', { skip: skipUnlessTorc || redisServerMissing }, () => {
  let standalone: StandaloneNode;
  let redis: RedisProcess;
  let pair: ConnectionPair;
  before(async () => {
    [standalone, redis] = await Promise.all([
      StandaloneNode.start({ treeSizes: TINY_TREE_SIZE_LIMITS_FOR_TESTS }),
      RedisProcess.start(),
    ]);
    pair = await ConnectionPair.open(standalone.port, redis.port, 2);
    await assertAlike(DATA);
  });
  after(async () => {
    pair[Symbol.dispose]();
    await Promise.all([standalone[Symbol.asyncDispose](), redis[Symbol.asyncDispose]()]);
  });

  async function assertAlike(commands: readonly string[], on = pair): Promise<void> {
    const replies = await on.send(commands.map((command) => command.split(' ').filter((word) => word !== '')));
    const side = (name: 'torc' | 'redis'): string[] =>
      replies.map((one, at) => `${commands[at]}: ${formatReplyAsOneLine(one[name])}`);
    assert.deepEqual(side('torc'), side('redis'));
  }

  test('with random options', async () => {
    const random = new SeededRandom(1);
    for (let n = 0; n < 800; n += 1) {
      const key = random.pick(['list', 'list', 'set', 'set', 'zset', 'zset', 'words', 'hash', 'w0', 'none']);
      const options = OPTIONS.map((choices) => random.pick(choices)).join(' ');
      if (key === 'words' && /BY .* alpha/i.test(options)) continue;
      await assertAlike([`${random.chance(85) ? 'SORT' : 'SORT_RO'} ${key} ${options}`, 'LRANGE out 0 -1']);
    }
  });

  test('when the destination is also a source', async () => {
    await assertAlike(['RPUSH l 2 1 2', 'MSET v1 a v2 b', 'SORT l GET v* STORE v2', 'LRANGE v2 0 -1']);
    await assertAlike(['SORT l DESC STORE l', 'LRANGE l 0 -1']);
  });

  test('BY and GET patterns need ACL permission to read every key', async () => {
    using user = await ConnectionPair.open(standalone.port, redis.port, 2);
    const options = ['', 'BY nosort', 'BY w*', 'GET #', 'GET w* BY w*', 'STORE out', 'STORE other'];
    for (const keys of ['~list ~out ~w*', '~out', '%R~* ~out']) {
      await assertAlike([`ACL SETUSER u reset on >secret +@all ${keys}`]);
      await assertAlike(['AUTH u secret', ...options.map((option) => `SORT list ${option}`)], user);
    }
    await assertAlike(['ACL SETUSER u resetkeys ~list']);
    const { torc } = await user.one('EVAL', "return redis.call('SORT', 'list', 'GET', 'w*')", '0');
    assert.match(formatReplyAsOneLine(torc), /^-"ERR The user executing the script/);
  });

  test('with unusual number formats as weights', async () => {
    await assertAlike(['RPUSH odd a b c', 'MSET n:b 0.5 n:c 6']);
    for (const weight of WEIGHTS) {
      await pair.one('SET', 'n:a', weight);
      const { torc, redis: theirs } = await pair.one('SORT', 'odd', 'BY', 'n:*');
      assert.equal(formatReplyAsOneLine(torc), formatReplyAsOneLine(theirs), JSON.stringify(weight));
    }
  });
});
