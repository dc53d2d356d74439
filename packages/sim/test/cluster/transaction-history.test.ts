/** Tests the linearizability check for collections on small histories. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findLinearization, type Transaction } from '../../src/cluster/collections/transaction-history.ts';
import type { ModelReply } from '../../src/cluster/collections/model/keyspace.ts';

/** Without a result, the outcome is unknown. */
function call(from: number, to: number, command: string, ...results: ModelReply[]): Transaction {
  const invoked = { atMs: from, sequence: from };
  const replied = { atMs: to, sequence: to };
  return {
    client: 'c',
    commands: [command.split(' ')],
    results: results.length > 0 ? results : undefined,
    invoked,
    replied,
  };
}

const verdictOf = (...history: Transaction[]): string => findLinearization(history).verdict;

test('concurrent commands may be linearized in either order, sequential ones only in real-time order', () => {
  assert.equal(verdictOf(call(1, 4, 'RPUSH k a', 2), call(2, 3, 'RPUSH k b', 1)), 'legal');
  assert.equal(verdictOf(call(1, 2, 'RPUSH k a', 2), call(3, 4, 'RPUSH k b', 1)), 'illegal');
});

test('a command of unknown outcome takes effect at most once, at any time after it was sent', () => {
  const push = call(3, 4, 'RPUSH k a');
  assert.equal(verdictOf(push, call(5, 6, 'LRANGE k', [])), 'legal');
  assert.equal(verdictOf(push, call(5, 6, 'LRANGE k', []), call(7, 8, 'LRANGE k', ['a'])), 'legal');
  assert.equal(verdictOf(push, call(5, 6, 'LRANGE k', ['a', 'a'])), 'illegal');
  assert.equal(verdictOf(call(1, 2, 'LRANGE k', ['a']), push), 'illegal');
});

test('the history checker lets a key vanish without a delete only if it has a TTL, and never lets it return', () => {
  const [add, expire, gone] = [call(1, 2, 'SADD k a', 1), call(3, 4, 'PEXPIRE k 9', 1), call(5, 6, 'SMEMBERS k', [])];
  assert.equal(verdictOf(add, gone), 'illegal');
  assert.equal(verdictOf(add, expire, gone), 'legal');
  assert.equal(verdictOf(add, expire, gone, call(7, 8, 'SMEMBERS k', ['a'])), 'illegal');
});

test('the search returns undecided for a history that exceeds its state limit', () => {
  const pushes = Array.from({ length: 12 }, (_, n) => call(n, 20 + n, `RPUSH k e${n}`));
  assert.equal(findLinearization([...pushes, call(40, 41, 'LRANGE k', ['never pushed'])], 100).verdict, 'undecided');
});

test('the explanation of an illegal history shows the last legal state, and the reply that the model expects', () => {
  assert.deepEqual(findLinearization([call(1, 2, 'RPUSH k a', 1), call(3, 4, 'RPUSH k b', 3)]), {
    verdict: 'illegal',
    explanation:
      'the longest order leads to [["k",{"type":"list","data":["a"],"isVolatile":false}]], and none of these can follow:\n' +
      '[c RPUSH k b -> [3], 3.0 to 4.0 ms], but the model gives [2]',
  });
});
