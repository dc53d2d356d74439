/** Commands on keys whose values are large collections, on a standalone node and on a ring. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { InProcessRing } from '../../support/in-process-ring.ts';
import { StandaloneNode } from '../../support/standalone-node.ts';

const COUNT = 10_000;
const ELEMENTS = Array.from({ length: COUNT }, (_, n) => `${n}`.padEnd(200, '.'));

async function fill(client: RawRespClient, key: string): Promise<void> {
  assert.equal(await client.command('RPUSH', key, ...ELEMENTS), COUNT);
}

async function assertWhole(client: RawRespClient, key: string): Promise<void> {
  assert.ok((await sendCommandLine(client, `LRANGE ${key} 0 -1`)) === ELEMENTS.join(' '), `${key} differs`);
}

describe('large collections', () => {
  test('COPY, RENAME, MOVE and SWAPDB keep the elements and the expiry', async () => {
    await using node = await StandaloneNode.start();
    using client = await RawRespClient.connect(node.port);
    await fill(client, '{a}1');
    await sendCommandLine(client, 'EXPIREAT {a}1 4102444800');
    const lookupsBefore = node.server.node.pageLookups;
    assert.equal(await sendCommandLine(client, 'RENAME {a}1 {a}2'), 'OK');
    assert.ok(node.server.node.pageLookups - lookupsBefore < 10, 'a rename within a slot copies no page');
    await node.evict();
    for (const [command, reply] of [
      ['RENAME {a}2 b', 'OK'],
      ['COPY b c', '1'],
      ['LPOP b', ELEMENTS[0]],
      ['MOVE c 1', '1'],
      ['SWAPDB 0 1', 'OK'],
      ['SCAN 0 COUNT 100 TYPE list', '0 c'],
      ['SCAN 0 COUNT 100 TYPE string', '0 '],
      ['EXPIRETIME c', '4102444800'],
    ] as const) {
      assert.equal(await sendCommandLine(client, command), reply, command);
    }
    await assertWhole(client, 'c');
    const bytes = Number(await sendCommandLine(client, 'MEMORY USAGE c'));
    assert.ok(bytes > COUNT * 200 && bytes < COUNT * 250, `${bytes} bytes`);
  });

  test('while a large list is copied, other keys are served, and writes to the list wait', async () => {
    await using node = await StandaloneNode.start();
    using client = await RawRespClient.connect(node.port);
    using other = await RawRespClient.connect(node.port);
    using scripter = await RawRespClient.connect(node.port);
    await fill(client, 'list');
    const { keyLocks } = node.server.node;
    const copied = sendCommandLine(client, 'COPY list copy');
    while (keyLocks.all.length === 0) await new Promise(setImmediate);
    const popped = sendCommandLine(scripter, "EVAL return(redis.call('LPOP','list')) 0");
    assert.equal(await sendCommandLine(other, 'SET other 1'), 'OK');
    assert.equal(await sendCommandLine(other, 'RPUSH list last').then(() => keyLocks.all.length), 0);
    assert.deepEqual([await copied, await popped], ['1', ELEMENTS[0]]);
    await assertWhole(client, 'copy');
  });

  test('overlapping long reads do not starve a write', async () => {
    await using node = await StandaloneNode.start();
    using first = await RawRespClient.connect(node.port);
    using writer = await RawRespClient.connect(node.port);
    using second = await RawRespClient.connect(node.port);
    const { keyLocks } = node.server.node;
    await sendCommandLine(first, 'SADD set old');
    const before = sendCommandLine(first, 'SRANDMEMBER set -100000');
    while (keyLocks.all.length === 0) await new Promise(setImmediate);
    const added = sendCommandLine(writer, 'SADD set new');
    while (keyLocks.all[0]?.isAwaited === false) await new Promise(setImmediate);
    const after = await sendCommandLine(second, 'SRANDMEMBER set -70000');
    assert.deepEqual([(await before).includes('new'), await added, after.includes('new')], [false, '1', true]);
  });

  test('a long transaction with an oversized element leaves no part of its changes', async () => {
    await using node = await StandaloneNode.start();
    using client = await RawRespClient.connect(node.port);
    await sendCommandLine(client, 'MULTI');
    await client.command('RPUSH', 'list', ...ELEMENTS.slice(0, 100));
    await client.command('RPUSH', 'list', ...ELEMENTS.slice(0, 100), 'x'.repeat(16 * 1024 * 1024 + 1));
    await client.command('RPUSH', 'list', ...ELEMENTS.slice(100));
    assert.match(await sendCommandLine(client, 'EXEC'), /^-EXECABORT .* value too long/);
    assert.equal(await sendCommandLine(client, 'EXISTS list'), '0');
  });

  test('on a ring, COPY of a large list is complete, and SCAN TYPE finds the copies', async () => {
    await using ring = await InProcessRing.start({ layout: 'sharded' });
    using client = await RawRespClient.connect(ring.port);
    for (const tag of ['{a}', '{b}', '{c}']) {
      await fill(client, `${tag}list`);
      assert.equal(await sendCommandLine(client, `COPY ${tag}list ${tag}copy`), '1');
      await assertWhole(client, `${tag}copy`);
      await sendCommandLine(client, `SET ${tag}list string`);
    }
    const lists = (await sendCommandLine(client, 'SCAN 0 COUNT 1000 TYPE list')).split(' ').sort();
    assert.deepEqual(lists, ['0', '{a}copy', '{b}copy', '{c}copy']);
  });
});
