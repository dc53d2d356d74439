/**
 * Data that was valid when it was stored stays usable after a restart with lower limits, and on members that have them.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { Redis } from 'ioredis';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { waitUntilReplicasCaughtUp, TorcRing } from '@torc/testkit/processes/torc-ring';

const HIGH = ['--max-value-bytes', '16mb'];
const LOWEST = '--max-value-bytes 1kb --memory 1mb --memtable 64kb --log-bytes 1mb'.split(' ');
const LOW = '--max-value-bytes 1kb --memory 8mb --log-bytes 1mb'.split(' ');
const TOO_LONG = /value too long \(at most 1024 bytes/;

/** Connects a client whose connection ends when the node stops. */
function connect({ port }: TorcProcess): Redis {
  return new Redis(port, { retryStrategy: () => null });
}

test('a value above a lowered size limit can be read, changed and moved, but cannot grow', {
  skip: skipUnlessTorc,
}, async () => {
  await using torc = await TorcProcess.start(...HIGH);
  const value = randomBytes(15 * 1024 * 1024);
  await connect(torc).set('huge', value);
  await connect(torc).set('key', value.subarray(0, 5000));
  await torc.kill();
  await torc.restartWith(...LOWEST);
  const client = connect(torc);
  assert.equal(await client.set('small', 'v'), 'OK', 'the replayed log exceeds the memtable, and writes are taken');
  assert.ok(value.equals((await client.getBuffer('huge')) as Buffer));
  for (const [reply, ...words] of [
    [1, 'EXPIRE', 'key', '1000'],
    [1, 'PERSIST', 'key'],
    [5000, 'SETRANGE', 'key', '4990', 'changed'],
    [0, 'SETBIT', 'key', String(4990 * 8), '1'],
    [[0xe3], 'BITFIELD', 'key', 'SET', 'u8', '#4990', '99'],
    [1, 'COPY', 'key', 'copy'],
    [5000, 'BITOP', 'OR', 'copy', 'key', 'small'],
    ['OK', 'RENAME', 'copy', 'renamed'],
    [1, 'MOVE', 'renamed', '1'],
  ] as [unknown, string, ...string[]][]) {
    const [command, ...args] = words;
    assert.deepEqual(await client.call(command, ...args), reply, command);
  }
  assert.equal((await client.getexBuffer('key', 'EX', 1000))?.subarray(4990, 4997).toString(), 'changed');
  await assert.rejects(client.append('key', 'x'), TOO_LONG);
  await assert.rejects(client.setrange('key', 5000, 'x'), TOO_LONG);
  await assert.rejects(client.set('key', 'x'.repeat(2000)), TOO_LONG);
  await assert.rejects(client.setrange('small', 2000, 'x'), TOO_LONG);
  assert.equal(await client.del('huge'), 1);
});

test('a member with lower size limits replicates and serves large values, also as leader', {
  skip: skipUnlessTorc,
}, async () => {
  await using ring = await TorcRing.start({ layout: 'sharded', flags: HIGH });
  const [first, second, third] = ring.nodes as [TorcProcess, TorcProcess, TorcProcess];
  await third.stop();
  await ring.waitForFailover();
  const values = Array.from({ length: 24 }, (_, n) => randomBytes(n === 23 ? 4_000_000 : 100_000));
  const client = connect(first);
  for (const [n, value] of values.entries()) await client.set(`key-${n}`, value);
  const identity = ['--bootstrap', '--node', 'n3', '--peers', ring.peers, '--port', String(third.port)];
  await third.restartWith(...identity, ...LOW);
  await waitUntilReplicasCaughtUp([first, second, third]);
  await ring.waitUntilBalanced();
  // The third member leads about a third of the keys.
  const low = connect(third);
  for (const n of values.keys()) assert.equal(await low.expire(`key-${n}`, 1000), 1);
  await low.call('TORC.LEVEL', 'READ', 'one');
  for (const [n, value] of values.entries()) assert.ok(value.equals((await low.getBuffer(`key-${n}`)) as Buffer));
});
