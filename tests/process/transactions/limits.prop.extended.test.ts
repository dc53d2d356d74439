/**
 * Random transactions and scripts run on servers with tiny limits and budgets. The model is Redis, which has neither.
 * A request that Torc rejects must change nothing. Any other must have Redis's reply, data and messages.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import { findRedisServerOfVersion, RedisProcess } from '@torc/testkit/processes/redis-process';
import { SEED } from '@torc/testkit/seed';
import { realServer } from '../../support/transcripts/real-server.ts';
import { type Layout, LAYOUTS } from '../../support/transcripts/simulated-torc.ts';
import {
  Client,
  multi,
  script,
  scriptOf,
  startClients,
  times,
  type Words,
} from '../../simulated/transactions/limited-torc.ts';

const REDIS = findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8');
const REQUESTS = 400;

/** The errors with which Torc may reject a request. Each must occur. */
const LIMITS = [
  /key too long/,
  /value too long/,
  /reply exceeds/,
  /may change at most|may write at most|wrote more than/,
  /may publish/,
  /may combine/,
  /result exceeds/,
  /SORT may use/,
  /memory for LCS/,
  /bytes of memory; the script/,
  /OOM command not allowed/,
];

const TYPES = ['string', 'list', 'hash', 'set', 'zset'] as const;
const KEYS = TYPES.flatMap((type) => [`{t}${type}0`, `{t}${type}1`]);
const NAMES = ['a', 'b', 'c', 'd', 'e'];

/** Returns a digest of each key. It reads single elements, because whole collections may exceed the reply limit. */
const DIGEST = script(
  `local digests = {}
  local readers = { hash = 'HGET', set = 'SISMEMBER', zset = 'ZSCORE' }
  for at, key in ipairs(ARGV) do
    local kind = redis.call('TYPE', key).ok
    local parts = { kind, redis.call('PEXPIRETIME', key) }
    if kind == 'string' then parts[3] = redis.call('GET', key) end
    for n = 1, kind == 'list' and redis.call('LLEN', key) or 0 do parts[#parts + 1] = redis.call('LINDEX', key, n - 1) end
    for name in string.gmatch(readers[kind] and '${NAMES.join('')}' or '', '.') do
      parts[#parts + 1] = tostring(redis.call(readers[kind], key, name))
    end
    digests[at] = key .. ' ' .. kind .. ' ' .. redis.sha1hex(table.concat(parts, ' '))
  end
  return digests`,
  ...KEYS,
);

function randomCommands(random: SimRandom): Words[] {
  const key = (type: string): string => (random.chance(0.03) ? random.pick(KEYS) : `{t}${type}${random.below(2)}`);
  const name = (): string => random.pick(NAMES);
  const value = (): string => name().repeat(random.pick([1, 1, 200, 900, 900, 1900]));
  const rarely = <T>(rare: T, usual: T): T => (random.chance(0.3) ? rare : usual);
  const type = random.pick(TYPES);
  const make = random.pick<() => Words>([
    () => ['SET', key('string'), value()],
    () => ['MSET', key('string'), value(), rarely(`{t}${'k'.repeat(40)}`, key('string')), value()],
    () => ['APPEND', key('string'), value()],
    () => ['GETDEL', key('string')],
    () => ['MGET', key('string'), key('string')],
    () => ['INCR', key('string')],
    () => ['LCS', key('string'), key('string'), 'LEN'],
    () => ['RPUSH', key('list'), value(), value()],
    () => ['LRANGE', key('list'), '0', '-1'],
    () => ['LPOP', key('list'), '5'],
    () => ['LMOVE', key('list'), key('list'), 'LEFT', 'RIGHT'],
    () => ['SORT', key('list'), 'ALPHA', 'STORE', key('list')],
    () => ['HSET', key('hash'), name(), value(), name(), value()],
    () => ['HMGET', key('hash'), ...NAMES],
    () => ['SADD', key('set'), name()],
    () => ['SUNIONSTORE', key('set'), ...times(rarely(4, 2), () => key('set'))],
    () => ['ZADD', key('zset'), '1', name(), '2', name()],
    () => ['ZUNION', '2', key('zset'), key('zset')],
    () => ['COPY', key(type), key(type), 'REPLACE'],
    () => ['RENAME', key(type), key(type)],
    () => ['PEXPIREAT', key(type), String(2n ** 45n)],
    () => ['DEL', key(type)],
    () => ['PUBLISH', 'news', value()],
  ]);
  return times(random.pick([1, 1, 1, 1, 2, 8]), make);
}

