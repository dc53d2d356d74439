/** Tests that the latency benchmark finds the end of every reply, and accepts only the correct one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Dataset } from '../load/dataset.ts';
import { Exchange, type ReplyState } from './exchange.ts';

const dataset = new Dataset(100_000_000, 300);

/** Delivers a reply byte by byte, and asserts that only its last byte completes it. */
function deliver(exchange: Exchange, reply: string): ReplyState | undefined {
  const states = [...Buffer.from(reply, 'latin1')].map((byte) => exchange.receive(Buffer.of(byte), 1));
  assert.deepEqual(new Set(states.slice(0, -1)), new Set(['incomplete']), reply);
  return states.at(-1);
}

test('a GET is correct only if it returns the value that the SET of its key wrote', () => {
  const exchange = new Exchange(dataset, false);
  const bulkOf = (key: number): string => {
    const request = exchange.begin(true, key).toString('latin1');
    return request.slice(request.indexOf('$300'));
  };
  for (const [reply, state] of [
    [bulkOf(98_765_432), 'correct'],
    [bulkOf(98_765_433), 'failed'],
    ['$-1\r\n', 'failed'],
    ['$3\r\na\r\n\r\n', 'failed'],
    ['-TRYAGAIN no leader\r\n', 'failed'],
  ] as const) {
    assert.equal(exchange.begin(false, 98_765_432).toString(), '*2\r\n$3\r\nGET\r\n$16\r\nkey:000098765432\r\n');
    assert.equal(deliver(exchange, reply), state);
  }
});

test('a SET with WAIT is correct only if it succeeds and a replica acknowledges it', () => {
  for (const [waits, reply, state] of [
    [false, '+OK\r\n', 'correct'],
    [false, '-ERR disk full\r\n', 'failed'],
    [true, '+OK\r\n:1\r\n', 'correct'],
    [true, '+OK\r\n:2\r\n', 'correct'],
    [true, '+OK\r\n:0\r\n', 'failed'],
    [true, '-ERR disk full\r\n:2\r\n', 'failed'],
  ] as const) {
    const exchange = new Exchange(dataset, waits);
    exchange.begin(true, 7);
    assert.equal(deliver(exchange, reply), state, reply);
  }
});
