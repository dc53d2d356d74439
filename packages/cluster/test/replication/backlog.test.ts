/** Tests which changes a backlog keeps, and which it may drop. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copyBetweenDataViews } from '@torc/base/bytes';
import { Backlog, type ChangedKeyCopier } from '../../src/replication/backlog.ts';
import { KeysMissedByFollower } from '../../src/replication/catch-up/missed-keys.ts';
import type { KeySet } from '../../src/replication/changes.ts';
import type { LogPosition } from '../../src/replication/position.ts';

function at(count: number, number: number): LogPosition {
  return { term: { placement: 1, count, node: 1 }, number };
}

/** Returns a `ChangedKeyCopier` that treats the first `keyBytes` bytes of each change as its keys. */
function copierOf(keyBytes: number): ChangedKeyCopier {
  return {
    copyKeys(changes, start, end, into, to) {
      const length = Math.min(end - start, keyBytes);
      if (to + length <= into.roomBytes) copyBetweenDataViews(changes, start, start + length, into.words, to);
      return to + length;
    },
  };
}

const WHOLE = copierOf(Infinity);
const change = (size: number): Uint8Array => new Uint8Array(size);

test('Backlog.after() returns only the changes after the given log position', () => {
  const backlog = new Backlog(WHOLE, at(1, 0));
  const changes = [10, 20, 30].map(change);
  for (const [number, part] of changes.entries()) backlog.add(at(1, number + 1), part);
  assert.deepEqual(new Set(backlog.after(at(1, 1))), new Set(changes.slice(1)));
  assert.deepEqual(backlog.after(at(2, 0)), [], 'a later term is behind nothing of an earlier one');
  assert.equal(backlog.reaches(at(1, 0)), true);
  assert.equal(backlog.reaches({ term: { placement: 0, count: 9, node: 9 }, number: 9 }), false);
});

test('trimming drops the oldest changes first, and never an uncommitted one', () => {
  const backlog = new Backlog(WHOLE, at(1, 0));
  for (let number = 1; number <= 4; number += 1) backlog.add(at(1, number), change(100));
  backlog.trim(at(1, 2), 250);
  assert.equal(backlog.sizeBytes, 200);
  assert.deepEqual(backlog.since, at(1, 2));
  backlog.trim(at(1, 2), 0);
  assert.equal(backlog.after(at(1, 2)).length, 2, 'what may have to be undone stays, however large');
});

test('the newest change is still listed after a trim has dropped it', () => {
  const backlog = new Backlog(copierOf(4), at(1, 0));
  backlog.add(at(1, 1), change(1000).fill(7));
  backlog.trim(at(1, 1), 100);
  assert.equal(backlog.sizeBytes, 0);
  assert.deepEqual(backlog.newest(4), [change(4).fill(7)]);
});

test('the backlog copies the changes added to it, and returns them intact whatever their size and term', () => {
  const backlog = new Backlog(WHOLE, at(1, 0));
  const all = Array.from({ length: 600 }, (_, n) => change((n * 7919) % (n % 50 === 0 ? 40_000 : 300)).fill(n));
  for (const [n, changes] of all.entries()) {
    const given = changes.slice();
    backlog.add(at(1 + Math.floor(n / 200), n + 1), given);
    given.fill(0);
  }
  assert.deepEqual(backlog.after(at(2, 250)), all.slice(250));
  backlog.trim(at(2, 230), 0);
  backlog.replaceAfter(at(2, 390), at(4, 1), change(5));
  assert.deepEqual(backlog.after(at(1, 0)), [...all.slice(230, 390), change(5)]);
});

test("replaceAfter() replaces the backlog's entries after a log position with the changes of a catch-up", () => {
  const backlog = new Backlog(WHOLE, at(1, 0));
  for (let number = 1; number <= 3; number += 1) backlog.add(at(1, number), change(number));
  backlog.replaceAfter(at(1, 1), at(2, 7), change(50));
  assert.deepEqual(
    backlog.after(at(1, 0)).map((part) => part.length),
    [1, 50],
  );
});

test('the backlog stores only the keys of changes, but counts their full size towards its limit', () => {
  for (const size of [200, 60_000]) {
    const backlog = new Backlog(copierOf(20), at(1, 0));
    for (let number = 1; number <= 5000; number += 1) {
      backlog.add(at(1, number), change(size).fill(number, 0, 20));
      if (backlog.isOver(200_000)) backlog.trim(at(1, number - 1), 200_000);
    }
    const { since, sizeBytes } = backlog;
    const kept = Array.from({ length: 5000 - since.number }, (_, n) => change(20).fill(since.number + 1 + n));
    assert.deepEqual(backlog.after(since), kept);
    assert.equal(sizeBytes, kept.length * size);
    assert.ok(sizeBytes >= 150_000 && sizeBytes <= 250_000, String(sizeBytes));
  }
});

