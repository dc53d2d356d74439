/** Compares with redis-server the cases of sorted sets, geo and HyperLogLogs that random commands do not reach. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { ConnectionPair, type CommandToSend } from '../../support/differential/pair.ts';
import { SeededRandom } from '@torc/testkit/random-choices';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import { StandaloneNode } from '../../support/standalone-node.ts';

let pair: ConnectionPair;
/** Further connections to the same servers. */
let waiter: ConnectionPair;

const bytesOf = ({ text = '' }: ReplyTree): Buffer => Buffer.from(text, 'latin1');
const textsOf = ({ parts }: ReplyTree): string[] => parts.map(({ text = '' }) => text);
const times = <T>(length: number, make: (n: number) => T): T[] => Array.from({ length }, (_, n) => make(n));

/** Sends commands to both servers, and requires equal replies. A string is split into words. */
async function same(...commands: (string | CommandToSend)[]): Promise<void> {
  const sent = commands.map((command) => (typeof command === 'string' ? command.split(' ') : command));
  for (const [at, { torc, redis }] of (await pair.send(sent)).entries()) {
    const shown = `${sent[at]?.join(' ').slice(0, 100)}: ${formatReplyAsOneLine(torc).slice(0, 200)}, not ${formatReplyAsOneLine(redis).slice(0, 200)}`;
    assert.ok(formatReplyAsOneLine(torc) === formatReplyAsOneLine(redis), shown);
  }
}

async function scores(): Promise<void> {
  const odd =
    '0x1.8p1 1e-320 1e-400 1e400 1e21 123456789012345678 9007199254740991 -9007199254740991 0.1 1e-5 5. 0e999';
  for (const score of `${odd} infinity -INF nan 0x 1e --1 +7 -0 0x0p5`.split(' ')) {
    await same(`ZADD z ${score} m`, 'ZSCORE z m', `ZCOUNT z (${score} +inf`, `ZINCRBY z ${score} m`, 'DEL z');
  }
  await same('ZADD z inf a -inf b', 'ZINCRBY z -inf a', 'ZUNION 2 z z WEIGHTS 1 -1 WITHSCORES', 'ZCOUNT z (-inf (inf');
  await same('ZADD names 1 a 2 b 3 c 4 d', 'ZRANGEBYLEX names (a [c', 'ZREVRANGEBYLEX names (d [b');
}

async function largeSets(): Promise<void> {
  const random = new SeededRandom(1);
  const add = (key: string): CommandToSend => [
    'ZADD',
    key,
    ...times(5000, (n) => [`${random.int(900)}`, `m${n}`]).flat(),
  ];
  await same(add('a'), add('b'), 'ZREMRANGEBYSCORE a 100 (700', 'ZPOPMAX b 2000');
  // The removed members may still be in the index.
  await same(['ZMSCORE', 'a', ...times(5000, (n) => `m${n}`)], ['ZREM', 'b', ...times(500, (n) => `m${n}`)]);
  await same('ZUNION 2 a b WITHSCORES', 'ZDIFF 2 b a', 'ZINTERSTORE b 2 a b', 'ZRANGE b 0 -1 WITHSCORES');
  const scanned: string[] = [];
  let cursor = '0';
  do {
    const [reply] = await pair.torc.send([['ZSCAN', 'a', cursor, 'COUNT', '200']]);
    const [next, page] = (reply as ReplyTree).parts as [ReplyTree, ReplyTree];
    cursor = next.text as string;
    scanned.push(...textsOf(page).filter((_, at) => at % 2 === 0));
  } while (cursor !== '0');
  assert.deepEqual(scanned.sort(), textsOf((await pair.one('ZRANGE', 'a', '0', '-1')).redis).sort());
  await same(add('a'), 'ZRANGE a 0 -1 WITHSCORES', 'ZREMRANGEBYRANK a 0 -1', 'EXISTS a');
}

async function blockedPops(): Promise<void> {
  await same('ZADD source 1 a 2 b 3 c');
  const pops = ['BZPOPMIN none z 0', 'BZPOPMAX z 0', 'BZMPOP 0 2 none z MAX COUNT 2'];
  const writes = ['ZINCRBY z 1.5 a', 'GEOADD z 1 2 a 3 4 b', 'ZUNIONSTORE z 1 source'];
  for (const [at, pop] of pops.entries()) {
    const popped = waiter.one(...pop.split(' '));
    for (let isBlocked = false; !isBlocked;) {
      const { torc, redis } = await pair.one('INFO', 'clients');
      isBlocked = [torc, redis].every(({ text }) => text?.includes('\nblocked_clients:1'));
    }
    await same(writes[at] as string);
    const { torc, redis } = await popped;
    assert.equal(formatReplyAsOneLine(torc), formatReplyAsOneLine(redis));
    await same('ZRANGE z 0 -1', 'DEL z');
  }
}

