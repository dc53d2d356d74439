/** Compares the expiry of hash fields with Redis 8.8: replies, keyspace events, and the data that is left. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { TINY_TREE_SIZE_LIMITS_FOR_TESTS } from '@torc/collections/pages/tree-size-limits';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { MemberWithClient } from '../../support/member-with-client.ts';
import { StandaloneNode } from '../../support/standalone-node.ts';
import { type RespConnection, ConnectionPair } from '../../support/differential/pair.ts';
import { SeededRandom } from '@torc/testkit/random-choices';
import { findRedisServerOfVersion, RedisProcess } from '@torc/testkit/processes/redis-process';
import { formatReplyAsOneLine } from '@torc/testkit/clients/reply-tree';
import { SEED } from '@torc/testkit/seed';

const REDIS = findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8');

const KEYS = ['a', 'b'];
const FIELDS = ['a', 'b', 'fields', 'ex', 'long'.repeat(20)];
const SETTERS = ['hexpire', 'hpexpire', 'hexpireat', 'hpexpireat'];
const GETTERS = ['httl', 'hpttl', 'hexpiretime', 'hpexpiretime'];
const COMMANDS = [...SETTERS, ...GETTERS, 'hpersist', 'hgetdel', 'hgetex', 'hsetex'];

const INVALID = ['-1', 'x', '70368744177664', '9223372036854775807'];
const STRAY_WORDS = ['NX', 'GT', 'FNX', 'FIELDS', 'PERSIST', 'KEEPTTL', 'EX', '0', '-1'];

/** Relative times give each server a different expiry, so they are only 0 or invalid here. */
function timeFor(unit: string, random: SeededRandom): string {
  if (random.chance(5)) return random.pick(INVALID);
  if (!/at$/i.test(unit) || random.chance(10)) return '0';
  return /^h?p/i.test(unit) ? String(4102444800000 + 500 * random.int(4)) : String(4102444800 + random.int(2));
}

function optionsFor(name: string, random: SeededRandom): string[][] {
  const maybe = (...words: string[]): string[] => (random.chance(50) ? [random.pick(words)] : []);
  if (SETTERS.includes(name)) return [maybe('NX', 'XX', 'GT', 'LT')];
  if (!name.endsWith('etex')) return [];
  const unit = random.pick(['EX', 'PX', 'EXAT', 'EXAT', 'PXAT', 'PXAT', 'pxat']);
  const expiry = random.chance(70) ? [unit, timeFor(unit, random)] : maybe(name === 'hsetex' ? 'KEEPTTL' : 'PERSIST');
  return name === 'hsetex' ? [expiry, maybe('FNX', 'FXX')] : [expiry];
}

function expiryCall(random: SeededRandom): string[] {
  const name = random.pick([...COMMANDS.filter((one) => !one.endsWith('ttl')), 'hsetex', 'hsetex', 'hpexpireat']);
  const fields = Array.from({ length: 1 + random.int(4) }, () => random.pick(FIELDS));
  const parts = optionsFor(name, random);
  const clause = [
    'FIELDS',
    `${fields.length}`,
    ...fields.flatMap((field) => (name === 'hsetex' ? [field, '7'] : field)),
  ];
  parts.splice(random.int(parts.length + 1), 0, clause);
  const words = parts.flat();
  if (random.chance(15)) words.splice(random.int(words.length + 1), random.int(2), random.pick(STRAY_WORDS));
  return [name, random.pick(KEYS), ...(SETTERS.includes(name) ? [timeFor(name, random)] : []), ...words];
}

/** Returns a command that must keep, clear or ignore the expiries of fields. */
function otherCall(random: SeededRandom): string[] {
  const [key, field] = [random.pick(KEYS), random.pick(FIELDS)];
  const calls = [
    ...['HSET', 'HSETNX', 'HDEL', 'HINCRBY', 'HINCRBYFLOAT'].map((name) => `${name} ${key} ${field} 1`),
    ...['PERSIST', 'DEL', 'DEL'].map((name) => `${name} ${key}`),
    `HSCAN ${key} 0 MATCH a NOVALUES COUNT 99`,
    ...['', ' NX', ' GT', ' LT'].map((option) => `PEXPIREAT ${key} ${4102444799000 + 1000 * random.int(5)}${option}`),
    random.pick([`SET ${key} text KEEPTTL`, 'RENAME a b', 'COPY b a REPLACE']),
  ];
  return random.pick(calls).split(' ');
}

