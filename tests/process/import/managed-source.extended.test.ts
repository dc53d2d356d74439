/** Runs `torc import` from servers that forbid replication, and other commands. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import {
  readDatabaseContents,
  sendCommandOrFail,
  writeEveryType,
  writeHashesWithFieldExpiries,
} from '@torc/testkit/clients/every-type';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { findRedisServerOfVersion, RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { type TorcCliProcess, TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { importFromManagedSource } from './managed-source.ts';
import { assertSameDatabase, SourceWrites } from './source-writes.ts';

const LIBRARY = "#!lua name=lib\nredis.register_function('answer', function() return 42 end)";
const REDIS_6 = findRedisServerOfVersion('redis-server', '6.2', 'TORC_REDIS_6');
const REDIS_8 = findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8');
const VALKEY = findRedisServerOfVersion('valkey-server', '9.1', 'TORC_VALKEY_9');
/** Services remove commands in this way. */
const WITHOUT_REPLICATION = ['PSYNC', 'SYNC', 'REPLCONF'].flatMap((name) => ['--rename-command', name, '']);
const WITHOUT_CONFIG = ['--rename-command', 'CONFIG', ''];
/** As `docs/using/moving-from-redis.md` lists them. They exclude INFO. */
const READER_RIGHTS = '~* +@read +@connection +select +function|list -@dangerous';

