/** Reads the files that real servers write, and compares them with the replies of those servers. */
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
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
import { fileOf } from './hex-files.ts';
import { keyContentsOf, eventsOf, describeSkippedData } from './read-events.ts';

const REDIS_6 = findRedisServerOfVersion('redis-server', '6.2', 'TORC_REDIS_6');
const REDIS_8 = findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8');
const LIBRARY = "#!lua name=sample\nredis.register_function('one', function() return 1 end)";

/** `types` are the type numbers that the sample data must cover. */
const SERVERS = [
  {
    ...REDIS_6,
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
      // Redis 6 has no counts of read entries. The next test checks their estimates.
      const read = events.map((one) =>
        one.kind === 'group' && version < 10 ? { ...one, entriesRead: undefined } : one,
      );
      assert.deepEqual([keyContentsOf(read, 0), keyContentsOf(read, 9)], expected);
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

/** Asserts that the reader finds in a file what Redis 8.8 loads from it. */
async function assertReadAsByRedis(file: Buffer, keyCount: number): Promise<void> {
  await using redis = await RedisProcess.startProgram(REDIS_8.program, '--enable-debug-command', 'yes');
  using client = await RawRespClient.connect(redis.port);
  await writeFile(join(redis.folder, 'dump.rdb'), file);
  await sendCommandOrFail(client, 'DEBUG', 'RELOAD', 'NOSAVE');
  const expected = await readDatabaseContents(client);
  assert.equal(expected.size, keyCount);
  assert.deepEqual(keyContentsOf(eventsOf(file)), expected);
}

test('groups of Redis 6 get the entries-read that Redis 8.8 gives them', {
  skip: REDIS_6.missing || REDIS_8.missing,
}, async () => {
  await using redis = await RedisProcess.startProgram(REDIS_6.program);
  using client = await RawRespClient.connect(redis.port);
  for (const id of [2, 3, 4]) await sendCommandOrFail(client, 'XADD', 'full', id, 'a', 1);
  await sendCommandOrFail(client, 'XADD', 'emptied', 'MAXLEN', 0, 3, 'a', 1);
  for (const key of ['full', 'emptied']) {
    for (const id of [0, 1, 2, 3, 4, 5]) await sendCommandOrFail(client, 'XGROUP', 'CREATE', key, `at ${id}`, id);
  }
  await assertReadAsByRedis(await save(redis, client), 2);
});

test('zipmaps, and the hashes of the candidates of Redis 7.4, are read as Redis 8.8 reads them', {
  skip: REDIS_8.missing,
}, async () => {
  const longValue = '78'.repeat(300);
  const zipmap = `09 'zipmap' 413d 02  0161 01 02 31 0000  0162 fe2c010000 00 ${longValue}  ff`;
  const large = `16 'large' 02  00 'a' '1'  81 000003bb2cc3d800 'b' '2'`;
  const packed = `17 'packed' 1d 1d000000 0600  816102 0101 f400d8c32cbb03000009  816202 0201 0001  ff`;
  await assertReadAsByRedis(fileOf(`fe 00 ${zipmap} ${large} ${packed}`, 'REDIS0012'), 3);
});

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
