/** The connection of a subscription moves to another node when its node is down or silent. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectOnPlatform } from '../../src/connect.ts';
import { FakePlatform, slotsReply } from '../support/fake-platform.ts';

const CONFIRMED = '*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n';

function ringOfTwo(): FakePlatform {
  return new FakePlatform(([name], address) => {
    if (name === 'CLUSTER') return slotsReply([[0, 16_383, ['a:1', 'b:1']]]);
    return name === 'SUBSCRIBE' ? `${CONFIRMED}*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$3\r\n${address}\r\n` : 'SILENCE';
  });
}

test('a subscription reconnects to the next node when its node stops answering PING', async () => {
  const platform = ringOfTwo();
  const store = await platform.drive(connectOnPlatform(platform, { nodes: ['a:1'] }));
  let reconnects = 0;
  const subscription = await platform.drive(store.subscribe('c', { onReconnect: () => (reconnects += 1) }));
  const messages = subscription[Symbol.asyncIterator]();
  assert.equal(String((await platform.drive(messages.next())).value?.payload), 'a:1');
  assert.equal(String((await platform.drive(messages.next())).value?.payload), 'b:1');
  assert.ok(platform.seen.includes('a:1 PING') && platform.nowMs < 6100);
  assert.equal(reconnects, 1);
  await store.close();
  assert.equal((await messages.next()).done, true);
});

test('subscribe skips a node that is down, and fails with `unavailable` if all nodes are down', async () => {
  const platform = ringOfTwo();
  const store = await platform.drive(connectOnPlatform(platform, { nodes: ['a:1'] }));
  platform.down.add('a:1');
  (await platform.drive(store.subscribe('c'))).close();
  platform.down.add('b:1');
  await assert.rejects(platform.drive(store.subscribe('c')), { code: 'unavailable' });
  await store.close();
});