async function edgesOfTheMap(): Promise<void> {
  const random = new SeededRandom(2);
  const near = (max: number): string => `${random.pick([max, -max]) * (1 - random.int(1000) ** 2 / 2e6)}`;
  const edges = ['180 0 east', '-180 1 west', '2 85.05112878 north', '3 -85.05112878 south', '180 85.05112878 corner'];
  await same(
    `GEOADD g ${edges.join(' ')}`,
    `GEOADD g ${times(1500, (n) => `${near(180)} ${near(85)} m${n}`).join(' ')}`,
  );
  const names = 'east west north south corner';
  await same('ZRANGE g 0 -1 WITHSCORES', `GEOPOS g ${names}`, `GEOHASH g ${names}`, 'GEODIST g east west');
  for (let round = 0; round < 40; round += 1) {
    const size = (): number => (1 + random.int(9)) * 10 ** random.int(5);
    const from = `GEOSEARCH g FROMLONLAT ${near(180)} ${near(85)}`;
    for (const shape of [`BYRADIUS ${size()} km`, `BYBOX ${size()} ${size()} km WITHDIST`]) {
      // The members that Redis misses come last.
      const { torc, redis } = await pair.one(...`${from} ${shape}`.split(' '));
      assert.deepEqual(torc.parts.slice(0, redis.parts.length), redis.parts, `${from} ${shape}`);
    }
  }
  await same('ZADD odd -1 a 1e19 b inf c -inf d 2.5 e', 'GEOPOS odd a b c d e', 'GEOHASH odd a b c d e');
  // Redis misses the members on the eastern and northern edges, whose scores exceed 52 bits.
  await same(`ZREMRANGEBYSCORE g ${2 ** 52} +inf`);
  await same('GEOSEARCHSTORE d g FROMLONLAT 170 70 BYRADIUS 3000 mi STOREDIST', 'ZRANGE d 0 -1');
  const { torc, redis } = await pair.one('ZMSCORE', 'd', ...times(1500, (n) => `m${n}`));
  const expected = textsOf(redis).map(Number);
  assert.ok(expected.some((distance) => distance > 0));
  for (const [at, text] of textsOf(torc).entries()) assert.ok(Math.abs(Number(text) - (expected[at] as number)) < 1e-9);
}

async function exchangedHyperLogLogs(): Promise<void> {
  for (const count of [0, 1, 300, 1500, 2500, 50_000]) {
    await same('DEL h', ['PFADD', 'h', ...times(count, (n) => `${n}`.padEnd(n % 23, '\xe9'))], 'GET h', 'PFCOUNT h');
    // Redis has now cached the count in its value.
    const { torc, redis } = await pair.one('GET', 'h');
    await pair.torc.send([['SET', 'h', bytesOf(redis)]]);
    await pair.redis.send([['SET', 'h', bytesOf(torc)]]);
    await same(
      'PFCOUNT h',
      ['PFADD', 'h', ...times(200, (n) => `more${n}`)],
      'PFCOUNT h',
      'PFMERGE all h',
      'PFCOUNT all',
    );
  }
  await same('EXPIREAT h 4102444800', 'PFMERGE h all', 'PFADD h last', 'EXPIRETIME h');
}

async function corruptHyperLogLogs(): Promise<void> {
  const header = (encoding: string): string => `HYLL${encoding}${'\0'.repeat(10)}\x80`;
  const sparse = ['', '\x7f\xfe', '\x7f\xff\0', '\x7f\xfe\x83', '\x7f\xff'.repeat(1000)];
  const dense = ['', '\0'.repeat(12_289), '\xff'.repeat(12_288), '\xf3\x3c\xcf'.repeat(4096)];
  const values = ['HYLL', header('\x02'), ...sparse.map((runs) => header('\x01') + runs)];
  for (const value of [...values, ...dense.map((registers) => header('\0') + registers)]) {
    await same(['SET', 'h', Buffer.from(value, 'latin1')], 'PFCOUNT h none', 'PFMERGE other h', 'DEL other', 'PFADD h');
  }
  await same(['SET', 'h', Buffer.from(header('\x01'), 'latin1')], 'PFADD h a', 'PFCOUNT h', 'GET h');
}

async function heldResults(): Promise<void> {
  const members = times(33, (n) => ['ZADD', 'z', '0', `${n}`.padEnd(2 ** 20, '.')]);
  const search = 'z FROMLONLAT -180 -85.05112878 BYRADIUS 1 km';
  const commands = ['ZUNION 1 z', `GEOSEARCHSTORE d ${search} COUNT 99`, 'ZRANDMEMBER z -99999999999', 'EXISTS d'];
  await pair.torc.send(members);
  const [union, stored, picks, exists] = (await pair.torc.send(commands.map((text) => text.split(' ')))).map(
    formatReplyAsOneLine,
  );
  for (const reply of [union, stored]) assert.match(reply as string, /^-"ERR the result exceeds/);
  assert.match(picks as string, /^-"ERR the reply exceeds/);
  assert.equal(exists, ':"0"');
}

describe('sorted sets, geo and HyperLogLogs', { skip: skipUnlessTorc || redisServerMissing }, () => {
  const servers = new AsyncDisposableStack();
  before(async () => {
    const [node, redis] = [servers.use(await StandaloneNode.start()), servers.use(await RedisProcess.start())];
    pair = servers.use(await ConnectionPair.open(node.port, redis.port, 2));
    waiter = servers.use(await ConnectionPair.open(node.port, redis.port, 3));
  });
  beforeEach(() => same('FLUSHALL'));
  after(() => servers.disposeAsync());

  test('unusual scores are parsed and printed as in Redis', scores);
  test('members of a large removed range are gone for every command', largeSets);
  test('every kind of write wakes a blocked pop', blockedPops);
  test('geo searches near the poles and the date line, and stored distances, match Redis', edgesOfTheMap);
  test("Torc and Redis read each other's HyperLogLogs", exchangedHyperLogLogs);
  test('corrupt HyperLogLogs give the same errors as in Redis', corruptHyperLogLogs);
  test('a result over the memory limit is an error, and writes nothing', heldResults);
});
