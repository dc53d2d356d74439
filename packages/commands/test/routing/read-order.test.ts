/** The order of one connection's reads of a key, with outcomes that arrive in any order. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteRange } from '@torc/base/byte-range';
import { type RequestOutcome, RoutedRequest } from '@torc/node/request';
import { type OrderedRead, ReadOrder } from '../../src/routing/read-order.ts';

/** Three reads that have been sent. A value is one byte. */
class Reads {
  readonly sent: RoutedRequest[] = [];
  readonly delivered: (number | string)[] = [];
  readonly order = new ReadOrder({ run: (request) => void this.sent.push(request) });

  constructor() {
    for (let n = 0; n < 3; n += 1) this.order.run(new Read(this));
  }

  answer(index: number, value: number, facts: Partial<RoutedRequest> = {}): void {
    const request = Object.assign(
      this.sent[index] ?? assert.fail(`request ${index} was not sent`),
      { attempt: 1 },
      facts,
    );
    request.onEnd({ outcome: 'answered', reply: ByteRange.of(Uint8Array.of(value)), disks: 0 });
  }
}

class Read extends RoutedRequest implements OrderedRead {
  outcome: RequestOutcome | undefined;
  readonly #reads: Reads;

  constructor(reads: Reads) {
    super({ arc: 0, body: Uint8Array.of(1), writes: false, level: 'strict' }, 3000);
    this.#reads = reads;
  }

  onEnd(outcome: RequestOutcome): void {
    this.#reads.order.onEnd(this, outcome);
  }

  deliver(outcome: RequestOutcome): void {
    this.#reads.delivered.push(outcome.outcome === 'answered' ? (outcome.reply.view()[0] ?? 0) : outcome.outcome);
  }
}

test('reads that ran on arrival are not repeated, whatever the order of their outcomes', () => {
  const reads = new Reads();
  reads.answer(2, 3);
  reads.answer(0, 1);
  reads.answer(1, 2);
  assert.deepEqual([reads.delivered, reads.sent.length], [[1, 2, 3], 3]);
});

for (const [what, facts] of [
  ['delayed', { wasDelayed: true }],
  ['sent again', { attempt: 2 }],
] as const) {
  test(`the reads behind one that was ${what} are repeated one at a time, with its deadline`, () => {
    const reads = new Reads();
    reads.answer(1, 1);
    reads.answer(0, 2, { ...facts, deadlineMs: 9000 });
    reads.answer(2, 1);
    assert.deepEqual([reads.delivered, reads.sent.length, reads.order.isOpen], [[2], 4, false]);
    reads.answer(3, 3);
    reads.answer(4, 4);
    assert.deepEqual(reads.delivered, [2, 3, 4]);
    assert.equal(reads.sent[4]?.deadlineMs, 9000);
  });
}

test('a read that has failed causes no repetition', () => {
  const reads = new Reads();
  reads.answer(1, 1);
  reads.answer(2, 2);
  Object.assign(reads.sent[0] ?? assert.fail(), { attempt: 2 }).onEnd({ outcome: 'unknown', text: '' });
  assert.deepEqual([reads.delivered, reads.sent.length], [['unknown', 1, 2], 3]);
});
