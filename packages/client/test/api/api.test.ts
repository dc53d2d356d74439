/**
 * Tests the library's pure parts: bytes, contexts, resolvers, levels, ids, batch order, sessions and the retry budget.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { operationIdText } from '@torc/base/hex';
import { actorIdForHintedHandoffWrites } from '@torc/base/record/dot';
import { bytesOf } from '../../src/api/bytes.ts';
import { Context } from '../../src/api/context.ts';
import type { Applied, Reading } from '../../src/api/driver.ts';
import { TorcError } from '../../src/api/errors.ts';
import { checkConsistencyLevel } from '../../src/api/levels.ts';
import { latest, unionOfSets } from '../../src/api/resolvers.ts';
import { Session } from '../../src/api/session.ts';
import { runSequentiallyPerKey } from '../../src/api/store.ts';
import { RetryBudget } from '../../src/ring/retry-budget.ts';
import { SlotTable } from '../../src/ring/slot-table.ts';

const invalid = (error: unknown): boolean => error instanceof TorcError && error.code === 'invalid';
const A1 = Context.of([{ actor: 1, since: 5, upto: 9 }]);
const A2 = Context.of([{ actor: 1, since: 5, upto: 12 }]);
const B = Context.of([{ actor: 2, since: 1, upto: 1 }]);

it('bytesOf encodes strings as UTF-8, rejects unpaired surrogates and copies byte arrays', () => {
  assert.deepEqual([...bytesOf('key', 'a\u00e9\u{1f600}')], [0x61, 0xc3, 0xa9, 0xf0, 0x9f, 0x98, 0x80]);
  // Not normalized: two spellings are two keys.
  assert.notDeepEqual(bytesOf('key', '\u00e9'), bytesOf('key', 'e\u0301'));
  for (const unpaired of ['\ud800', 'a\udc00', '\ud83d x', '\udc00\ud800'])
    assert.throws(() => bytesOf('key', unpaired), invalid);
  assert.throws(() => bytesOf('key', 5 as unknown as string), invalid);
  const own = Uint8Array.from([1, 2]);
  const copy = bytesOf('value', own);
  own[0] = 9;
  assert.deepEqual([...copy], [1, 2]);
});

it('a causal context round-trips as a string, covers older contexts, and can be merged with another', () => {
  assert.deepEqual(Context.parse(A1.toString()).vector, A1.vector);
  assert.equal(Context.parse(Context.EMPTY.toString()).covers(A1), false);
  assert.equal(A2.covers(A1), true);
  assert.equal(A1.covers(A2), false);
  assert.equal(A1.union(B).covers(B) && A1.union(B).covers(A1), true);
  for (const text of ['', '0', 'zz', '02', '01ff']) assert.throws(() => Context.parse(text), invalid, text);
});

it('the conflict resolver `latest` picks the first sibling, and `unionOfSets` is order-independent', () => {
  const [x, y] = [Buffer.from('["b","a"]'), Buffer.from('["c","a"]')];
  assert.equal(latest([x, y]), x);
  assert.equal(String(unionOfSets([x, y])), '["a","b","c"]');
  assert.deepEqual(unionOfSets([x, y]), unionOfSets([y, x]));
  assert.throws(() => unionOfSets([Buffer.from('{}')]), TypeError);
});

it('checkConsistencyLevel rejects invalid consistency levels, and operationIdText prints binary ids as hex', () => {
  for (const level of ['one', 'each_quorum', 1, 16] as const) assert.equal(checkConsistencyLevel(level), level);
  for (const level of [0, 17, 1.5, 'session', 'ONE'])
    assert.throws(() => checkConsistencyLevel(level as 'one'), invalid);
  assert.equal(operationIdText(Buffer.from('order-7')), 'order-7');
  assert.equal(operationIdText(Uint8Array.from([0, 255])), '0x00ff');
  assert.equal(operationIdText(Buffer.from('0xab')), '0x30786162', 'a server would read 0xab as one byte');
});

it('a batch runs different keys concurrently, and operations on one key in order', async () => {
  const log: string[] = [];
  let underWay = 0;
  let maxRunning = 0;
  const results = await runSequentiallyPerKey(
    ['a1', 'b1', 'a2', 'c1', 'a3', 'd1'],
    ([key = '']) => key,
    3,
    async (operation, at) => {
      underWay += 1;
      maxRunning = Math.max(maxRunning, underWay);
      for (let turn = 0; turn < 6 - at; turn += 1) await Promise.resolve();
      log.push(operation);
      underWay -= 1;
      return operation.toUpperCase();
    },
  );
  assert.deepEqual(results, ['A1', 'B1', 'A2', 'C1', 'A3', 'D1']);
  assert.deepEqual(
    log.filter((entry) => entry.startsWith('a')),
    ['a1', 'a2', 'a3'],
  );
  assert.equal(maxRunning, 3);
});

it('each retry takes a token from the retry budget, and successes refill it up to its limit', () => {
  const budget = new RetryBudget({ tokens: 2, perSuccess: 0.5 });
  assert.deepEqual([budget.take(), budget.take(), budget.take()], [true, true, false]);
  budget.succeeded();
  assert.equal(budget.take(), false);
  budget.succeeded();
  assert.equal(budget.take(), true);
  for (let n = 0; n < 100; n += 1) budget.succeeded();
  assert.deepEqual([budget.take(), budget.take(), budget.take()], [true, true, false]);
});

it('SlotTable parses a valid CLUSTER SLOTS reply and rejects malformed ranges', () => {
  const place = [Buffer.from('h'), 7, Buffer.from('id'), []];
  const table = SlotTable.of([[0, 16_383, place, place]]);
  assert.deepEqual(table.replicasOf(Buffer.from('x')), ['h:7', 'h:7']);
  assert.deepEqual(table.addresses, ['h:7']);
  assert.deepEqual(SlotTable.of([]).replicasOf(Buffer.from('x')), []);
  for (const range of [
    [0, 1],
    [1, 0, place],
    [0, 16_384, place],
    ['0', 1, place],
    [0, 1, [Buffer.from(''), 7]],
    [0, 1, [Buffer.from('h'), 0]],
    5,
  ]) {
    assert.throws(() => SlotTable.of([range] as never), /invalid CLUSTER SLOTS reply/);
  }
});

describe('a session', () => {
  function over(answers: readonly (Reading | Promise<Reading>)[]): { session: Session; levels: unknown[] } {
    const levels: unknown[] = [];
    const left = [...answers];
    const session = new Session({
      read: (_, options) => {
        levels.push(options?.level);
        return Promise.resolve(left.shift() ?? { values: [], context: Context.EMPTY, met: 'eventual' });
      },
      put: (_, __, options) => {
        levels.push(options?.level);
        return Promise.resolve<Applied>({ dot: 'n1:1', homes: [], met: 'linearizable' });
      },
      delete: (_, options) => {
        levels.push(options?.level);
        return Promise.resolve(true);
      },
    });
    return { session, levels };
  }
  const reading = (context: Context): Reading => ({ values: [Buffer.from('v')], context, met: 'eventual' });

  it('reads keys that it has written at level `strict`, and other keys at the requested level', async () => {
    const { session, levels } = over([]);
    await session.read('other', { level: 'one' });
    await session.put('k', 'v');
    await session.read('k', { level: 'one' });
    await session.delete('k');
    assert.deepEqual(levels, ['one', 'strict', 'strict', 'strict']);
  });

  it('retries a stale read at consistency level `strict`, and fails if the result is still stale', async () => {
    const { session, levels } = over([reading(A2), reading(A1), reading(A2), reading(A1), reading(A1)]);
    await session.read('k', { level: 'one' });
    assert.equal((await session.read('k', { level: 'one' })).context, A2);
    await assert.rejects(session.read('k', { level: 'one' }), (error: TorcError) => error.code === 'unavailable');
    assert.deepEqual(levels, ['one', 'one', 'strict', 'one', 'strict']);
  });

  const committed = (context: Context): Reading => ({ ...reading(context), met: 'linearizable' });

  it('that has read a rolled-back write accepts the older committed value, then reads at level `strict`', async () => {
    const { session, levels } = over([reading(A2), reading(A1), committed(A1), committed(A1)]);
    await session.read('k', { level: 'one' });
    for (let n = 0; n < 2; n += 1) assert.equal((await session.read('k', { level: 'one' })).context, A1);
    assert.deepEqual(levels, ['one', 'one', 'strict', 'strict']);
  });

  it('rejects reads of a key until the leader has the hinted-handoff write that the session read earlier', async () => {
    const hinted = A1.union(Context.of([{ actor: actorIdForHintedHandoffWrites(2), since: 20, upto: 20 }]));
    const { session } = over([reading(hinted), committed(A1), committed(A1), committed(hinted)]);
    await session.read('k', { level: 'one' });
    await assert.rejects(session.read('k'), (error: TorcError) => error.code === 'unavailable');
    assert.equal((await session.read('k')).context, hinted);
  });

  it('rejects a late reply from the leader if a concurrent read has already returned a newer version', async () => {
    let answer: (late: Reading) => void = () => {};
    const late = new Promise<Reading>((resolve) => (answer = resolve));
    const { session, levels } = over([reading(A1), reading(Context.EMPTY), late, reading(A2)]);
    await session.read('k');
    const slow = session.read('k');
    while (levels.length < 3) await Promise.resolve();
    await session.read('k');
    answer(committed(A1));
    await assert.rejects(slow, (error: TorcError) => error.code === 'unavailable');
  });
});
