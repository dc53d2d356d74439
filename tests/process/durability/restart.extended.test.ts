/** Tests restarts: SIGTERM stops the node cleanly, `kill -9` loses no acknowledged write, and expiry times survive. */
import assert from 'node:assert/strict';
import { cp, mkdtemp, readdir, rm, stat, truncate } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { expectNodeStartFailure } from '@torc/testkit/processes/start-failure';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { TorcProcess } from '@torc/testkit/processes/torc-process';

describe('restart', () => {
  let torc: TorcProcess;
  before(async () => (torc = await TorcProcess.start()));
  after(() => torc.remove());

  for (const how of ['stop', 'kill'] as const) {
    test(`values, deletes and expiries survive ${how === 'stop' ? 'SIGTERM, which exits 0' : 'kill -9'}`, async () => {
      using client = await RawRespClient.connect(torc.port);
      assert.equal(await client.command('SET', 'kept', how), 'OK');
      assert.equal(await client.command('SET', 'timed', how, 'EX', '1000'), 'OK');
      assert.equal(await client.command('SET', 'deleted', how), 'OK');
      assert.equal(await client.command('DEL', 'deleted'), 1);
      const code = await torc[how]();
      if (how === 'stop') assert.equal(code, 0, torc.output);
      await torc.restart();
      using again = await RawRespClient.connect(torc.port);
      assert.deepEqual(await again.command('GET', 'kept'), Buffer.from(how));
      assert.deepEqual(await again.command('GET', 'timed'), Buffer.from(how));
      const left = Number(await again.command('TTL', 'timed'));
      assert.ok(left > 900 && left <= 1000, `ttl ${left}`);
      assert.equal(await again.command('GET', 'deleted'), null);
      assert.equal(await again.command('DEL', 'kept', 'timed', 'deleted'), 2);
    });
  }

  test('startup rejects a log that was truncated after a clean stop, and suggests --salvage', {
    skip: skipUnlessTorc,
  }, async () => {
    using client = await RawRespClient.connect(torc.port);
    await client.command('SET', 'first', '1');
    await client.command('SET', 'last', '1');
    assert.equal(await torc.stop(), 0, torc.output);
    const copy = await mkdtemp(join(tmpdir(), 'torc-copy-'));
    try {
      await cp(torc.folder, copy, { recursive: true });
      const logs = (await readdir(copy)).filter((name) => /^log-\d+$/.test(name)).sort();
      const log = join(copy, logs.at(-1) as string);
      await truncate(log, (await stat(log)).size - 40);
      const said = await expectNodeStartFailure(copy);
      assert.match(said, /log-\d+ is damaged at byte \d+: the segment had \d+ bytes at the last clean.*--salvage/);
    } finally {
      await rm(copy, { recursive: true });
    }
    await torc.restart();
    using again = await RawRespClient.connect(torc.port);
    assert.equal(await again.command('DEL', 'first', 'last'), 2);
  });

  test('SIGTERM under load loses no acknowledged write', async () => {
    using client = await RawRespClient.connect(torc.port);
    let acknowledged = -1;
    for (let n = 0; n < 2000; n++) {
      client.request(`SET load ${n}\r\n`, (reply) => {
        if (reply === 'OK') acknowledged = n;
      });
    }
    assert.equal(await torc.stop(), 0, torc.output);
    await client.closed;
    await torc.restart();
    using again = await RawRespClient.connect(torc.port);
    const found = await again.command('GET', 'load');
    const last = found === null ? -1 : Number(replyToText(found));
    assert.ok(last >= acknowledged, `found ${last}, acknowledged ${acknowledged}`);
  });
});
