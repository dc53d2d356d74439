/** `Store.eval` on an embedded node and on an in-process cluster. */
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { cluster, open, type Store, TorcError } from 'torc';

async function check(store: Store): Promise<void> {
  const source = "return {redis.call('INCRBY', KEYS[1], ARGV[1]), ARGV[2], false, {redis.call('PING')}}";
  assert.deepEqual(await store.eval(source, { keys: ['n'], args: [5, 'é'] }), [5, Buffer.from('é'), null, ['PONG']]);
  const failing = store.eval("redis.call('INCR', KEYS[1]) return redis.error_reply('MY reason')", { keys: ['n'] });
  await assert.rejects(failing, { code: 'script', message: 'MY reason' });
  assert.equal(String(await store.get('n')), '6');
  const manual = await readFile(new URL('../../../docs/using/library.md', import.meta.url), 'utf8');
  assert.match(/Unless its `code` is (.*), nothing was written/.exec(manual)?.[1] ?? '', /`script`/);
  const [nested] = (await store.eval("return {redis.error_reply('MY reason')}")) as unknown[];
  assert.ok(nested instanceof TorcError);
  await assert.rejects(store.eval('return +'), { code: 'script', message: /Error compiling/ });
  const long = "for i = 1, 3e6 do end return redis.call('INCR', KEYS[1])";
  assert.equal(await store.eval(long, { keys: ['n'], timeoutMs: 30_000 }), 7);
}

test('an embedded node runs scripts', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'torc-test-'));
  const torc = await open(folder);
  t.after(() => torc.close().then(() => rm(folder, { recursive: true })));
  await check(torc);
});

test('an in-process cluster runs scripts', async (t) => {
  const ring = await cluster({ nodes: 2 });
  t.after(() => ring.close());
  await check(ring.node(2).store);
});

test('in both layouts of an in-process cluster, a script may use keys of several slots', async (t) => {
  await assert.rejects(cluster({ nodes: 2, unsharded: [16] }), { code: 'invalid' });
  const ring = await cluster({ nodes: 2, unsharded: [1] });
  t.after(() => ring.close());
  const source = "return redis.call('INCR', KEYS[1]) + redis.call('INCR', KEYS[2])";
  assert.equal(await ring.store.eval(source, { keys: ['a', 'b'] }), 2);
  assert.equal(
    await ring
      .node(2)
      .bucket('db1')
      .eval(source, { keys: ['a', 'b'] }),
    2,
  );
});
