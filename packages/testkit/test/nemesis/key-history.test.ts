/** Tests that the nemesis checker detects each kind of violation, and accepts the allowed anomalies. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { CounterHistory } from '../../src/nemesis/counter-history.ts';
import { KeyHistory, type RecordedWrite } from '../../src/nemesis/key-history.ts';

let at = 0;
const next = (): number => (at += 1);

function put(history: KeyHistory, value: string | null, isStrict = true): RecordedWrite {
  const write = history.sent(next(), value, isStrict);
  history.acknowledged(write, next());
  return write;
}

describe('the final value of a key', () => {
  test('must be the last acknowledged write, or one that was concurrent with it', () => {
    const history = new KeyHistory('k');
    put(history, 'a');
    const b = history.sent(next(), 'b', true);
    const c = history.sent(next(), 'c', true);
    history.acknowledged(c, next());
    history.acknowledged(b, next());
    assert.equal(history.checkFinalValue('b'), undefined);
    assert.equal(history.checkFinalValue('c'), undefined);
    assert.equal(history.checkFinalValue('a')?.fault, 'lost');
    assert.equal(history.checkFinalValue(null)?.fault, 'lost');
  });

  test('may come from a write with an unknown outcome, even if a later write was acknowledged', () => {
    const history = new KeyHistory('k');
    history.unknown(history.sent(next(), 'u', true));
    put(history, 'a');
    assert.equal(history.checkFinalValue('u'), undefined);
    assert.equal(history.checkFinalValue('a'), undefined);
  });

  test('must not come from a rejected write, or be a value that was never written', () => {
    const history = new KeyHistory('k');
    history.rejected(history.sent(next(), 'r', true));
    assert.equal(history.checkFinalValue('r')?.fault, 'forged');
    assert.equal(history.checkFinalValue('x')?.fault, 'forged');
    assert.equal(history.checkFinalValue(null), undefined);
  });

  test('must not be a deleted value, and may be absent only if a delete can have come last', () => {
    const history = new KeyHistory('k');
    put(history, 'a');
    put(history, null);
    assert.equal(history.checkFinalValue(null), undefined);
    assert.equal(history.checkFinalValue('a')?.fault, 'risen');
    assert.equal(history.checkRead('a', history.mark(true))?.fault, 'risen');
    put(history, 'b');
    assert.equal(history.checkFinalValue(null)?.fault, 'lost');
    history.rejected(history.sent(next(), null, true));
    assert.equal(history.checkFinalValue(null)?.fault, 'lost');
    history.unknown(history.sent(next(), null, true));
    assert.equal(history.checkFinalValue(null), undefined);
  });

  test('must not be older than an unacknowledged write that a strict read returned', () => {
    const history = new KeyHistory('k');
    put(history, 'a');
    history.unknown(history.sent(next(), 'u', true));
    assert.equal(history.checkRead('u', history.mark(true)), undefined);
    assert.equal(history.checkFinalValue('a')?.fault, 'lost');
  });
});

describe('a read', () => {
  test('at level strict must see strict writes acknowledged before it was sent, but not later ones', () => {
    const history = new KeyHistory('k');
    put(history, 'a');
    const early = history.mark(true);
    put(history, 'b');
    assert.equal(history.checkRead('a', early), undefined);
    assert.equal(history.checkRead('a', history.mark(true))?.fault, 'stale');
    assert.equal(history.checkRead(null, history.mark(true))?.fault, 'stale');
    assert.equal(history.checkRead('x', history.mark(true))?.fault, 'forged');
  });

  test('must not return a value older than one that an earlier strict read returned', () => {
    const history = new KeyHistory('k');
    put(history, 'a');
    history.sent(next(), 'b', true);
    assert.equal(history.checkRead('b', history.mark(true)), undefined);
    assert.equal(history.checkRead('a', history.mark(true))?.fault, 'stale');
  });

  test('that misses an acknowledged QUORUM write is reported as `behind`, not as the `stale` violation', () => {
    const history = new KeyHistory('k');
    put(history, 'a', false);
    put(history, 'b', false);
    assert.equal(history.checkRead('a', history.mark(true))?.fault, 'behind');
    assert.equal(history.checkRead('a', history.mark(false))?.fault, 'behind');
  });
});

describe('with faults that skew timestamps', () => {
  test('the checker requires writes through a leader to stay in order, but not hinted-handoff writes', () => {
    const history = new KeyHistory('k', 'skew');
    put(history, 'a');
    history.acknowledged(history.sent(next(), 'b', false), next(), true);
    put(history, 'hint', false);
    assert.equal(history.checkRead('a', history.mark(true))?.fault, 'stale');
    assert.equal(history.checkFinalValue('a')?.fault, 'lost');
    assert.equal(history.checkFinalValue('b')?.fault, 'reordered');
    put(history, null);
    assert.equal(history.checkFinalValue('b')?.fault, 'risen');
    assert.equal(history.checkFinalValue('hint')?.fault, 'reordered');
  });

  test('the checker reports a hint that outlives a DEL that found no key, unless skewed clocks explain it', () => {
    for (const disorder of ['none', 'ties', 'skew'] as const) {
      const history = new KeyHistory('k', disorder);
      put(history, 'hint', false);
      history.foundNothing(history.sent(next(), null, true), next());
      assert.equal(history.checkFinalValue('hint')?.fault, disorder === 'skew' ? 'reordered' : 'risen');
      assert.equal(history.checkFinalValue(null), undefined);
    }
  });

  test('the checker reports a hinted-handoff write that reappears after a strict delete', () => {
    const history = new KeyHistory('k', 'skew');
    put(history, 'hint', false);
    put(history, null);
    assert.equal(history.checkFinalValue(null), undefined);
    assert.equal(history.checkFinalValue('hint')?.fault, 'risen');
  });
});

describe('a counter', () => {
  test('counts each acknowledged INCR once, an unknown one at most once, and a rejected one never', () => {
    const counter = new CounterHistory('c');
    assert.equal(counter.acknowledged(1, counter.sent()), undefined);
    counter.sent();
    counter.sent();
    counter.rejected();
    const faults = [0, 1, 2, 3, Number.NaN].map((found) => counter.checkFinalValue(found)?.fault);
    assert.deepEqual(faults, ['lost', undefined, undefined, 'countedTwice', 'forged']);
  });

  test('is reported as wrong if two INCRs return the same value, or a result exceeds the number of INCRs sent', () => {
    const counter = new CounterHistory('c');
    const [first, second] = [counter.sent(), counter.sent()];
    assert.equal(counter.acknowledged(1, first), undefined);
    assert.equal(counter.acknowledged(1, second)?.fault, 'lost');
    assert.equal(counter.acknowledged(4, counter.sent())?.fault, 'countedTwice');
  });
});

describe('a key that is written with causal contexts', () => {
  const none = { values: [] };

  test('must keep every acknowledged value that was not in the context of another write', () => {
    const history = new KeyHistory('k');
    const a = history.sent(next(), 'a', true, none);
    const b = history.sent(next(), 'b', true, none);
    history.acknowledged(a, next());
    history.acknowledged(b, next());
    assert.deepEqual(history.checkFinalSiblings(['a', 'b']), []);
    assert.match(history.checkFinalSiblings(['b'])[0]?.text ?? '', /^a was acknowledged/);
    const basis = { values: ['a'] };
    const c = history.sent(next(), 'c', true, basis);
    assert.deepEqual(history.checkFinalSiblings(['b']), [], 'c may be there, had seen a, and nobody knows of it');
    history.rejected(c);
    assert.equal(history.checkFinalSiblings(['b']).length, 1, 'a write that was rejected replaces nothing');
    assert.equal(history.checkFinalSiblings(['a', 'b', 'c'])[0]?.fault, 'forged');
  });
});
