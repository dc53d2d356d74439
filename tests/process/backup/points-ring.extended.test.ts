/** Follows a sharded ring with transfers across slots, while a member is killed and returns. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply, replyToText } from '@torc/testkit/clients/reply-reader';
import { arrayOf, sendCommands } from '@torc/testkit/clients/store-contents';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { FollowedLocation } from '../../support/followed-location.ts';
import { StandaloneNode } from '../../support/standalone-node.ts';

const ACCOUNTS = arrayOf(20, (index) => `account:${index}`);
const CLIENTS = 3;
/** The log soon has pages, so it is stored as patches. */
const TRANSFER = "redis.call('decr', KEYS[1]) redis.call('incr', KEYS[2]) return redis.call('rpush', KEYS[3], ARGV[1])";

test('every point has the right total, and all transfers that were acknowledged before it', {
  timeout: 600_000,
}, async () => {
  await using ring = await TorcRing.start({ layout: 'sharded', flags: FEW_PARTITIONS });
  await ring.waitUntilBalanced();
  await using location = new FollowedLocation(join(ring.place.folder, 'points'));
  const { port } = ring.node(2);
  await location.follow(ring.node(1).port, { intervalMs: 500 });
  const acknowledged = arrayOf(CLIENTS, (): { atMs: number; length: number }[] => []);
  let isStopped = false;
  const load = arrayOf(CLIENTS, async (number) => {
    using client = await RawRespClient.connect(port);
    for (let count = number; !isStopped; count += 1) {
      const keys = [`account:${count % 20}`, `account:${(7 * count + 3) % 20}`, `log:${number}`];
      const reply = await client.command('EVAL', TRANSFER, '3', ...keys, 'x'.repeat(200));
      if (!(reply instanceof ErrorReply)) acknowledged[number]?.push({ atMs: Date.now(), length: Number(reply) });
    }
  });
  try {
    await location.pointAfter(Date.now() + 3000);
    await ring.node(1).kill();
    await location.pointAfter(Date.now() + 6000);
    await ring.node(1).restart();
    await ring.waitUntilBalanced();
    await location.pointAfter(Date.now() + 2000);
  } finally {
    isStopped = true;
    await Promise.all(load);
  }
  await location[Symbol.asyncDispose]();
  assert.doesNotMatch(location.lines.join('\n'), /comparing all keys/);

  await using target = await StandaloneNode.start();
  const { restorable } = await location.history();
  assert.ok(restorable.length >= 10 && acknowledged.every(({ length }) => length > 50));
  for (const { timeMs } of restorable) {
    await location.restore(timeMs, target.port);
    const [balances, ...logs] = await sendCommands(
      target.port,
      ['MGET', ...ACCOUNTS],
      ...arrayOf(CLIENTS, (number) => ['LRANGE', `log:${number}`, '0', '-1']),
    );
    assert.equal(
      (balances as Buffer[]).reduce((sum, one) => sum + (Number(replyToText(one)) || 0), 0),
      0,
    );
    for (const [number, log] of logs.entries()) {
      const minLength = acknowledged[number]?.findLast(({ atMs }) => atMs < timeMs)?.length ?? 0;
      assert.ok((log as unknown[]).length >= minLength, `the point ${timeMs} lacks transfers of client ${number}`);
    }
  }
});
