/** Tests more clients than the open-file limit allows: some are refused, and the node can still write. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { isTestingRedis } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply } from '@torc/testkit/clients/reply-reader';
import { TorcProcess } from '@torc/testkit/processes/torc-process';

const LIMIT = 128;
const skip = isTestingRedis
  ? 'a promise of Torc'
  : process.platform !== 'linux' && 'the limit is read where Linux tells it';

test('clients beyond the open-file limit are refused, and the node can still write', {
  skip,
  timeout: 300_000,
}, async () => {
  const node = await TorcProcess.startLimited(LIMIT, '--memtable', '1mb', '--memory', '64mb');
  after(() => node.remove());
  await node.waitForOutput(/"event":"fewer-clients","allowed":\d+,"wanted":10000,"openFiles":128/);
  const clients = await Promise.all(Array.from({ length: LIMIT + 2 }, () => RawRespClient.connect(node.port)));
  const answers = await Promise.allSettled(clients.map((client, n) => client.command('SET', `k${n}`, 'v')));
  const served = clients.filter((_, n) => {
    const answer = answers[n];
    return answer?.status === 'fulfilled' && !(answer.value instanceof ErrorReply);
  });
  assert.ok(served.length > 20 && served.length < LIMIT, `${served.length} are served`);
  // These writes create log segments and tables and trigger compactions, all of which open files while the node is at
  // its client limit.
  const value = Buffer.alloc(100_000, 'v');
  for (let n = 0; n < 60; n += 1) {
    assert.equal(await (served[n % served.length] as RawRespClient).command('SET', `large:${n}`, value), 'OK');
  }
  for (const { socket } of clients) socket.destroy();
  assert.equal(await node.stop(), 0);
  assert.doesNotMatch(node.output, /EMFILE|disk-full|job-failed/);
});
