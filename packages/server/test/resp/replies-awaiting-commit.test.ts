/**
 * Compares `RepliesAwaitingCommit`, which holds replies until their write batch is durable, with a naive list. Random
 * steps add replies, and seal, sync or refuse batches. At most one batch is being synced and one is open. After each
 * step, both must agree on which replies are sent, ready and waiting.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { RepliesAwaitingCommit } from '../../src/resp/connection/replies-awaiting-commit.ts';

type Step =
  | { readonly do: 'reply'; readonly on: 'nothing' | 'durable' | 'flight' | 'open'; readonly size: number }
  | { readonly do: 'seal' | 'land' | 'sync' | 'refuse' | 'stale' | 'send' };

const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      do: fc.constant('reply' as const),
      on: fc.constantFrom('nothing', 'durable', 'flight', 'open', 'open'),
      size: fc.integer({ min: 1, max: 4 }),
    }),
  },
  {
    weight: 5,
    arbitrary: fc.record({ do: fc.constantFrom('seal', 'seal', 'land', 'sync', 'refuse', 'refuse', 'stale', 'send') }),
  },
);

const ERROR = '!';

/**
 * Models the commit log's batches. Numbers increase, at most one batch is in flight, and a refused batch's number is
 * reused.
 */
class Batches {
  durable = 4;
  /** The number of the batch that is being synced, or 0 if there is none. */
  inFlight = 0;
  open = 5;
  used = false;

  named(on: 'nothing' | 'durable' | 'flight' | 'open'): number {
    if (on === 'open') this.used = true;
    return { nothing: 0, durable: this.durable, flight: this.inFlight, open: this.open }[on];
  }

  seal(): void {
    if (this.inFlight !== 0 || !this.used) return;
    this.inFlight = this.open;
    this.open += 1;
    this.used = false;
  }

  land(): void {
    this.durable = Math.max(this.durable, this.inFlight);
    this.inFlight = 0;
  }
}

/** The model: a queue of one connection's replies, each with the batch that it waits for. Replies are sent in order. */
class NaiveReplies {
  readonly list: { text: string; batch: number }[] = [];
  sent = '';

  free(durable: number): string {
    const first = this.list.findIndex(({ batch }) => batch > durable);
    return textOf(first < 0 ? this.list : this.list.slice(0, first));
  }

  send(durable: number): void {
    this.sent += this.free(durable);
    while (this.list[0] !== undefined && this.list[0].batch <= durable) this.list.shift();
  }

  /**
   * Turns the first reply that waits for `batch`, and all later replies, into errors. Returns how many were replaced.
   */
  refuse(batch: number): number {
    const first = this.list.findIndex((reply) => reply.batch === batch);
    if (first < 0) return 0;
    const voided = this.list.slice(first);
    for (const reply of voided) Object.assign(reply, { text: ERROR, batch: 0 });
    return voided.length;
  }
}

/**
 * The implementation under test: the concatenated reply text, and a `RepliesAwaitingCommit` that tracks which part may
 * be sent.
 */
class MarkedReplies {
  readonly held = new RepliesAwaitingCommit();
  text = '';
  sent = '';

  add(text: string, batch: number): void {
    const began = this.text.length;
    this.text += text;
    this.held.hold(batch, began);
  }

  send(): void {
    const bytes = this.held.sendableBytes(this.text.length);
    this.sent += this.text.slice(0, bytes);
    this.text = this.text.slice(bytes);
    this.held.shift(bytes);
  }

  refuse(batch: number): number {
    const voided = this.held.refuse(batch);
    if (voided === undefined) return 0;
    this.text = this.text.slice(0, voided.from) + ERROR.repeat(voided.replies);
    return voided.replies;
  }
}

class Run {
  readonly batches = new Batches();
  readonly naive = new NaiveReplies();
  readonly marked = new MarkedReplies();
  readonly seen: Seen;
  #replies = 0;

  constructor(seen: Seen) {
    this.seen = seen;
  }

  perform(step: Step): void {
    const { batches, naive, marked } = this;
    if (step.do === 'reply') this.#reply(batches.named(step.on), step.size);
    else if (step.do === 'seal') batches.seal();
    else if (step.do === 'land') this.#release(() => batches.land());
    else if (step.do === 'sync' && batches.inFlight === 0) {
      batches.seal();
      this.#release(() => batches.land());
    } else if (step.do === 'refuse') this.#refuse();
    else if (step.do === 'stale') assert.equal(marked.held.release(batches.durable), false);
    else if (step.do === 'send') {
      naive.send(batches.durable);
      marked.send();
    }
    this.#compare();
  }

  /** Adds a reply with unique text, so that reordering is detected. */
  #reply(batch: number, size: number): void {
    const waits = batch > this.batches.durable ? batch : 0;
    const text = `<${this.#replies}${'.'.repeat(size)}>`;
    this.#replies += 1;
    this.naive.list.push({ text, batch: waits });
    this.marked.add(text, waits);
  }

  #release(land: () => void): void {
    const before = this.naive.free(this.batches.durable).length;
    land();
    const freed = this.naive.free(this.batches.durable).length > before;
    assert.equal(this.marked.held.release(this.batches.durable), freed, 'says whether something may leave now');
    if (freed) this.seen.freed += 1;
  }

  #refuse(): void {
    if (!this.batches.used) return;
    this.batches.used = false;
    const voided = this.naive.refuse(this.batches.open);
    assert.equal(this.marked.refuse(this.batches.open), voided, 'as many errors as replies');
    if (voided === 0) return;
    this.seen.refused += 1;
    if (this.marked.held.any) this.seen.refusedBehindOthers += 1;
  }

  #compare(): void {
    const { naive, marked, batches } = this;
    const free = naive.free(batches.durable);
    assert.equal(marked.sent, naive.sent);
    assert.equal(marked.text, textOf(naive.list));
    assert.equal(marked.held.sendableBytes(marked.text.length), free.length, 'what may leave');
    assert.equal(marked.held.any, free.length < marked.text.length);
  }
}

