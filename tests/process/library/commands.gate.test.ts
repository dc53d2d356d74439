/** `command` and `listen` on an embedded node, an in-process cluster and a network client. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { sendCommandLine, flatReplyText as textOfReply } from '@torc/testkit/clients/acl-client';
import { connect } from 'torc/client';
import { cluster, open, type Store } from 'torc';

const textOf = (value: unknown): string =>
  value instanceof Uint8Array ? Buffer.from(value).toString() : JSON.stringify(value);

async function useCommands(store: Store, key: string): Promise<void> {
  const text = async (...words: (string | number)[]): Promise<string> =>
    [await store.command(words)].flat().map(textOf).join();
  assert.equal(await store.command(['PING']), 'PONG');
  assert.equal(await store.command(['ZADD', key, 1.5, 'a', 2, 'b']), 2);
  assert.equal(await text('ZRANGE', key, 0, -1, 'WITHSCORES'), 'a,1.5,b,2');
  assert.equal(await store.command(['ZSCORE', key, 'c']), null);
  await assert.rejects(store.command(['LPOP', key]), { code: 'invalid', message: /wrong kind of value/ });
  await assert.rejects(store.get(key), { code: 'invalid' });
  await assert.rejects(store.command(['multi']), { code: 'invalid', message: /state of a connection/ });
  await assert.rejects(store.command(['NOSUCH']), { code: 'unsupported' });
  assert.equal(await store.delete(key), true);

  const popped = text('BLPOP', key, 0);
  assert.equal(await store.command(['RPUSH', key, 'job']), 1);
  assert.equal(await popped, `${key},job`);
  await assert.rejects(store.command(['BLPOP', `${key}-other`, 0], { timeoutMs: 20 }), { code: 'unknown' });
}

test('an embedded node runs commands, and shares its data with Redis clients', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'torc-test-'));
  const torc = await open(folder);
  try {
    await useCommands(torc, 'embedded');
    const { port } = await torc.listen();
    assert.equal((await torc.listen()).port, port);
    const remote = await connect({ nodes: [`127.0.0.1:${port}`] });
    try {
      await useCommands(remote, 'remote');
    } finally {
      await remote.close();
    }
    using client = await RawRespClient.connect(port);
    const popped = sendCommandLine(client, 'BRPOP shared 0');
    await torc.command(['LPUSH', 'shared', 'job']);
    assert.equal(await popped, 'shared job');
  } finally {
    await torc.close();
    rmSync(folder, { recursive: true });
  }
});

test('an in-process cluster runs Redis commands, and a restarted node listens on the same port', async () => {
  const ring = await cluster({ nodes: 3, unsharded: [1] });
  try {
    await useCommands(ring.store, 'embedded');
    const { port } = await ring.listen();
    const other = await ring.node(2).listen();
    using before = await RawRespClient.connect(port);
    await sendCommandLine(before, 'SELECT 1');
    const sha = textOfReply(await before.command('SCRIPT', 'LOAD', "return redis.call('SADD', 'set', ARGV[1])"));
    using second = await RawRespClient.connect(other.port);
    await sendCommandLine(second, 'SELECT 1');
    assert.equal(await sendCommandLine(second, `EVALSHA ${sha} 0 a`), '1');
    await ring.node(1).kill();
    await ring.node(1).start();
    await ring.settled();
    using after = await RawRespClient.connect(port);
    await sendCommandLine(after, 'SELECT 1');
    assert.equal(await sendCommandLine(after, 'SMEMBERS set'), 'a');
  } finally {
    await ring.close();
  }
});

test('a small write does not overtake the large writes that were called before it', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'torc-order-'));
  const store = await open(directory);
  t.after(async () => {
    await store.close();
    rmSync(directory, { recursive: true, force: true });
  });
  const large = new Uint8Array(5 * 1024 * 1024);
  await Promise.all([store.put('a', large), store.put('b', large), store.put('k', large), store.put('k', 'last')]);
  assert.equal((await store.get('k'))?.length, 'last'.length);
});
