/** Tests the order in which a leader merges the hints of several holders. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { MergeQueue } from '../../src/hints/merge-queue.ts';
import type { HintedVersions } from '../../src/replication/changes.ts';
import type { Hint } from '../../src/replication/messages.ts';

type TestHint = Hint & HintedVersions & { key: string };

const decoder = {
  keyOfHint: (hint: Hint) => (hint as TestHint).key,
  versionsOfHint: (hint: Hint) => hint as TestHint,
};

/** The write `count` of `node`. It has seen that node's earlier writes, and those in `seen`. */
function hintOf(key: string, node: number, count: number, seen: Record<number, number> = {}): TestHint {
  const vector = Object.entries({ ...seen, [node]: count }).map(([actor, upto]) => ({ actor: +actor, since: 1, upto }));
  const dots = [{ actor: node, stamp: count }];
  return { id: { node, boot: 1, count }, partition: 0, stamp: 1, changes: new Uint8Array(0), key, vector, dots };
}

/** Returns each hint with the one that is merged in its place. */
function drain(queue: MergeQueue): string[] {
  const merged: string[] = [];
  while (!queue.isEmpty)
    queue.mergeNext((_, ...hints) => merged.push(hints.map(({ id }) => `${id.node}.${id.count}`).join(' by ')) > 0);
  return merged;
}

it('holders take turns, and a duplicate does not use up a turn', () => {
  const queue = new MergeQueue(decoder);
  for (const node of [1, 2]) {
    for (const count of [1, 2, 3, 4]) queue.add(node, hintOf(`${node} ${count}`, node, count));
  }
  const merged: string[] = [];
  while (!queue.isEmpty) {
    queue.mergeNext((holder, { id }) => {
      const isDuplicate = holder === 2 && id.count <= 2;
      if (!isDuplicate) merged.push(`${holder}.${id.count}`);
      return !isDuplicate;
    });
  }
  assert.deepEqual(merged, ['1.1', '2.3', '1.2', '2.4', '1.3', '1.4']);
});

it('a hint is replaced only by one of its key that has seen it', () => {
  const queue = new MergeQueue(decoder);
  const hints = [
    hintOf('a', 1, 1),
    hintOf('b', 1, 2),
    hintOf('a', 2, 1),
    hintOf('a', 2, 2, { 1: 1 }),
    hintOf('a', 3, 1, { 1: 1, 2: 1 }),
    hintOf('a', 2, 3, { 1: 1 }),
  ];
  for (const hint of hints) queue.add(1, hint);
  assert.deepEqual(drain(queue), ['1.1 by 2.3', '1.2 by 1.2', '2.1 by 2.3', '2.2 by 2.3', '3.1 by 3.1', '2.3 by 2.3']);
});

it('a hint that arrives after its successor is replaced too, unless it is a retry', () => {
  const queue = new MergeQueue(decoder);
  const [oldest, older, newest] = [hintOf('a', 1, 1), hintOf('a', 1, 2), hintOf('a', 1, 3)];
  queue.setOutcome(oldest, 'skipped');
  for (const hint of [newest, older, oldest]) queue.add(1, hint);
  assert.deepEqual(drain(queue), ['1.1 by 1.1', '1.3 by 1.3', '1.2 by 1.3']);
});
