/** Reads the files that real servers write, and compares them with the replies of those servers. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { latin1Text } from '@torc/base/bytes';
import {
  readDatabaseContents,
  sendCommandOrFail,
  type StreamContents,
  writeEveryType,
  writeHashesWithFieldExpiries,
} from '@torc/testkit/clients/every-type';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { findRedisServerOfVersion, RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { fuzz } from './fuzzing.ts';
import { keyContentsOf, eventsOf, describeSkippedData } from './read-events.ts';

const REDIS_8 = findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8');
const LIBRARY = "#!lua name=sample\nredis.register_function('one', function() return 1 end)";

/** `types` are the type numbers that the sample data must cover. */
const SERVERS = [
  {
    ...findRedisServerOfVersion('redis-server', '6.2', 'TORC_REDIS_6'),
    version: 9,
    types: [0, 2, 4, 5, 11, 12, 13, 14, 15],
  },
  {
    name: 'redis-server 7.0',
    program: 'redis-server',
    missing: redisServerMissing,
    version: 10,
    types: [0, 2, 4, 5, 11, 16, 17, 18, 19],
  },
  { ...REDIS_8, version: 14, types: [0, 2, 4, 5, 11, 16, 17, 18, 20, 24, 25, 27] },
  {
    ...findRedisServerOfVersion('valkey-server', '9.1', 'TORC_VALKEY_9'),
    version: 80,
    types: [0, 2, 4, 5, 11, 16, 17, 18, 20, 21, 22],
  },
];

async function save(redis: RedisProcess, client: RawRespClient): Promise<Buffer> {
  await sendCommandOrFail(client, 'SAVE');
  return readFile(join(redis.folder, 'dump.rdb'));
}

for (const { name, program, missing, version, types } of SERVERS) {
  test(`reads every type and encoding of ${name}`, { skip: missing }, async () => {
    await using redis = await RedisProcess.startProgram(program);
    using client = await RawRespClient.connect(redis.port);
    const expected = [];
    const typesSeen = new Set<number>();
    for (const db of [0, 9]) {
      await sendCommandOrFail(client, 'SELECT', db);
      await writeEveryType(client);
      if (db === 9 && version >= 12) await writeHashesWithFieldExpiries(client);
      const contents = await readDatabaseContents(client);
      expected.push(contents);
      for (const key of contents.keys())
        typesSeen.add(((await sendCommandOrFail(client, 'DUMP', key)) as Buffer).readUInt8());
    }
    assert.deepEqual(typesSeen, new Set(types));
    if (version >= 10) await sendCommandOrFail(client, 'FUNCTION', 'LOAD', LIBRARY);

    // The eviction policies add the idle time or the frequency of each key.
    for (const [setting, value, chunkBytes] of [
      ['maxmemory-policy', 'allkeys-lru', 65_536],
      ['maxmemory-policy', 'allkeys-lfu', 61],
      ['rdbcompression', 'no', 4099],
    ] as const) {
      await sendCommandOrFail(client, 'CONFIG', 'SET', setting, value);
      const events = eventsOf(await save(redis, client), chunkBytes);
      assert.deepEqual(events[0], { kind: 'header', dialect: version === 80 ? 'valkey' : 'redis', version });
      assert.deepEqual([keyContentsOf(events, 0), keyContentsOf(events, 9)], expected);
      const libraries = events.flatMap((event) => (event.kind === 'library' ? [latin1Text(event.code)] : []));
      assert.deepEqual(libraries, version >= 10 ? [LIBRARY] : []);
      assert.deepEqual(describeSkippedData(events), []);
    }

    await sendCommandOrFail(client, 'FLUSHALL');
    await sendCommandOrFail(client, 'CONFIG', 'SET', 'rdbcompression', 'yes');
    for (const line of SMALL_SAMPLE) await sendCommandOrFail(client, ...line.split(' '));
    assert.ok(fuzz(await save(redis, client), version * 10_000, 1000) > 300);
  });
}

const SMALL_SAMPLE = [
  `SET a ${'ab'.repeat(40)}`,
  'RPUSH b 1 300 70000 text',
  'SADD c 1 2',
  'SADD d x y',
  'ZADD e 1.5 x 2 y',
  'HSET f x 1 y 2',
  'XADD g 1-1 x 1',
  'XADD g 2-1 y 2',
  'XGROUP CREATE g workers 0',
  'XREADGROUP GROUP workers ann STREAMS g >',
];

test('a Redis 8.8 dump loads, with unsupported data reported as skipped', { skip: REDIS_8.missing }, async () => {
  await using redis = await RedisProcess.startProgram(REDIS_8.program);
  using client = await RawRespClient.connect(redis.port);
  for (const line of [
    ...SMALL_SAMPLE,
    'XNACK g workers FAIL IDS 1 1-1',
    'XADD once IDMP producer first * x 1',
    `ARSET array 5 text 12 1.5 ${'long'.repeat(10)}`,
    'ARINSERT array next',
    'VADD vectors VALUES 2 0.5 1 point',
  ]) {
    await sendCommandOrFail(client, ...line.split(' '));
  }
  const events = eventsOf(await save(redis, client));
  assert.deepEqual(describeSkippedData(events).sort(), [
    'omitted once: the IDs by which XADD IDMP detects duplicates',
    'skipped array: an array',
    'skipped vectors: a value of the module type vectorset',
  ]);
  const contents = keyContentsOf(events);
  assert.deepEqual([...contents.keys()].sort(), ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'once']);
  const consumers = (contents.get('g')?.value as StreamContents | undefined)?.groups.get('workers')?.consumers ?? [];
  const owners = [...consumers].map(([name, { pending }]) => `${name}: ${pending.map(([id]) => id).join()}`);
  assert.deepEqual(owners, ['ann: 2-1', ': 1-1']);
});
