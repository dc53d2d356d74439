/**
 * What commands do to the process and its folder: SHUTDOWN ends it, SAVE leaves one copy that opens, DEBUG is off
 * unless asked for.
 */
import assert from 'node:assert/strict';
import { cp, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { TorcServer } from '@torc/server/server';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { TorcProcess } from '@torc/testkit/processes/torc-process';

test('SHUTDOWN exits cleanly, and keeps every acknowledged write', async () => {
  await using torc = await TorcProcess.start();
  using client = await RawRespClient.connect(torc.port);
  assert.equal(await client.command('MSET', 'a', '1', 'b', '2'), 'OK');
  client.socket.write('SHUTDOWN\r\n');
  assert.equal(await torc.ended(), 0);
  await torc.restart();
  using again = await RawRespClient.connect(torc.port);
  assert.equal(replyToText(await again.command('MGET', 'a', 'b')), '[1, 2]');
});

test('SAVE and BGSAVE keep only the newest checkpoint, which has the writes acknowledged before it', {
  skip: skipUnlessTorc,
}, async () => {
  await using torc = await TorcProcess.start();
  using client = await RawRespClient.connect(torc.port);
  const lastSave = async (): Promise<number> => Number(await client.command('LASTSAVE'));
  const started = await lastSave();
  for (const round of ['1', '2', '3']) {
    assert.equal(await client.command('SET', 'round', round), 'OK');
    assert.equal(await client.command('SAVE'), 'OK');
  }
  assert.ok((await lastSave()) >= started);
  assert.equal(await client.command('SET', 'round', 'later'), 'OK');
  const checkpoints = join(torc.folder, 'checkpoints');
  const names = await readdir(checkpoints);
  assert.equal(names.length, 1, names.join(' '));
  const folder = await mkdtemp(join(tmpdir(), 'torc-copy-'));
  try {
    await cp(join(checkpoints, names[0] as string), folder, { recursive: true });
    const options = { dataDirectory: folder, host: '127.0.0.1', port: 0, maxConnections: 10, version: '0' };
    const copy = await TorcServer.start(options);
    using reader = await RawRespClient.connect(copy.port);
    assert.equal(replyToText(await reader.command('GET', 'round')), '3');
    await copy.close();
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
  assert.equal(await client.command('BGSAVE'), 'Background saving started');
  // SAVE does not wait for the BGSAVE. It fails while that is running, and succeeds afterwards.
  for (let tries = 0; replyToText(await client.command('SAVE')) !== 'OK'; tries += 1) assert.ok(tries < 10_000);
  assert.equal((await readdir(checkpoints)).length, 1);
  assert.match(replyToText(await client.command('INFO', 'persistence')), /rdb_last_bgsave_status:ok/);
});

test('DEBUG is rejected by default, and works with --enable-debug-command', { skip: skipUnlessTorc }, async () => {
  await using plain = await TorcProcess.start();
  using refused = await RawRespClient.connect(plain.port);
  assert.match(replyToText(await refused.command('DEBUG', 'SLEEP', '0')), /^ERR DEBUG command not allowed/);
  await using torc = await TorcProcess.start('--enable-debug-command');
  using client = await RawRespClient.connect(torc.port);
  using other = await RawRespClient.connect(torc.port);
  assert.equal(replyToText(await client.command('DEBUG', 'ERROR', 'MINE what I asked for')), 'MINE what I asked for');
  assert.match(replyToText(await client.command('DEBUG', 'NOPE')), /^ERR unknown subcommand/);
  // Read the clock before sending, because this process may be descheduled at any time.
  const before = performance.now();
  const slept = client.command('DEBUG', 'SLEEP', '0.3');
  assert.equal(await other.command('PING'), 'PONG');
  assert.equal(await slept, 'OK');
  assert.ok(performance.now() - before >= 299);
});

test('FLUSHDB survives a crash, as do concurrent writes to another database', async () => {
  await using torc = await TorcProcess.start();
  using client = await RawRespClient.connect(torc.port);
  using other = await RawRespClient.connect(torc.port);
  const pairs = Array.from({ length: 5000 }, (_, n) => [`key:${n}`, 'v']).flat();
  assert.equal(await client.command('MSET', ...pairs), 'OK');
  assert.equal(await other.command('SELECT', '1'), 'OK');
  const flushed = client.command('FLUSHDB');
  for (let n = 0; n < 100; n += 1) assert.equal(await other.command('SET', `kept:${n}`, 'v'), 'OK');
  assert.equal(await flushed, 'OK');
  await torc.kill();
  await torc.restart();
  using again = await RawRespClient.connect(torc.port);
  assert.equal(await again.command('DBSIZE'), 0);
  assert.equal(replyToText(await again.command('KEYS', '*')), '[]');
  await again.command('SELECT', '1');
  assert.equal(await again.command('DBSIZE'), 100);
});
