import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Account,
  ACCOUNTS,
  type Books,
  checkBooks,
  OPENING_BALANCE,
  type Transfer,
} from '../../src/nemesis/transfers/books.ts';

const [from, to] = ACCOUNTS as [Account, Account];

/** Checks books in which a transfer of 5 is in the ledger, and has changed the two accounts by these amounts. */
function check(outcome: Transfer['outcome'], debit: number, credit: number, changes: Partial<Books> = {}): string {
  const balances = new Map(ACCOUNTS.map(({ key }) => [key, OPENING_BALANCE]));
  balances.set(from.key, OPENING_BALANCE - debit).set(to.key, OPENING_BALANCE + credit);
  const transfers = new Map([['a', { from, to, amount: 5, outcome }]]);
  const required = outcome === 'acknowledged' ? ['a'] : [];
  const books = { balances, entries: ['a'], sessions: ['session:0:2'], ...changes };
  return checkBooks(books, { transfers, required, sessions: [[2, 3]] }).join('\n');
}

test('the books may have or lack a transfer of unknown outcome', () => {
  assert.equal(check('acknowledged', 5, 5), '');
  assert.equal(check('unknown', 5, 5), '');
  assert.equal(check('unknown', 0, 0, { entries: [] }), '');
});

test('the check of the books finds partial, lost, repeated, rejected and invented transfers', () => {
  assert.match(check('unknown', 5, 0), /^the total is 59995/);
  assert.match(check('unknown', 0, 0), /^hot:0 has 1000, but its ledgers say 995/);
  assert.match(check('acknowledged', 0, 0, { entries: [] }), /^acknowledged transfer a is missing$/);
  assert.match(check('acknowledged', 10, 10, { entries: ['a', 'a'] }), /^transfer a was applied twice$/);
  assert.match(check('rejected', 5, 5), /^transfer a was rejected, but applied$/);
  assert.match(check('unknown', 0, 0, { entries: ['b'] }), /^transfer b was never sent$/);
});

test('the check of the books finds a lost, duplicated or outdated session', () => {
  for (const sessions of [[], ['session:0:2', 'session:0:3'], ['session:0:1'], ['session:0:4']]) {
    assert.match(check('acknowledged', 5, 5, { sessions }), /^client 0 has the sessions/);
  }
});
