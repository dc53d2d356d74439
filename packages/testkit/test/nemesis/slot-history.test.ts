/** Tests that the linearizability checker rejects illegal histories, and agrees with a brute-force search. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { findLinearizableOrder, type RecordedCall } from '@torc/sim/checkers/find-order';
import { strictConsistencyCommandMix, parseTransaction } from '../../src/nemesis/command-mixes.ts';
import { KeyPairLinearizabilityHistory, type TransactionOutcome } from '../../src/nemesis/slot-history.ts';
import { STRING_MODEL, type ModelReplyValue, type Transaction } from '../../src/nemesis/string-model.ts';

type History = readonly RecordedCall<Transaction>[];

function done(
  sent: number,
  at: number,
  text: string,
  ...results: readonly ModelReplyValue[]
): RecordedCall<Transaction> {
  return { input: parseTransaction(text), sent, answer: { at, output: JSON.stringify(results) } };
}

function open(sent: number, text: string): RecordedCall<Transaction> {
  return { input: parseTransaction(text), sent };
}

/** Histories that are not linearizable. In each, the last call causes the violation. */
const ILLEGAL: Readonly<Record<string, History>> = {
  'a stale read': [done(1, 2, 'SET a x', 'OK'), done(3, 4, 'GET a', null)],
  'a read that misses an already observed write': [
    open(1, 'SET a x'),
    done(2, 3, 'GET a', 'x'),
    done(4, 5, 'GET a', null),
  ],
  'a read of a write that was not yet sent': [open(3, 'SET a x'), done(1, 2, 'GET a', 'x')],
  'a lost increment': [done(1, 3, 'INCR a', 1), done(2, 4, 'INCR a', 1)],
  'an INCR applied twice': [open(1, 'INCR a'), done(2, 3, 'INCR a', 3)],
  'an APPEND applied twice': [open(1, 'APPEND a x'), done(2, 3, 'GET a', 'xx')],
  'two successful SET NX on one key': [done(1, 3, 'SET a x NX', 'OK'), done(2, 4, 'SET a y NX', 'OK')],
  'two GETDELs of the same value': [open(1, 'SET a x'), done(2, 4, 'GETDEL a', 'x'), done(3, 5, 'GETDEL a', 'x')],
  'a half-applied MULTI': [open(1, 'INCR a; INCR b'), done(2, 3, 'GET a', '1'), done(4, 5, 'GET b', null)],
  'a retried SET that overwrites a later write': [
    done(1, 6, 'SET a x', 'OK'),
    done(2, 3, 'GET a', 'x'),
    done(4, 5, 'SET a y', 'OK'),
    done(7, 8, 'GET a', 'x'),
  ],
};

for (const [name, history] of Object.entries(ILLEGAL)) {
  test(`a history with ${name} is not linearizable`, () => {
    const order = findLinearizableOrder(STRING_MODEL, history);
    assert.equal(order.verdict, 'illegal');
    assert.equal(order.stuck, history.at(-1));
    assert.equal(findLinearizableOrder(STRING_MODEL, history.slice(0, -1)).verdict, 'legal');
  });
}

test('a linearizability search that reaches its state limit returns `undecided`', () => {
  const appends = [1, 2, 3, 4, 5].map((n) => open(n, `APPEND a ${n}`));
  assert.equal(
    findLinearizableOrder(STRING_MODEL, [...appends, done(6, 7, 'GET a', '54321')], 10).verdict,
    'undecided',
  );
});

test('a later read may see a write whose outcome was unknown, but never a rejected one', async () => {
  for (const kind of ['unknown', 'rejected'] as const) {
    const history = new KeyPairLinearizabilityHistory('s');
    const play = (text: string, outcome: TransactionOutcome): Promise<TransactionOutcome> =>
      history.call({ via: 'n1', call: () => Promise.resolve(outcome) }, parseTransaction(text));
    await play('SET a x', { kind, code: '' });
    await play('GET a', { kind: 'answered', results: [null] });
    await play('GET a', { kind: 'answered', results: ['x'] });
    assert.equal(
      history.judge()?.text,
      kind === 'unknown' ? undefined : 's: no order explains 5..6 n1: GET a -> ["x"]',
    );
  }
});

function permutations(calls: History): History[] {
  if (calls.length === 0) return [[]];
  return calls.flatMap((call, n) => permutations(calls.toSpliced(n, 1)).map((rest) => [call, ...rest]));
}

/** Checks one order directly against the definition. An open call that never takes effect is placed last. */
function isLinearization(calls: History): boolean {
  let state = STRING_MODEL.initial;
  return calls.every(({ input, answer }, n) => {
    const next = STRING_MODEL.step(state, input);
    state = next.state;
    if (answer === undefined) return true;
    return answer.output === next.output && calls.slice(0, n).every(({ sent }) => sent < answer.at);
  });
}

test('the linearizability search agrees with a brute-force check of every permutation', () => {
  const random = new SimRandom('orders');
  const verdicts = { legal: 0, illegal: 0, undecided: 0 };
  for (let round = 0; round < 400; round += 1) {
    let state = STRING_MODEL.initial;
    // The replies come from a sequential run, but the times may contradict that order.
    const history = Array.from({ length: 5 }, (_, n): RecordedCall<Transaction> => {
      const choices = strictConsistencyCommandMix(['a', 'b'], `v${n}`, round);
      const input = choices[random.below(choices.length)] as Transaction;
      const next = STRING_MODEL.step(state, input);
      state = next.state;
      const sent = random.fraction();
      if (random.below(5) === 0) return { input, sent };
      return { input, sent, answer: { at: sent + random.fraction() / 2, output: next.output } };
    });
    const { verdict } = findLinearizableOrder(STRING_MODEL, history);
    assert.equal(verdict, permutations(history).some(isLinearization) ? 'legal' : 'illegal', JSON.stringify(history));
    verdicts[verdict] += 1;
  }
  assert.ok(verdicts.legal > 80 && verdicts.illegal > 80, JSON.stringify(verdicts));
});
