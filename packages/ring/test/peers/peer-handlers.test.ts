/** Tests the dispatch of peer messages to their registered handlers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PeerHandlers } from '../../src/peers/peer-handlers.ts';

const ASK_TIME = { kind: 'ask-time', id: 1, stamp: 0, remainingMs: 10 } as const;

test('a request is refused until its kind has a handler, and a second handler cannot be registered', async () => {
  const handlers = new PeerHandlers();
  assert.equal((await handlers.serve(2, ASK_TIME, 10)).kind, 'refused');
  const register = (): void => handlers.onRequest('ask-time', (from) => ({ kind: 'time', wallMs: from }));
  register();
  assert.deepEqual(await handlers.serve(2, ASK_TIME, 10), { kind: 'time', wallMs: 2 });
  assert.throws(register, /one handler/);
});

test('a connection is closed only if its message handler returns false', () => {
  const handlers = new PeerHandlers();
  const body = new Uint8Array(0);
  handlers.onMessage('lead', () => false);
  handlers.onMessage('run', () => {});
  const kept = (['lead', 'run', 'gossip'] as const).map((kind) => handlers.deliver(2, { kind, stamp: 0, body }));
  assert.deepEqual(kept, [false, true, true]);
});
