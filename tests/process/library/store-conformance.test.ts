/** A store behaves the same on a standalone node and on a cluster. */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { MAX_STAMP } from '@torc/base/record/dot';
import { Cluster, cluster, Context, open, type Store, type Torc } from 'torc';

async function keysOf(store: Store, prefix: string): Promise<string[]> {
  const keys: string[] = [];
  for await (const key of store.scan({ prefix })) keys.push(String(key));
  return keys;
}

for (const isStandalone of [true, false]) {
  describe(isStandalone ? 'a store on a standalone node' : 'a store on a cluster', () => {
    const buckets = [{ name: 'sets', db: 2, conflict: 'siblings' }] as const;
    let folder: string;
    let torc: Torc | Cluster;
    const bucket = (name: string): Store => (torc instanceof Cluster ? torc.node(1) : torc).bucket(name);
    before(async () => {
      folder = await mkdtemp(join(tmpdir(), 'torc-same-'));
      const options = { buckets, timeoutMs: 60_000 };
      torc = await (isStandalone ? open(folder, options) : cluster({ ...options, nodes: 1 }));
    });
    after(async () => {
      await torc.close();
      await rm(folder, { recursive: true });
    });

    it('when the newer of two concurrent values expires, only a siblings bucket returns the older one', async () => {
      for (const [name, isKept] of [
        ['sets', true],
        ['default', false],
      ] as const) {
        const store = bucket(name);
        await store.put('s', 'stays', { context: Context.EMPTY });
        await store.put('s', 'expired', { context: Context.EMPTY, expiresAtMs: 1 });
        assert.deepEqual((await store.read('s')).values.map(String), isKept ? ['stays'] : []);
        assert.deepEqual(await keysOf(store, 's'), isKept ? ['s'] : []);
        assert.equal(await store.delete('s'), isKept);
        assert.equal(await store.get('s'), undefined);
      }
    });

    it('rejects a causal context with a near-maximum timestamp, and still accepts later writes', async () => {
      const store = bucket('db1');
      const context = Context.of([{ actor: 1, since: 1, upto: MAX_STAMP - 2 }]);
      await assert.rejects(store.put('k', 'v', { context }), { code: 'invalid' });
      assert.equal((await store.put('k', 'v')).met, 'linearizable');
    });

    it('refuses a key that is too long', async () => {
      const key = Buffer.alloc(64 * 1024 + 1);
      await assert.rejects(bucket('db1').put(key, 'v'), { code: 'invalid' });
      assert.equal(await bucket('db1').get(key), undefined);
    });

    it('treats a scan prefix as literal bytes, not as a glob pattern', async () => {
      const store = bucket('db3');
      const keys = ['*a', '?b', '[c]', '\\d', '\u00fc'];
      for (const key of keys) await store.put(key, 'v');
      for (const key of keys) assert.deepEqual(await keysOf(store, key.charAt(0)), [key]);
    });

    it('returned values share no memory with the store', async () => {
      const store = bucket('db4');
      await store.put('k', 'old');
      (await store.get('k'))?.fill(0);
      const value = await store.get('k');
      await store.put('k', 'new');
      assert.equal(String(value), 'old');
    });
  });
}