const ALL_FIELDS = `FIELDS ${FIELDS.length} ${FIELDS.join(' ')}`;
const INSPECTION = KEYS.flatMap((key) => [
  ...['TYPE', 'HLEN', 'PEXPIRETIME'].map((name) => `${name} ${key}`),
  `HPEXPIRETIME ${key} ${ALL_FIELDS}`,
  `HMGET ${key} ${FIELDS.join(' ')}`,
]).map((command) => command.split(' '));

async function assertAlike(pair: ConnectionPair, commands: readonly string[][], about = commands): Promise<void> {
  for (const [at, { torc, redis }] of (await pair.send(commands)).entries()) {
    const context = about.map((words) => words.join(' ')).join('; ');
    assert.equal(
      formatReplyAsOneLine(torc),
      formatReplyAsOneLine(redis),
      `${commands[at]?.join(' ')}: ${formatReplyAsOneLine(torc)}, not ${formatReplyAsOneLine(redis)}, in ${context}`,
    );
  }
}

async function events(subscriber: RespConnection): Promise<string[]> {
  const found: string[] = [];
  for (let [reply] = await subscriber.send([['PING']]); reply?.parts[0]?.text === 'pmessage';) {
    found.push(formatReplyAsOneLine(reply));
    [reply] = await subscriber.send([], 1);
  }
  return found;
}

describe(`hash field expiry matches Redis 8.8, seed ${SEED}`, { skip: skipUnlessTorc || REDIS.missing }, () => {
  let standalone: StandaloneNode;
  let ring: MemberWithClient;
  let redis: RedisProcess;
  before(async () => {
    [standalone, ring, redis] = await Promise.all([
      StandaloneNode.start({ treeSizes: TINY_TREE_SIZE_LIMITS_FOR_TESTS }),
      MemberWithClient.begin(),
      RedisProcess.startProgram(REDIS.program),
    ]);
  });
  after(() => Promise.all([standalone, ring, redis].map((server) => server[Symbol.asyncDispose]())));

  async function compareCalls(pair: ConnectionPair, rounds: number, subscriber?: ConnectionPair): Promise<void> {
    const random = new SeededRandom(SEED);
    for (let round = 0; round < rounds; round += 1) {
      const calls = Array.from({ length: 4 }, () => (random.chance(70) ? expiryCall(random) : otherCall(random)));
      await assertAlike(pair, [...(round % 3 === 0 ? [['MULTI'], ...calls, ['EXEC']] : calls), ...INSPECTION], calls);
      if (subscriber === undefined) continue;
      assert.deepEqual(await events(subscriber.torc), await events(subscriber.redis));
    }
  }

  test('replies and data match on a ring, in RESP3', async () => {
    using pair = await ConnectionPair.open(ring.node.port, redis.port, 3);
    await compareCalls(pair, 60);
  });

  test('replies, data and keyspace events match on a standalone node with tiny pages', async () => {
    using pair = await ConnectionPair.open(standalone.port, redis.port, 2);
    using subscriber = await ConnectionPair.open(standalone.port, redis.port, 2);
    await subscriber.send([['FLUSHALL'], ['CONFIG', 'SET', 'notify-keyspace-events', 'Egh'], ['PSUBSCRIBE', '*']]);
    await compareCalls(pair, 600, subscriber);
  });

  test('relative expiry times count from the current time', async () => {
    using pair = await ConnectionPair.open(standalone.port, redis.port, 2);
    const setters = ['HEXPIRE r 100', 'HPEXPIRE r 99001', 'HGETEX r EX 70', 'HGETEX r PX 5000'];
    const calls = setters.flatMap((setter) => [`${setter} FIELDS 1 a`, 'HTTL r FIELDS 3 a b c']);
    // Time stands still in a script.
    const script = ['HSET r a 1 b 2', ...calls, 'HPTTL r FIELDS 3 a b c']
      .map((command) => `redis.call('${command.replaceAll(' ', "', '")}')`)
      .join(', ');
    await assertAlike(pair, [['EVAL', `return {${script}}`, '1', 'r']]);
  });

  test('COMMAND INFO gives the same descriptions', async () => {
    using pair = await ConnectionPair.open(standalone.port, redis.port, 2);
    const { torc, redis: theirs } = await pair.one('COMMAND', 'INFO', ...COMMANDS);
    assert.equal(formatReplyAsOneLine(torc), formatReplyAsOneLine(theirs).replaceAll(/\$"notes" \$"[^"]*" /g, ''));
  });
});