/** Builds a backlog of `count` changes. Each change is filled with its own sequence number. */
function backlogOf(count: number, sizeBytes: number): Backlog {
  const backlog = new Backlog(WHOLE, at(1, 0));
  for (let number = 1; number <= count; number += 1) backlog.add(at(1, number), change(sizeBytes).fill(number));
  return backlog;
}

function listSet(): KeySet {
  const lists: Uint8Array[] = [];
  return {
    get sizeBytes() {
      return lists.reduce((sum, { length }) => sum + length, 0);
    },
    add: (keys) => void lists.push(keys.slice()),
    lists: () => lists,
  };
}

const numbersIn = (lists: readonly Uint8Array[] | undefined): unknown => lists?.map(([first]) => first);

test('sizeAfter() returns the exact number of bytes of the changes after any log position', () => {
  const backlog = backlogOf(200, 100);
  for (const number of [0, 1, 77, 199, 200]) assert.equal(backlog.sizeAfter(at(1, number)), 100 * (200 - number));
});

test("trimming keeps the entries after a pinned log position, up to 256 times the backlog's normal size limit", () => {
  const backlog = backlogOf(100, 100);
  backlog.pinned = at(1, 10);
  backlog.trim(at(1, 100), 200);
  assert.deepEqual(backlog.since, at(1, 10));
  assert.equal(backlog.isOver(200), false, 'the next write does not try again');
  backlog.trim(at(1, 100), 25);
  assert.ok(backlog.sizeBytes <= 256 * 25 && backlog.sizeBytes > 200 * 25, String(backlog.sizeBytes));
});

test('keys trimmed from the backlog are added to the set of keys that an absent follower has missed', () => {
  for (const keepBytes of [100, 4000]) {
    const backlog = backlogOf(200, 100);
    backlog.missed = new KeysMissedByFollower(at(1, 5), listSet(), { freeBytes: Infinity });
    while (backlog.sizeBytes > keepBytes) backlog.trim(at(1, 200), keepBytes);
    assert.deepEqual(
      numbersIn([...(backlog.missed.after(at(1, 5)) ?? []), ...backlog.after(backlog.since)]),
      Array.from({ length: 195 }, (_, n) => 6 + n),
    );
    assert.equal(backlog.missed.after(at(1, 4)), undefined, 'change 5 was not collected');
  }
});

test('the set of keys that a follower missed is dropped if it exceeds the memory limit shared by all such sets', () => {
  const budget = { freeBytes: 250 };
  const [first, second] = [0, 1].map(() => new KeysMissedByFollower(at(1, 0), listSet(), budget)) as [
    KeysMissedByFollower,
    KeysMissedByFollower,
  ];
  for (const missed of [first, second, first, second, first]) missed.add(change(100));
  assert.deepEqual([first.after(at(1, 0)), second.after(at(1, 0))?.length, budget.freeBytes], [undefined, 2, 50]);
});

test('a backlog restored from disk has non-decreasing log positions, capped at the last commit', () => {
  const backlog = new Backlog(WHOLE, at(0, 0));
  const entries = [at(1, 5), at(1, 4), at(1, 20), undefined].map((upTo, n) => ({
    upTo,
    keys: Uint8Array.of(n),
    sizeBytes: 100,
  }));
  backlog.restore(at(1, 9), { since: at(1, 2), entries });
  assert.deepEqual([backlog.since, backlog.lastChange, backlog.sizeBytes], [at(1, 2), at(1, 9), 400]);
  assert.deepEqual(numbersIn(backlog.after(at(1, 4))), [0, 1, 2, 3]);
  assert.deepEqual(numbersIn(backlog.after(at(1, 8))), [2, 3]);
});

test('the backlog stays empty if the history restored from disk begins after the last commit', () => {
  const backlog = new Backlog(WHOLE, at(0, 0));
  backlog.restore(at(1, 9), { since: at(1, 12), entries: [{ upTo: undefined, keys: change(1), sizeBytes: 1 }] });
  assert.deepEqual([backlog.since, backlog.sizeBytes], [at(1, 9), 0]);
});
