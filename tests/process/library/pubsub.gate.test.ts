/** `publish` and `subscribe` behave the same on an embedded node, an in-process cluster and a network client. */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { cluster, open, type Store, type Subscription } from 'torc';
import { connect } from 'torc/client';

async function take(subscription: Subscription, count: number): Promise<string[]> {
  const found: string[] = [];
  for await (const { channel, pattern, payload } of subscription) {
    if (found.push([pattern ?? '-', channel, payload].join(' ')) === count) break;
  }
  return found;
}

async function assertDelivers(publisher: Store, subscriber: Store): Promise<void> {
  const channels = await subscriber.subscribe(['news', Buffer.from('sport')]);
  const patterns = await subscriber.subscribe('n*', { patterns: true });
  await Promise.all([
    publisher.publish('news', 'one'),
    publisher.publish('other', 'x'),
    publisher.publish('sport', ''),
  ]);
  assert.deepEqual(await take(channels, 2), ['- news one', '- sport ']);
  assert.deepEqual(await take(patterns, 1), ['n* news one']);
  await assert.rejects(take(channels, 1), { code: 'invalid' });
  await assert.rejects(subscriber.subscribe([]), { code: 'invalid' });
  await assert.rejects(subscriber.subscribe('*'.repeat(2000), { patterns: true }), { code: 'invalid' });
}

test('an embedded node delivers messages, and closes a subscription with too many unread bytes', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'torc-pubsub-'));
  t.after(() => rm(folder, { recursive: true }));
  const torc = await open(folder);
  await assertDelivers(torc, torc.bucket('db1'));
  assert.equal(await torc.publish('news', 'nobody listens'), 0);

  const slow = await torc.subscribe('large');
  const counts: number[] = [];
  for (let n = 0; n < 4; n += 1) counts.push(await torc.publish('large', Buffer.alloc(12 * 1024 * 1024)));
  assert.deepEqual(counts, [1, 1, 1, 0]);
  let read = 0;
  await assert.rejects(
    async () => {
      for await (const _ of slow) read += 1;
    },
    { code: 'busy' },
  );
  assert.equal(read, 2);

  const waiting = take(await torc.subscribe('news'), 1);
  await torc.close();
  assert.deepEqual(await waiting, []);
});

test('published messages reach a subscriber on another node, whose subscription fails if that node dies', async () => {
  const ring = await cluster({ nodes: 2 });
  await assertDelivers(ring.node(1).store, ring.node(2).store);
  const waiting = assert.rejects(take(await ring.node(2).store.subscribe('news'), 1), { code: 'closed' });
  await ring.node(2).kill();
  await waiting;
  await ring.close();
});

test('a network client resubscribes after a disconnect, and gets `denied` if channel access is revoked', async () => {
  await using node = await TorcProcess.start();
  using admin = await RawRespClient.connect(node.port);
  await admin.command('ACL', 'SETUSER', 'app', 'on', '>secret', '+@all', '&*');
  const store = await connect(`redis://app:secret@127.0.0.1:${node.port}/1`);
  await assertDelivers(store, store);

  const again = await store.subscribe('news', { onReconnect: () => void store.publish('news', 'back') });
  await admin.command('CLIENT', 'KILL', 'TYPE', 'pubsub');
  assert.deepEqual(await take(again, 1), ['- news back']);

  const denied = assert.rejects(take(await store.subscribe('news'), 1), { code: 'denied' });
  await admin.command('ACL', 'SETUSER', 'app', 'resetchannels');
  await denied;
  await assert.rejects(store.subscribe('news'), { code: 'denied' });
  await assert.rejects(store.publish('news', 'x'), { code: 'denied' });
  await store.close();
});