function randomRequest(random: SimRandom): Words[] {
  const several = (make: () => Words[]): Words[] => times(1 + random.below(3), make).flat();
  const randomScript = (): Words =>
    random.chance(0.03)
      ? script("redis.call('DEL', '{t}list0') return #string.rep('x', 1e8)")
      : scriptOf(
          several(() => randomCommands(random)),
          random.pick(['call', 'pcall']),
        );
  if (random.chance(0.3)) return [randomScript()];
  return multi(...several(() => (random.chance(0.2) ? [randomScript()] : randomCommands(random))));
}

/** Errors are compared by their codes, because Redis words some of them differently in scripts. */
function comparable(reply: ReplyTree): string {
  if (reply.kind === '-') return `-${reply.text?.split(' ')[0]}`;
  return reply.parts.length > 0 ? `[${reply.parts.map(comparable).join(' ')}]` : formatReplyAsOneLine(reply);
}

/** Returns the messages that the client has published since the last call. */
async function messagesOf(client: Client, subscriber: Client): Promise<string[]> {
  await client.reply(['PUBLISH', 'news', 'end']);
  const messages: string[] = [];
  while (messages.at(-1) !== 'end') messages.push((await subscriber.connection.receive()).parts[2]?.text ?? '');
  return messages;
}

/** Returns the limit that each rejected request has exceeded. */
async function compare(layout: Layout, runsLong: boolean, model: Client, modelSubscriber: Client): Promise<RegExp[]> {
  const random = new SimRandom(`${SEED} ${layout} ${runsLong}`);
  const clients = await startClients(layout, { runsLong });
  const subscriber = random.pick(clients).another();
  await subscriber.reply(['SUBSCRIBE', 'news']);
  await model.reply(['FLUSHALL']);
  const exceeded: RegExp[] = [];
  for (let step = 0; step < REQUESTS; step += 1) {
    const client = random.pick(clients);
    if (step % 20 === 0) {
      assert.equal(await client.ask(['CONFIG', 'SET', 'maxmemory', random.pick(['0', '0', '4kb', '20kb'])]), '+"OK"');
    }
    const request = randomRequest(random);
    const reply = await client.reply(...request);
    const where =
      `TORC_SEED=${SEED}, step ${step}: ${request.join(' | ')} -> ${formatReplyAsOneLine(reply)}`.replaceAll(
        /(\w)\1{20,}/g,
        (run, letter) => `${letter}*${run.length}`,
      );
    const limit = LIMITS.find((pattern) => reply.kind === '-' && pattern.test(reply.text ?? ''));
    if (limit === undefined) assert.equal(comparable(reply), comparable(await model.reply(...request)), where);
    else exceeded.push(limit);
    const digests = await random.pick(clients).reply(DIGEST);
    assert.equal(digests.parts.length, KEYS.length, digests.text);
    assert.deepEqual(digests, await model.reply(DIGEST), where);
    assert.deepEqual(await messagesOf(client, subscriber), await messagesOf(model, modelSubscriber), where);
  }
  assert(exceeded.length < 0.6 * REQUESTS, `${exceeded.length} requests were rejected`);
  return exceeded;
}

for (const layout of LAYOUTS) {
  test(`${layout}: each transaction or script has Redis's effect, or none`, { skip: REDIS.missing }, async (t) => {
    await using redis = await RedisProcess.startProgram(REDIS.program);
    await using model = new Client(realServer(redis.port));
    await using subscriber = model.another();
    await subscriber.reply(['SUBSCRIBE', 'news']);
    const exceeded = [
      ...(await compare(layout, false, model, subscriber)),
      ...(await compare(layout, true, model, subscriber)),
    ];
    t.diagnostic(`${exceeded.length} of ${2 * REQUESTS} requests were rejected`);
    assert.deepEqual(
      LIMITS.filter((limit) => !exceeded.includes(limit)),
      [],
    );
  });
}
