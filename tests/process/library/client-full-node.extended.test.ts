/** Tests that the client uses other nodes when one node accepts no more connections. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectOnPlatform } from '@torc/client/connect';
import { NODE_JS_PLATFORM } from '@torc/client/socket';
import { okOrErrorCode } from '@torc/testkit/clients/ok-or-error-code';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

test('calls go to other nodes when one is at its connection limit', { timeout: 300_000 }, async () => {
  await using ring = await TorcRing.start({ layout: 'sharded', flags: ['--max-connections', '3'] });
  const held: RawRespClient[] = [];
  for (let n = 0; n < 3; n += 1) {
    const one = await RawRespClient.connect(ring.node(1).port);
    await one.command('PING');
    held.push(one);
  }
  const store = await connectOnPlatform(NODE_JS_PLATFORM, { nodes: [`127.0.0.1:${ring.node(2).port}`] });
  const outcomes = new Set<string>();
  try {
    for (let n = 0; n < 60; n += 1) {
      outcomes.add(await okOrErrorCode(store.put(`k${n}`, 'v')));
      outcomes.add(await okOrErrorCode(store.get(`k${n}`)));
    }
    assert.deepEqual([...outcomes], ['ok']);
  } finally {
    for (const one of held) one[Symbol.dispose]();
    await store.close();
  }
});
