/** Tests that a call which times out while the node is briefly stalled does not affect other calls. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectOnPlatform } from '@torc/client/connect';
import { NODE_JS_PLATFORM } from '@torc/client/socket';
import { okOrErrorCode } from '@torc/testkit/clients/ok-or-error-code';
import { TorcProcess } from '@torc/testkit/processes/torc-process';

test("a read that times out on a stalled node does not fail another caller's write", { timeout: 240_000 }, async () => {
  await using node = await TorcProcess.start();
  const store = await connectOnPlatform(NODE_JS_PLATFORM, { nodes: [`127.0.0.1:${node.port}`] });
  await store.put('a', '1');
  process.kill(node.pid, 'SIGSTOP');
  const put = okOrErrorCode(store.put('b', '2', { timeoutMs: 60_000 }));
  const get = await okOrErrorCode(store.get('a', { timeoutMs: 20 }));
  process.kill(node.pid, 'SIGCONT');
  assert.equal(get, 'timed-out');
  const how = await put;
  await store.close();
  assert.equal(how, 'ok');
});
