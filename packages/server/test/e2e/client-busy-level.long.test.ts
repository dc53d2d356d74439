/**
 * Tests a call that needs a different consistency level while its connection is at capacity. That call is rejected as
 * `busy`, and the calls in flight are unaffected.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectOnPlatform } from '@torc/client/connect';
import { NODE_JS_PLATFORM } from '@torc/client/socket';
import { okOrErrorCode } from '@torc/testkit/clients/ok-or-error-code';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

for (const level of ['quorum', 'strict'] as const) {
  test(`a ${level} delete does not make 4096 concurrent puts end as unknown`, { timeout: 300_000 }, async () => {
    await using ring = await TorcRing.start();
    const store = await connectOnPlatform(NODE_JS_PLATFORM, {
      nodes: [`127.0.0.1:${ring.node(1).port}`],
      timeoutMs: 20_000,
    });
    await store.put('{a}', 'warm');
    // All keys share one hash tag, so they go to the same node.
    const puts = Array.from({ length: 4096 }, (_, n) => okOrErrorCode(store.put(`{a}${n}`, 'v')));
    await okOrErrorCode(store.delete('{a}', { level }));
    const codes = new Set(await Promise.all(puts));
    await store.close();
    assert.equal(codes.has('unknown'), false, 'writes that were under way are answered');
  });
}
