/** Runs `torc export` with a huge key, with wrong arguments, and under failures. */
import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { sendCommandOrFail } from '@torc/testkit/clients/every-type';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

describe('torc export', { skip: skipUnlessTorc || redisServerMissing }, () => {
  const place = new TorcShellSandbox();
  let ring: TorcRing;
  let port: number;
  let torc: RawRespClient;
  before(async () => {
    ring = await TorcRing.start({ layout: 'sharded', flags: ['--max-value-bytes', '2097152'] });
    port = ring.node(1).port;
    torc = await RawRespClient.connect(port);
  });
  after(async () => {
    torc[Symbol.dispose]();
    await Promise.all([ring[Symbol.asyncDispose](), place.remove()]);
  });

  const load = (file: string): Promise<RedisProcess> =>
    RedisProcess.start('--dir', place.folder, '--dbfilename', file, '--sanitize-dump-payload', 'yes');

  test('a stream that is too large for DUMP is exported', async () => {
    await sendCommandOrFail(torc, 'SELECT', 3);
    const value = Buffer.alloc(1_300_000, 'v');
    for (let id = 1; id <= 17; id += 1) await sendCommandOrFail(torc, 'XADD', 'huge', id, 'f', value);
    await assert.rejects(sendCommandOrFail(torc, 'DUMP', 'huge'), /use torc export/);
    const { code, err } = await place.sh('torc export huge.rdb --databases 3', port);
    assert.equal(code, 0, err);
    await using redis = await load('huge.rdb');
    using client = await RawRespClient.connect(redis.port);
    await sendCommandOrFail(client, 'SELECT', 3);
    assert.equal(await sendCommandOrFail(client, 'XLEN', 'huge'), 17);
    assert.deepEqual(
      await sendCommandOrFail(client, 'XRANGE', 'huge', 17, 17),
      await sendCommandOrFail(torc, 'XRANGE', 'huge', 17, 17),
    );
  });

  test('an existing file is replaced only on request, and only by a complete export', async () => {
    await place.sh('mkdir kept && echo old > kept/a.rdb');
    const unusedPort = await freePortRange(1);
    for (const [line, message] of [
      ['torc export kept/a.rdb', /already exists.*--overwrite/],
      [`torc export kept/a.rdb --overwrite --port ${unusedPort}`, /nothing is listening/],
      ['torc export kept --format rdb --overwrite', /not a regular file/],
      ['torc export kept/a.txt', /add --format/],
      ['torc export missing/a.rdb', /cannot create missing\/a.rdb \(ENOENT\)/],
    ] as const) {
      const { code, err } = await place.sh(line, port);
      assert.equal(code, 2, line);
      assert.match(err, message);
    }
    assert.deepEqual(await readdir(join(place.folder, 'kept')), ['a.rdb']);
    assert.equal(await readFile(join(place.folder, 'kept/a.rdb'), 'utf8'), 'old\n');
  });

  test('an export continues when a node is killed, and leaves no file when it is interrupted', async () => {
    await sendCommandOrFail(torc, 'SELECT', 4);
    const keys = Array.from({ length: 30_000 }, (_, at) => `key ${at}`);
    await Promise.all(keys.map((key) => sendCommandOrFail(torc, 'SET', key, key.repeat(20))));
    /** Waits until the export in the background has written its first bytes. */
    const started = 'until [ -s out/*.partial ]; do sleep 0.01; done';
    await place.sh(`mkdir out; torc export out/a.rdb --databases 4 & ${started}; kill $!; wait`, port);
    assert.deepEqual(await readdir(join(place.folder, 'out')), []);

    const exporting = place.sh('torc export out/a.rdb --databases 4', port);
    await place.sh(started);
    await ring.node(1).kill();
    const { code, err } = await exporting;
    assert.equal(code, 0, err);
    await place.sh('mv out/a.rdb killed.rdb');
    await using redis = await load('killed.rdb');
    using client = await RawRespClient.connect(redis.port);
    await sendCommandOrFail(client, 'SELECT', 4);
    assert.equal(await sendCommandOrFail(client, 'DBSIZE'), keys.length);
  });
});
