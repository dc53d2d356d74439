import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from '@torc/base/ports/transport';
import { DIVERSION_STEPS } from '@torc/wire/peer/messages';
import { AnswerMerger } from '../../src/peers/answer-merger.ts';

/** A message is the index of a step and the number of a move, or an answer from 10 on. */
const [LEAVE, BEGIN, END, RETURN] = [2, 3, 4, 5];

function createMerger(): { merger: AnswerMerger; answers: number[]; isClosed: () => boolean } {
  const answers: number[] = [];
  let isClosed = false;
  const shared = { close: () => void (isClosed = true) } as Connection;
  const merger: AnswerMerger = new AnswerMerger(shared, (bytes, start) => {
    const step = DIVERSION_STEPS[bytes[start] as number];
    if (step === undefined) answers.push(bytes[start] as number);
    else merger.onMark({ kind: 'divert', stamp: 0, step, side: 1, move: bytes[start + 1] as number });
    return true;
  });
  return { merger, answers, isClosed: () => isClosed };
}

function checkAllInterleavings(shared: readonly number[][], side: readonly number[][], expected: string): void {
  const count = shared.length + side.length;
  const buffer = new Uint8Array(2);
  for (let choices = 0; choices < 2 ** count; choices += 1) {
    const { merger, answers } = createMerger();
    const queues = { shared: [...shared], side: [...side] };
    for (let at = 0; at < count; at += 1) {
      const isSide = queues.shared.length === 0 || (queues.side.length > 0 && ((choices >> at) & 1) === 1);
      const source = isSide ? 'side' : 'shared';
      buffer.set(queues[source].shift() as number[]);
      merger.receive(source, buffer, 0, 2);
    }
    assert.equal(answers.join(), expected);
  }
}

test('answers keep their order in every interleaving of the two connections', () => {
  const shared = [[10], [LEAVE, 1], [RETURN, 2], [12], [LEAVE, 3], [RETURN, 4], [14]];
  checkAllInterleavings(shared, [[BEGIN, 1], [11], [END, 2], [BEGIN, 3], [13], [END, 4]], '10,11,12,13,14');
});

test('answers do not pass those that took the shared connection after a failed dial', () => {
  const shared = [[LEAVE, 1], [BEGIN, 1], [10], [END, 2], [RETURN, 2], [11], [LEAVE, 3]];
  checkAllInterleavings(shared, [[BEGIN, 3], [12]], '10,11,12');
});

test('the answers of a side connection that belongs to another shared connection are dropped', () => {
  const { merger, answers, isClosed } = createMerger();
  merger.onMark({ kind: 'divert', stamp: 0, step: 'begin', side: 7, move: 1 });
  merger.receive('side', Uint8Array.of(10), 0, 1);
  merger.receive('shared', Uint8Array.of(LEAVE, 1), 0, 2);
  assert.deepEqual([answers, isClosed()], [[], true]);
});
