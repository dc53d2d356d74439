/** Tests an embedded node: acknowledged writes survive a restart, and calls have the right results and error codes. */
import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import os, { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { until } from '@torc/testkit/until';
import { Context, latest, open, TorcError, unionOfSets, type Torc } from 'torc';

function has(code: TorcError['code']): (error: unknown) => boolean {
  return (error) => error instanceof TorcError && error.code === code;
}

describe('open', () => {
  let folder = '';
  let torc: Torc;
  const buckets = [{ name: 'sets', db: 2, conflict: 'siblings' }] as const;

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'torc-open-'));
    torc = await open(folder, { buckets });
  });
  after(async () => {
    await torc.close();
    await rm(folder, { recursive: true });
  });

  it('acknowledged binary and text values survive a close and reopen', async () => {
    const every = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
    await torc.put(every, every);
    await torc.put('gr\u00fcn', 'x');
    await torc.put('', '');
    await torc.close();
    torc = await open(folder, { buckets });
    assert.deepEqual(await torc.get(every), every);
    assert.equal(String(await torc.get(Buffer.from('gr\u00fcn', 'utf8'))), 'x');
    assert.deepEqual(await torc.get(''), Buffer.alloc(0));
    assert.equal(await torc.get('none'), undefined);
    await assert.rejects(torc.put('\ud800', 'x'), has('invalid'));
  });

  it("fits the default memory budget to the machine's memory", async (context) => {
    context.mock.method(os, 'totalmem', () => 512 * 2 ** 20);
    const small = await open(join(folder, 'small'));
    context.after(() => small.close());
    using client = await RawRespClient.connect((await small.listen()).port);
    const info = (await client.command('INFO', 'all')) as Buffer;
    assert.equal(Number(/torc_memory_budget_bytes:(\d+)/.exec(info.toString())?.[1]), 208 * 2 ** 20);
  });

  it('delete removes a key, and returns whether it existed', async () => {
    await torc.put('d', '1');
    assert.equal(await torc.delete('d'), true);
    assert.equal(await torc.delete('d'), false);
    assert.equal(await torc.get('d'), undefined);
  });

  it('a siblings bucket returns concurrent values, and a write with their context replaces them', async () => {
    const sets = torc.bucket('sets');
    await sets.put('s', '["a"]', { context: Context.EMPTY });
    await sets.put('s', '["b"]', { context: Context.EMPTY });
    const { values, context } = await sets.read('s');
    assert.deepEqual(values.map(String).sort(), ['["a"]', '["b"]']);
    await assert.rejects(sets.get('s'), has('conflict'));
    assert.equal(String(await sets.get('s', { resolver: latest })), '["b"]');
    assert.equal(String(await sets.get('s', { resolver: unionOfSets })), '["a","b"]');
    await sets.put('s', '["c"]', { context: Context.parse(context.toString()) });
    assert.equal(String(await sets.get('s')), '["c"]');
    await sets.update('s', (all) => `[${all.map(String).join(',')}]`);
    assert.equal(String(await sets.get('s')), '[["c"]]');
    assert.equal(await torc.get('s'), undefined, 'another bucket');
    assert.equal(await sets.delete('s'), true);
  });

  it('an expired value is not returned, and invalid expiry options are rejected', async () => {
    await torc.put('gone', 'x', { expiresAtMs: 1000 });
    await torc.put('stays', 'x', { expiresInMs: 3_600_000 });
    assert.equal(await torc.get('gone'), undefined);
    assert.equal(String(await torc.get('stays')), 'x');
    for (const options of [{ expiresInMs: 0 }, { expiresInMs: 1.5 }, { expiresInMs: 1, expiresAtMs: 1 }]) {
      await assert.rejects(torc.put('bad', 'x', options), has('invalid'));
    }
  });

  it('scan returns all keys, or only those with a given prefix', async () => {
    const scanned = torc.bucket('db5');
    const keys = Array.from({ length: 1500 }, (_, n) => `k${n}`);
    await scanned.batch(keys.map((key) => ({ do: 'put', key, value: 'v' }) as const));
    const all: string[] = [];
    for await (const key of scanned.scan()) all.push(String(key));
    assert.deepEqual(all.sort(), keys.toSorted());
    const some: string[] = [];
    for await (const key of scanned.scan({ prefix: 'k149' })) some.push(String(key));
    assert.equal(some.length, 11);
    for await (const _ of scanned.scan()) break;
  });

  it('a batch runs operations on one key in order, and reports each result separately', async () => {
    const results = await torc.batch([
      { do: 'put', key: 'b', value: '1' },
      { do: 'get', key: 'b' },
      { do: 'delete', key: 'b' },
      { do: 'put', key: 'large', value: Buffer.alloc(16 * 1024 * 1024 + 1) },
    ]);
    assert.deepEqual(
      results.map((result) => (result.do === 'failed' ? result.error.code : result.do)),
      ['put', 'get', 'delete', 'invalid'],
    );
    const tooMany = Array.from({ length: 4097 }, () => ({ do: 'get', key: 'b' }) as const);
    await assert.rejects(torc.batch(tooMany), has('invalid'));
  });

  it('a call fails if its signal is aborted, its timeout is 0, or it needs more replicas than exist', async () => {
    await assert.rejects(torc.get('k', { signal: AbortSignal.abort() }), has('aborted'));
    await assert.rejects(torc.put('k', 'v', { signal: AbortSignal.abort() }), has('aborted'));
    assert.equal(await torc.get('k'), undefined);
    await assert.rejects(torc.get('k', { timeoutMs: 0 }), has('invalid'));
    await assert.rejects(torc.get('k', { level: 'two' }), has('level-impossible'));
  });

  it('resolve reports whether the write with a given id was applied', async () => {
    await torc.put('named', 'v', { id: 'order-7' });
    assert.equal(await torc.resolve('named', 'order-7'), 'applied');
    assert.equal(await torc.resolve('named', 'order-8'), 'not-seen');
  });

  it('a directory that is already open, or an invalid bucket option, is rejected', async () => {
    await assert.rejects(open(folder), has('io'));
    await assert.rejects(open(folder, { bucket: 'none' }), has('invalid'));
    await assert.rejects(open(folder, { buckets: [{ name: 'a', db: 16, conflict: 'latest' }] }), has('invalid'));
  });

  it('maxmemoryBytes limits the data, and still holds after a reopen without it', async () => {
    const directory = join(folder, 'cache');
    await assert.rejects(open(directory, { maxmemoryBytes: -1 }), has('invalid'));
    await (await open(directory, { maxmemoryBytes: 20_000, maxmemoryPolicy: 'allkeys-lru' })).close();
    const cache = await open(directory);
    const keys = Array.from({ length: 100 }, (_, n) => `k${n}`);
    await Promise.all(keys.map((key) => cache.put(key, Buffer.alloc(1000))));
    await until('keys are evicted', 60_000, async () => {
      const left = (await Promise.all(keys.map((key) => cache.get(key)))).filter((value) => value !== undefined);
      return left.length >= 10 && left.length <= 20;
    });
    await cache.close();
  });

  it('a session can write, read and delete keys of its store', async () => {
    const session = torc.session();
    await session.put('own', '1');
    assert.equal(String(await session.get('own')), '1');
    assert.equal(await session.delete('own'), true);
  });

  it('calls on a closed store fail with `closed`, and closing twice is allowed', async () => {
    const [bucket, other] = [torc.bucket('db1'), torc.bucket('db3')];
    await other.close();
    await assert.rejects(other.get('k'), has('closed'));
    assert.equal(await bucket.get('k'), undefined, 'the node goes on when the store of a bucket is closed');
    await torc.close();
    await torc.close();
    await assert.rejects(torc.get('k'), has('closed'));
    await assert.rejects(bucket.get('k'), has('closed'));
    await assert.rejects(bucket.put('k', 'v'), has('closed'));
    torc = await open(folder, { buckets });
  });
});

it('a directory with one key takes less than 1 MiB while open, and less than 300 KiB when closed', async (context) => {
  const folder = await mkdtemp(join(tmpdir(), 'torc-small-'));
  context.after(() => rm(folder, { recursive: true }));
  const sizeBytes = (): number =>
    readdirSync(folder)
      .map((name) => statSync(join(folder, name)))
      .reduce((sum, { size, blocks }) => sum + Math.max(size, 512 * blocks), 0);
  {
    await using torc = await open(folder);
    await torc.put('k', 'v');
    assert.ok(sizeBytes() < 1024 * 1024, `${sizeBytes()} bytes`);
  }
  assert.ok(sizeBytes() < 300 * 1024, `${sizeBytes()} bytes`);
});