/** Counters of rare cases that the random steps must reach. */
interface Seen {
  freed: number;
  refused: number;
  refusedBehindOthers: number;
}

test('after a failed commit, wasRead() tells for each discarded reply whether its command was a read', () => {
  const held = new RepliesAwaitingCommit();
  const isRead = (n: number): boolean => n % 3 === 0;
  for (let n = 0; n < 100; n += 1) held.hold(1 + Math.floor(n / 10), n, 1, isRead(n));
  held.hold(10, 100, 0, true);
  held.release(4);
  assert.deepEqual(held.refuseAbove(5), { from: 50, replies: 50 });
  for (let n = 50; n < 100; n += 1) assert.equal(held.wasRead(100 - n), isRead(n), `reply ${n}`);
});

test('under random commits and failures, replies stay in order, and follow their commit or become errors', async () => {
  const seen: Seen = { freed: 0, refused: 0, refusedBehindOthers: 0 };
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 60, size: 'max' }), (steps) => {
      const run = new Run(seen);
      for (const each of steps) run.perform(each);
      for (const last of ['land', 'sync', 'send'] as const) run.perform({ do: last });
      assert.equal(run.marked.text, '', 'in the end everything has left');
    }),
    { numRuns: 2000 },
  );
  assert.ok(seen.freed > 1000 && seen.refused > 1000 && seen.refusedBehindOthers > 200, JSON.stringify(seen));
});

describe('replies that wait for a write batch to commit', () => {
  test('a reply that depends on no write can be sent at once if no earlier reply is waiting', () => {
    const held = new RepliesAwaitingCommit();
    held.hold(0, 0);
    assert.equal(held.any, false);
    assert.equal(held.sendableBytes(30), 30);
  });

  test('a waiting reply also delays all later replies', () => {
    const held = new RepliesAwaitingCommit();
    held.hold(7, 10);
    held.hold(0, 20);
    assert.equal(held.sendableBytes(30), 10);
    assert.equal(held.release(6), false);
    assert.equal(held.release(7), true);
    assert.equal(held.sendableBytes(30), 30);
  });

  test('a commit releases replies in order, up to the first that waits for a later batch', () => {
    const held = new RepliesAwaitingCommit();
    held.hold(7, 10);
    held.hold(8, 20);
    held.hold(7, 30);
    assert.equal(held.release(7), true);
    assert.equal(held.sendableBytes(40), 20);
    held.shift(20);
    assert.equal(held.sendableBytes(20), 0);
    assert.equal(held.release(8), true);
    assert.equal(held.any, false);
  });

  test('committing a later batch also releases the replies of earlier ones', () => {
    const held = new RepliesAwaitingCommit();
    held.hold(7, 0);
    held.hold(8, 10);
    assert.equal(held.release(8), true);
    assert.equal(held.sendableBytes(20), 20);
  });

  test('if two batches fail, newest first, the replies discarded for the older include those of the newer', () => {
    const held = new RepliesAwaitingCommit();
    held.hold(7, 10);
    held.hold(8, 20);
    held.hold(0, 30);
    assert.deepEqual(held.refuse(8), { from: 20, replies: 2 });
    assert.equal(held.sendableBytes(40), 10);
    assert.deepEqual(held.refuse(7), { from: 10, replies: 3 });
    assert.equal(held.any, false);
  });

  test('after a batch fails, replies can wait for a new batch with the same number', () => {
    const held = new RepliesAwaitingCommit();
    held.hold(7, 0);
    assert.deepEqual(held.refuse(7), { from: 0, replies: 1 });
    held.hold(7, 5);
    assert.equal(held.sendableBytes(10), 5);
    assert.equal(held.release(7), true);
  });

  test('the failure of a batch that no reply waits for discards no reply', () => {
    const held = new RepliesAwaitingCommit();
    assert.equal(held.refuse(7), undefined);
    held.hold(7, 5);
    assert.equal(held.refuse(8), undefined);
    assert.equal(held.refuse(6), undefined);
    assert.equal(held.sendableBytes(10), 5);
  });
});

function textOf(replies: readonly { readonly text: string }[]): string {
  return replies.map(({ text }) => text).join('');
}

test('replies can wait for hundreds of uncommitted batches, and are released batch by batch', () => {
  const held = new RepliesAwaitingCommit();
  for (let batch = 1; batch <= 300; batch += 1) held.hold(batch, batch * 10);
  assert.equal(held.sendableBytes(3010), 10);
  for (let batch = 1; batch <= 200; batch += 1) {
    held.release(batch);
    assert.equal(held.sendableBytes(3010), batch * 10 + 10);
  }
  held.shift(2010);
  assert.equal(held.sendableBytes(1000), 0);
  assert.deepEqual(
    held.refuseAbove(290),
    { from: 900, replies: 10 },
    'a leader that has left answers for none of these',
  );
  assert.equal(held.refuseAbove(290), undefined);
  held.release(290);
  assert.equal(held.any, false);
  assert.equal(held.sendableBytes(7), 7);
});
