/** A retried request runs only once, and an unknown outcome is reported as unknown. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RequestLog, EMPTY_SAVED_REPLY } from '../../src/replication/request-log.ts';
import type { LogPosition } from '../../src/replication/position.ts';

const name = (count: number): { node: number; boot: number; count: number } => ({ node: 1, boot: 1, count });
const ONE = Uint8Array.of(1);
const at = (count: number, number: number): LogPosition => ({ term: { placement: 1, count, node: 1 }, number });

test('an executed request is found with its reply, and an unseen one is reported as new', () => {
  const requests = new RequestLog(100);
  requests.add(name(1), at(1, 5), 130, ONE);
  assert.deepEqual(requests.find(name(1), 120), { was: 'done', at: at(1, 5), reply: ONE });
  assert.deepEqual(requests.find(name(2), 120), { was: 'new' });
});

test('the outcome of a retried request is reported as unknown if it was first sent before this node started', () => {
  assert.deepEqual(new RequestLog(100).find(name(1), 90), { was: 'lost' });
});

test('an uncommitted request may run again once a catch-up has undone it', () => {
  const requests = new RequestLog(0);
  for (let number = 1; number <= 3; number += 1) requests.add(name(number), at(1, number), number, ONE);
  const message = Uint8Array.of(9, 2, 9);
  requests.replaceAfter(at(1, 1), at(2, 9), [{ id: name(7), stamp: 4, reply: message.subarray(1, 2) }], 0);
  assert.equal(requests.find(name(1), 1).was, 'done');
  assert.equal(requests.find(name(2), 1).was, 'new');
  const found = requests.find(name(7), 1);
  assert.deepEqual(found, { was: 'done', at: at(2, 9), reply: Uint8Array.of(2) });
  assert.equal(found.was === 'done' && found.reply.buffer === message.buffer, false, 'the message can go');
  assert.equal(requests.replyBytes, 2);
});

test('trimming evicts the oldest request ids, and a retry of an evicted request has an unknown outcome', () => {
  const requests = new RequestLog(0);
  for (let count = 1; count <= 130; count += 1) requests.add(name(count), at(1, count), count * 10, EMPTY_SAVED_REPLY);
  requests.trim(100, 0);
  assert.equal(requests.since, 300);
  assert.equal(requests.find(name(5), 45).was, 'lost');
  assert.equal(requests.find(name(500), 301).was, 'new');
});

test('trimming evicts the oldest replies but keeps their request ids', () => {
  const requests = new RequestLog(0);
  for (let count = 1; count <= 10; count += 1)
    requests.add(name(count), at(1, count), count, new Uint8Array(20).fill(count));
  requests.trim(100, 60);
  assert.equal(requests.replyBytes, 60);
  const replyOf = (count: number): unknown => {
    const found = requests.find(name(count), 0);
    return found.was === 'done' ? found.reply[0] : found.was;
  };
  assert.deepEqual([1, 7, 8, 10].map(replyOf), [undefined, undefined, 8, 10]);
  requests.add(name(11), at(1, 11), 11, new Uint8Array(20).fill(11));
  requests.trim(100, 60);
  assert.deepEqual([8, 9, 11].map(replyOf), [undefined, 9, 11]);
});

test('a request log exceeds its size limits to keep a recent reply, and is trimmed once that reply is old', () => {
  const requests = new RequestLog(0);
  const add = (count: number, recentStamp: number): void => {
    requests.add(name(count), at(1, count), count, count === 50 ? new Uint8Array(20).fill(7) : EMPTY_SAVED_REPLY);
    requests.trim(10, 5, recentStamp);
  };
  for (let count = 1; count <= 150; count += 1) add(count, 50);
  assert.deepEqual(requests.find(name(50), 49), { was: 'done', at: at(1, 50), reply: new Uint8Array(20).fill(7) });
  assert.equal(requests.find(name(20), 19).was, 'lost');
  add(151, 51);
  assert.deepEqual([requests.since, requests.replyBytes], [141, 0]);
});

test('a request log never exceeds 20 times its normal limit of request ids, even if all requests are recent', () => {
  const requests = new RequestLog(0);
  for (let count = 1; count <= 1000; count += 1) {
    requests.add(name(count), at(1, count), count, ONE);
    requests.trim(10, 5, 0);
  }
  assert.ok(requests.since > 800 && requests.since <= 840, `${requests.since}`);
});
