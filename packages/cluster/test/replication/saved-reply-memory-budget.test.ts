/** The limit on the replies that all request logs of a node keep. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SavedReplyMemoryBudget } from '../../src/replication/saved-reply-memory-budget.ts';
import { RequestLog } from '../../src/replication/request-log.ts';
import { NO_TERM as TERM } from '../../src/replication/term.ts';

test('request logs share one memory limit for saved replies, and the largest logs are trimmed first', () => {
  const logs = [new RequestLog(0), new RequestLog(0), new RequestLog(0)];
  const budget = new SavedReplyMemoryBudget(3200, 100, () => logs);
  const add = (log: number, count: number): void => {
    for (let n = 1; n <= count; n += 1) {
      logs[log]?.add({ node: 1, boot: 1, count: n }, { term: TERM, number: n }, n, new Uint8Array(100));
      budget.added(100);
    }
  };
  add(0, 2);
  add(1, 50);
  assert.deepEqual(
    logs.map(({ replyBytes }) => replyBytes),
    [200, 3000, 0],
  );
  add(2, 50);
  assert.deepEqual(
    logs.map(({ replyBytes }) => replyBytes),
    [200, 1500, 1500],
  );
  const sent = logs[2]?.after({ term: TERM, number: 46 }, 250);
  assert.deepEqual(
    sent?.map(({ reply }) => reply.length),
    [0, 0, 100, 100],
  );
});

test("a request log's excess request ids count towards the memory limit for saved replies", () => {
  const log = new RequestLog(0);
  const budget = new SavedReplyMemoryBudget(3200, 10, () => [log]);
  for (let n = 1; n <= 100; n += 1) {
    log.add({ node: 1, boot: 1, count: n }, { term: TERM, number: n }, n, new Uint8Array(100));
    budget.added(100);
  }
  // 24 requests take 2,400 bytes of replies, and 14 times 48 bytes of further ids.
  assert.deepEqual([log.replyBytes, log.since], [2400, 76]);
});
