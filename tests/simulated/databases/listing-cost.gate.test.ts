/** Listing keys reads no large values, and spends little on deleted keys. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { Cursors } from '@torc/node/store/scan-cursor';
import { MAX_DEAD_RECORDS_PER_PAGE } from '@torc/node/store/key-walk';
import { StoredKeyReader } from '@torc/node/store/stored-key-reader';
import { type PlainReply, SimRing } from '@torc/testkit/sim-ring';

const ONE_NODE = { nodes: 1, partitionBits: 0, buckets: DEFAULT_BUCKETS.slice(0, 1), engine: { codec: 0 } } as const;

function names(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, n) => `${prefix}${n}`);
}

function sorted(keys: PlainReply | undefined): string[] {
  return (keys as string[]).toSorted();
}

test('KEYS and SCAN read only the last large value of a table, and omit deleted and expired ones', async () => {
  const ring = await SimRing.start(ONE_NODE);
  const [send, { node }] = [ring.pipeline('n1'), ring.node('n1')];
  const value = 'x'.repeat(40_000);
  const [large, small] = [[...names('large', 20), ...names('{tag}', 20)], names('small', 40)];
  await send(...[...large, 'deleted'].map((key) => `SET ${key} ${value}`), ...small.map((key) => `SET ${key} 1`));
  await ring.world.settle(node.engine.flush());
  await send('DEL deleted');

  const before = node.engine.parts.blocks.diskBytes;
  const [keys, page, inScript] = await send(
    'KEYS *',
    'SCAN 0 COUNT 1000 TYPE string',
    `EVAL "return redis.call('KEYS', '*')" 0`,
  );
  for (const listed of [keys, (page as PlainReply[])[1], inScript])
    assert.deepEqual(sorted(listed), sorted([...large, ...small]));
  await ring.world.settle(Promise.resolve(node.keys(0, { from: 0, to: 0xffffffff, maxKeys: Infinity }, () => false)));
  const readBytes = node.engine.parts.blocks.diskBytes - before;
  assert.ok(readBytes < 2 * value.length, `${readBytes} bytes were read`);
  assert.ok((await send(...large.map((key) => `GET ${key}`))).every((reply) => reply === value));

  await send(...large.map((key) => `PEXPIRE ${key} 1000`));
  await ring.world.settle(node.engine.flush());
  await ring.world.pass(1000);
  assert.deepEqual(sorted((await send('KEYS *'))[0]), sorted(small));
});

test('deleted keys are neither copied nor hashed, and still end a page', async (t) => {
  const ring = await SimRing.start(ONE_NODE);
  const send = ring.pipeline('n1');
  const live = names('live', 10);
  for (let count = 0; count <= MAX_DEAD_RECORDS_PER_PAGE; count += 1000) {
    const keys = names(`${count}:`, 1000);
    await send(`MSET ${keys.join(' 1 ')} 1`, `DEL ${keys.join(' ')}`);
  }
  await send(`MSET ${live.join(' 1 ')} 1`);

  const reads = t.mock.method(StoredKeyReader.prototype, 'next').mock;
  const scan = async (cursor: string) =>
    ((await send('MULTI', `SCAN ${cursor} COUNT 100`, 'EXEC'))[2] as [[string, string[]]])[0];
  const [cursor, first] = await scan('0');
  const [end, second] = await scan(cursor);
  assert.deepEqual([cursor === '0', end, sorted([...first, ...second])], [false, '0', live]);
  const copied = reads.calls.flatMap(({ result }) => result).length;
  assert.ok(copied < 500, `${copied} keys were copied`);

  const hashes = t.mock.method(Cursors.prototype, 'of').mock;
  const [[, listed]] = (await send('TORC.SCAN 0 COUNT 100')) as [[string, string[]]];
  assert.deepEqual(sorted(listed), live);
  assert.equal(hashes.callCount(), live.length);
});
