/** Runs `torc export` against a ring, and loads its file into redis-server. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import {
  readDatabaseContents,
  FAR_FUTURE_MS,
  sendCommandOrFail,
  writeEveryType,
  writeHashesWithFieldExpiries,
} from '@torc/testkit/clients/every-type';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { assertExportsRenamedKeys } from './renamed-keys.ts';

const LIBRARY = "#!lua name=sample\nredis.register_function('one', function() return 1 end)";

describe('torc export', { skip: skipUnlessTorc || redisServerMissing }, () => {
  const place = new TorcShellSandbox();
  let ring: TorcRing;
  let port: number;
  let torc: RawRespClient;
  before(async () => {
    // With this scope, SCAN on one node would miss most keys.
    ring = await TorcRing.start({ layout: 'sharded', flags: ['--key-scope', 'node'] });
    port = ring.node(1).port;
    torc = await RawRespClient.connect(port);
  });
  after(async () => {
    torc[Symbol.dispose]();
    await Promise.all([ring[Symbol.asyncDispose](), place.remove()]);
  });

  const load = (file: string): Promise<RedisProcess> =>
    RedisProcess.start('--dir', place.folder, '--dbfilename', file, '--sanitize-dump-payload', 'yes');

  test('keys of every type survive a round trip from redis-server through Torc and an RDB export', async () => {
    await using source = await RedisProcess.start();
    using original = await RawRespClient.connect(source.port);
    await writeEveryType(original);
    const contents = await readDatabaseContents(original);
    for (const db of [15, 0]) {
      await sendCommandOrFail(torc, 'SELECT', db);
      for (const [key, { expiresAtMs = 0 }] of contents) {
        await sendCommandOrFail(
          torc,
          'RESTORE',
          key,
          expiresAtMs,
          (await sendCommandOrFail(original, 'DUMP', key)) as Buffer,
          'ABSTTL',
        );
      }
    }
    await sendCommandOrFail(torc, 'FUNCTION', 'LOAD', LIBRARY);

    const { code, text, err } = await place.sh('torc export all.rdb', port);
    assert.equal(code, 0, err);
    assert.match(text, new RegExp(`^Exported ${2 * contents.size} keys and 1 function library to all.rdb`));
    assert.match(err, /^warning: key "stream:large" in database 15: its entry 99999999999-9 .* 16,378 bytes/m);
    await using redis = await load('all.rdb');
    using client = await RawRespClient.connect(redis.port);
    for (const db of [0, 15]) {
      await sendCommandOrFail(client, 'SELECT', db);
      assert.deepEqual(await readDatabaseContents(client), contents);
    }
    assert.equal(await sendCommandOrFail(client, 'FCALL', 'one', 0), 1);
  });

  test('function libraries that Redis cannot load are omitted from an RDB file, but kept in JSON Lines', async () => {
    const bodies = ['local floor = math.floor', 'for _ in pairs({}) do end', 'local call = redis.call'];
    for (const [at, body] of [...bodies, "redis.log(redis.LOG_DEBUG, ('a'):upper())"].entries()) {
      const source = `#!lua name=l${at}\n${body} redis.register_function('f${at}', function() return math.abs(-7) end)`;
      await sendCommandOrFail(torc, 'FUNCTION', 'LOAD', source);
    }
    const rdb = await place.sh('torc export libraries.rdb --databases 9', port);
    const jsonl = await place.sh('torc export libraries.jsonl --databases 9', port);
    for (const at of [0, 1, 2, 3]) await sendCommandOrFail(torc, 'FUNCTION', 'DELETE', `l${at}`);
    assert.deepEqual([rdb.code, jsonl.code], [1, 0]);
    assert.match(rdb.text, /^Left out: 3 function libraries that Redis would refuse\.$/m);
    assert.match(rdb.err, /^the library l2 was not exported, .*:2: its body uses redis\.call while it loads$/m);
    await using redis = await load('libraries.rdb');
    using client = await RawRespClient.connect(redis.port);
    assert.equal(await sendCommandOrFail(client, 'FCALL', 'f3', 0), 7);
  });

  test('keys that are being renamed are each exported once', async () => {
    await using node = await TorcProcess.start();
    await assertExportsRenamedKeys(node.port, ['RENAME']);
  });

  test('torc scan counts the keys of the whole ring, even if the nodes run with --key-scope node', async () => {
    await sendCommandOrFail(torc, 'SELECT', 2);
    await sendCommandOrFail(torc, 'MSET', ...Array.from({ length: 100 }, (_, at) => [at, '']).flat());
    await sendCommandOrFail(torc, 'SELECT', 0);
    const { text } = await place.sh('torc scan --db 2 --count && torc scan --db 2 --count --type string', port);
    assert.equal(text, '100\n100\n');
  });

  test('an RDB export reports that it drops the TTLs of hash fields, and a JSON Lines export keeps them', async () => {
    await writeHashesWithFieldExpiries(torc);
    const rdb = await place.sh('torc export fields.rdb --databases 0 --json', port);
    const { lossCounts, losses } = JSON.parse(rdb.text) as { lossCounts: object; losses: { key: string }[] };
    assert.deepEqual([rdb.code, lossCounts], [1, { 'field-expiries': 3 }]);
    assert.deepEqual(losses.map(({ key }) => key).sort(), ['hash:expiring', 'hash:large', 'hash:small']);
    assert.match(rdb.err, /^key "hash:small" in database 0: 2 of its fields lost their expiry/m);
    await using redis = await load('fields.rdb');
    using client = await RawRespClient.connect(redis.port);
    assert.equal(await sendCommandOrFail(client, 'HLEN', 'hash:expiring'), 2);

    const json = await place.sh('torc export fields.jsonl --databases 0', port);
    assert.equal(json.code, 0, json.err);
    const lines = (await readFile(join(place.folder, 'fields.jsonl'), 'utf8')).trimEnd().split('\n');
    const records = lines.map((line) => JSON.parse(line) as { key?: string; more?: true; value: unknown[] });
    assert.equal(
      records.filter(({ key, more }) => key !== undefined && !more).length,
      await sendCommandOrFail(client, 'DBSIZE'),
    );
    const field = records.find(({ key }) => key === 'hash:expiring')?.value[0];
    assert.deepEqual(field, { field: 'a', value: '1', expiresAtMs: FAR_FUTURE_MS - 1 });
  });
});