describe('torc import without replication', { timeout: 480_000, skip: redisServerMissing }, () => {
  const place = new TorcShellSandbox();
  let port = 0;
  let target: RawRespClient;
  before(async () => {
    port = await place.node();
    target = await RawRespClient.connect(port);
  });
  beforeEach(async () => {
    await sendCommandOrFail(target, 'FUNCTION', 'FLUSH');
    await sendCommandOrFail(target, 'FLUSHALL');
  });
  after(async () => {
    target[Symbol.dispose]();
    await place.remove();
  });
  const follow = (redis: RedisProcess): Promise<TorcCliProcess> =>
    place.start(
      /^following: the snapshot/m,
      'import',
      `redis://127.0.0.1:${redis.port}`,
      '--follow',
      '--port',
      String(port),
    );

  test('all types arrive and verify from a user who may not run PSYNC, SYNC or CONFIG', async () => {
    const { output } = await importFromManagedSource(place, 30);
    assert.match(output, /refuses to send a snapshot \(NOPERM .*\n.*each key is copied as it is at one moment/);
  });

  for (const [{ name, program, missing }, method, rights] of [
    [VALKEY, 'DUMP', READER_RIGHTS],
    [REDIS_8, 'the commands of each type', `${READER_RIGHTS} -dump`],
    [REDIS_6, 'the commands of each type', '~* +@read +@connection +select -@dangerous -dump'],
  ] as const) {
    test(`a user of ${name} who may only read is served by SCAN and ${method}`, { skip: missing }, async () => {
      await using redis = await RedisProcess.startProgram(program);
      using source = await RawRespClient.connect(redis.port);
      await sendCommandOrFail(source, 'ACL', 'SETUSER', 'reader', 'on', '>secret', ...rights.split(' '));
      await writeEveryType(source);
      if (name !== REDIS_6.name) {
        await writeHashesWithFieldExpiries(source);
        await sendCommandOrFail(source, 'FUNCTION', 'LOAD', LIBRARY);
      }
      await sendCommandOrFail(source, 'MOVE', 'list:small', 9);
      const line = `TORC_SOURCE_PASSWORD=secret torc import redis://reader@127.0.0.1:${redis.port} --verify`;
      const { code, err } = await place.sh(line, port);
      assert.equal(code, 0, err);
      assert.match(err, new RegExp(`^note: reading with SCAN and ${method}`, 'm'));
      // XPENDING gives the time of a delivery only as an age.
      for (const db of [0, 9]) await assertSameDatabase(redis.port, port, db, db, method === 'DUMP' ? 1 : 100_000);
      if (name !== REDIS_6.name) assert.equal(await sendCommandOrFail(target, 'FCALL', 'answer', 0), 42);
    });
  }

  test('keys that the user may not read, or that Torc cannot store, are named', { skip: REDIS_8.missing }, async () => {
    await using redis = await RedisProcess.startProgram(REDIS_8.program);
    using source = await RawRespClient.connect(redis.port);
    await sendCommandOrFail(source, 'MSET', 'app:fits', 1, 'app:long', 'x'.repeat(2 ** 24 + 1), 'secret', 1);
    await sendCommandOrFail(source, 'ARSET', 'app:array', 0, 'x');
    for (const dump of ['+dump', '-dump']) {
      await sendCommandOrFail(source, 'ACL', 'SETUSER', 'reader', 'on', '>secret', '~app:*', '+@all', dump);
      const line = `TORC_SOURCE_PASSWORD=secret torc import redis://reader@127.0.0.1:${redis.port} --scan --replace`;
      const { code, err } = await place.sh(line, port);
      assert.deepEqual(
        [code, err.match(/(?<=key ").+(?=": skipped)/g)?.sort()],
        [1, ['app:array', 'app:long', 'secret']],
      );
      assert.deepEqual([...(await readDatabaseContents(target)).keys()], ['app:fits']);
    }
  });

  test('--follow copies the keys that notifications name, and consumer groups at the end', async () => {
    await using redis = await RedisProcess.start(
      ...WITHOUT_REPLICATION,
      ...WITHOUT_CONFIG,
      '--notify-keyspace-events',
      'KAm',
    );
    using source = await RawRespClient.connect(redis.port);
    const writes = new SourceWrites(3);
    await writes.send(source, 300);
    await sendCommandOrFail(source, 'XADD', 'jobs', '1-0', 'a', 1);
    await sendCommandOrFail(source, 'XGROUP', 'CREATE', 'jobs', 'g', 0);
    await sendCommandOrFail(source, 'XGROUP', 'CREATECONSUMER', 'jobs', 'g', 'c');
    const importer = await follow(redis);
    await sendCommandOrFail(source, 'XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 'jobs', '>');
    for (let round = 0; round < 20; round += 1) await writes.send(source, 50);
    await importer.waitForOutput(/^safe to switch/m);
    await writes.send(source, 100);
    assert.equal(await importer.stop(), 0, importer.output);
    assert.match(importer.output, /^verified \d+ keys: no differences/m);
    for (const db of [0, 1]) await assertSameDatabase(redis.port, port, db);
  });

  test('--follow refuses a source whose notifications are off, before it writes', async () => {
    await using redis = await RedisProcess.start(...WITHOUT_REPLICATION, '--notify-keyspace-events', 'Ex');
    using source = await RawRespClient.connect(redis.port);
    await sendCommandOrFail(source, 'SET', 'a', 1);
    const { code, err } = await place.sh(`torc import redis://127.0.0.1:${redis.port} --follow`, port);
    assert.deepEqual([code, await sendCommandOrFail(target, 'DBSIZE')], [1, 0]);
    assert.match(err, /notify-keyspace-events is "xE": set it to EA/);
    // Without the class `d`, changes of JSON documents would be missed.
    await sendCommandOrFail(source, 'CONFIG', 'SET', 'notify-keyspace-events', 'Eg$lshzte');
    assert.match((await place.sh(`torc import redis://127.0.0.1:${redis.port} --follow`, port)).err, /set it to EA/);
  });

  test('--follow fails in the end if changes had no notifications, and the setting is hidden', async () => {
    await using redis = await RedisProcess.start(...WITHOUT_REPLICATION, ...WITHOUT_CONFIG);
    using source = await RawRespClient.connect(redis.port);
    await sendCommandOrFail(source, 'SET', 'a', 1);
    const importer = await follow(redis);
    await sendCommandOrFail(source, 'FLUSHALL');
    await importer.waitForOutput(/is being written to, but sends no notifications/);
    assert.equal(await importer.stop(), 1);
    assert.match(importer.output, /^database 0 has 1 key more than the source/m);
  });
});
