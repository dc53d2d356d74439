/** Tests the option `zone` against scripted nodes. `a:1` leads all slots, and each host is in the zone of its name. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Store } from '../../src/api/store.ts';
import { connectOnPlatform } from '../../src/connect.ts';
import { FakePlatform, slotsReply } from '../support/fake-platform.ts';

const REPLIES: Readonly<Record<string, string>> = {
  CLUSTER: slotsReply([[0, 16_383, ['a:1', 'b:1', 'c:1']]], (host) => host),
  'TORC.GET': '*2\r\n+eventual\r\n$2\r\n01\r\n',
  DEL: ':0\r\n',
};

interface ZonedClient {
  readonly platform: FakePlatform;
  readonly store: Store;
  /** Runs a call, and returns the hosts that received it. */
  readonly hostsOf: (call: Promise<unknown>) => Promise<string>;
}

async function connectIn(zone: string): Promise<ZonedClient> {
  const platform = new FakePlatform(([name = '']) => REPLIES[name] ?? '+OK\r\n');
  const store = await platform.drive(connectOnPlatform(platform, { nodes: ['a:1'], zone, readLevel: 'one' }));
  const hostsOf = async (call: Promise<unknown>): Promise<string> => {
    await platform.drive(call);
    const lines = platform.seen.splice(0).filter((line) => /GET|DEL/.test(line));
    return lines.map((line) => line.charAt(0)).join('');
  };
  return { platform, store, hostsOf };
}

test('only reads at one and local_one go to the replica in the zone', async () => {
  const { store, hostsOf } = await connectIn('c');
  assert.equal(await hostsOf(store.get('k')), 'c');
  assert.equal(await hostsOf(store.get('k', { level: 'local_one' })), 'c');
  assert.equal(await hostsOf(store.get('k', { level: 'quorum' })), 'a');
  assert.equal(await hostsOf(store.delete('k', { level: 'one' })), 'a');
  assert.equal(await hostsOf(store.get('k')), 'a', 'a read just after a write goes to the leader');
});

test('reads work in a zone without a replica, or whose replica is down', async () => {
  for (const zone of ['elsewhere', 'c']) {
    const { platform, store, hostsOf } = await connectIn(zone);
    platform.down.add('c:1');
    assert.equal(await hostsOf(store.get('k')), 'a');
  }
});

test('a replica that hangs delays only the reads in flight, and its dead connection is replaced', async () => {
  const { platform, store, hostsOf } = await connectIn('c');
  await hostsOf(store.get('k'));
  platform.delaysMs.set('c:1', Infinity);
  const burst = Promise.all(Array.from({ length: 110 }, () => store.get('k')));
  assert.equal(await hostsOf(burst), 'c'.repeat(110) + 'a'.repeat(110));
  assert.equal(await hostsOf(store.get('k')), 'a');
  assert.equal(platform.nowMs, 20);

  const { dials } = platform;
  platform.delaysMs.clear();
  await platform.drive(new Promise<void>((resolve) => platform.clock.setTimer(6000, resolve)));
  assert.equal(await hostsOf(store.get('k')), 'c');
  assert.equal(platform.dials, dials + 1);
});

test('a read times out if all replicas hang', async () => {
  const { platform, store } = await connectIn('c');
  for (const address of ['a:1', 'b:1', 'c:1']) platform.delaysMs.set(address, Infinity);
  await assert.rejects(platform.drive(store.get('k')), { code: 'timed-out' });
});
