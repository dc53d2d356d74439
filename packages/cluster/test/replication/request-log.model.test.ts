/** Compares the array-backed request log with a plain list of all requests. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { RequestLog } from '../../src/replication/request-log.ts';
import type { LoggedRequest } from '../../src/replication/messages.ts';
import { ZERO_POSITION, type LogPosition } from '../../src/replication/position.ts';

const [MAX, REPLY_BYTES] = [8, 24];

type Ran = LoggedRequest & { readonly at: LogPosition };

function compare(names: RequestLog, all: readonly Ran[]): void {
  const kept = all.filter(({ stamp }) => stamp > names.since);
  const listed = names.after(ZERO_POSITION);
  assert.equal(listed.length, kept.length);
  assert.ok(kept.length < MAX * 1.25 && names.replyBytes <= REPLY_BYTES);
  let leftBytes = names.replyBytes;
  for (const { id, at, stamp, reply: whole } of kept.toReversed()) {
    const reply = whole.subarray(0, leftBytes > 0 ? undefined : 0);
    leftBytes -= reply.length;
    assert.deepEqual(names.find(id, stamp), { was: 'done', at, reply });
    assert.deepEqual(listed.pop(), { id, stamp, reply });
  }
  assert.equal(leftBytes, 0);
  for (const { id, stamp } of all.slice(0, -kept.length)) assert.equal(names.find(id, stamp).was, 'lost');
}

test('each request keeps its id, log position and reply across trims and catch-ups', async () => {
  const step = fc.record({ reply: fc.uint8Array({ maxLength: 12 }), undone: fc.integer({ min: -60, max: 9 }) });
  const property = fc.property(fc.array(step, { minLength: 60, maxLength: 120 }), (steps) => {
    const names = new RequestLog(0);
    const all: Ran[] = [];
    let term = { placement: 1, count: 1, node: 1 };
    for (const [n, { reply, undone }] of steps.entries()) {
      if (undone >= 0) term = { ...term, count: term.count + 1 };
      const id = { node: n % 2, boot: 2 ** 40 + (n % 3), count: (n * 37) % 127 };
      const ran = { id, stamp: n + 1, reply, at: { term, number: n } };
      const gone = all.splice(Math.max(all.length - undone, 0));
      if (undone < 0) names.add(id, ran.at, ran.stamp, reply);
      else names.replaceAfter(all.at(-1)?.at ?? ZERO_POSITION, ran.at, [ran], 0);
      all.push(ran);
      names.trim(MAX, REPLY_BYTES);
      assert.ok(names.replyBytes >= reply.length);
      for (const other of gone) assert.notEqual(names.find(other.id, other.stamp).was, 'done');
      compare(names, all);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 40 });
});
