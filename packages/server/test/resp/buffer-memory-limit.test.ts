/**
 * Tests the limit on the total buffer memory of all connections, and which connections are evicted when it is exceeded.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  BufferMemoryLimit,
  ConnectionBufferUsage,
  MAX_EVICTION_EXEMPT_BUFFER_BYTES,
  type EvictableClient,
} from '../../src/resp/connection/buffer-memory-limit.ts';

const MAX = 10 * MAX_EVICTION_EXEMPT_BUFFER_BYTES;
const LARGE = 3 * MAX_EVICTION_EXEMPT_BUFFER_BYTES;

class FakeHolder implements EvictableClient {
  readonly session = { noEvict: false };
  readonly share: ConnectionBufferUsage<FakeHolder>;
  isCut = false;
  /** Simulates a connection whose buffer has drained unnoticed. It survives an attempt to evict it. */
  isEmpty = false;

  constructor(memory: BufferMemoryLimit<FakeHolder>) {
    this.share = new ConnectionBufferUsage(memory, this);
  }

  cut(): boolean {
    this.isCut = !this.isEmpty;
    this.share.set(0, false);
    return this.isCut;
  }
}

function crowd(count: number): { memory: BufferMemoryLimit<FakeHolder>; holders: FakeHolder[] } {
  const memory = new BufferMemoryLimit<FakeHolder>(MAX, (holder) => holder.cut());
  return { memory, holders: Array.from({ length: count }, () => new FakeHolder(memory)) };
}

const cut = (holders: readonly FakeHolder[]): number[] => holders.flatMap(({ isCut }, at) => (isCut ? [at] : []));

test('above the total limit, the least recently active connections are evicted until the rest fits', () => {
  const { memory, holders } = crowd(5);
  for (const holder of holders.slice(0, 3)) holder.share.set(LARGE, true);
  holders[0]?.share.set(LARGE, true);
  assert.deepEqual(cut(holders), []);
  holders[3]?.share.set(LARGE, true);
  assert.deepEqual(cut(holders), [1], 'the first has moved again');
  assert.equal(memory.bytes, 3 * LARGE);
  holders[4]?.share.set(2 * LARGE, true);
  assert.deepEqual(cut(holders), [0, 1, 2]);
  assert.equal(memory.evictions, 3);
});

test('buffer growth does not count as client activity, so an idle connection is still evicted first', () => {
  const { holders } = crowd(3);
  for (const holder of holders.slice(0, 2)) holder.share.set(LARGE, true);
  holders[0]?.share.set(LARGE + 1, false);
  holders[2]?.share.set(2 * LARGE, true);
  assert.deepEqual(cut(holders), [0]);
});

test('exceeding the memory limit evicts neither small buffers nor the connection that has just grown', () => {
  const { memory, holders } = crowd(13);
  for (const holder of holders.slice(0, 12)) holder.share.set(MAX_EVICTION_EXEMPT_BUFFER_BYTES, true);
  holders[12]?.share.set(LARGE, true);
  assert.deepEqual(cut(holders), []);
  assert.equal(memory.bytes, 12 * MAX_EVICTION_EXEMPT_BUFFER_BYTES + LARGE);
  for (const holder of holders) holder.share.set(0, true);
  assert.equal(memory.bytes, 0);
});

test('a NO-EVICT connection is evicted last, but is not exempt', () => {
  const { holders } = crowd(4);
  (holders[0] as FakeHolder).session.noEvict = true;
  for (const holder of holders.slice(0, 3)) holder.share.set(LARGE, true);
  holders[3]?.share.set(LARGE, true);
  assert.deepEqual(cut(holders), [1]);
  holders[3]?.share.set(MAX, true);
  assert.deepEqual(cut(holders), [0, 1, 2]);
});

test('a connection whose buffer is already empty when memory runs short is not evicted', () => {
  const { memory, holders } = crowd(4);
  for (const holder of holders.slice(0, 3)) holder.share.set(LARGE, true);
  (holders[0] as FakeHolder).isEmpty = true;
  holders[3]?.share.set(LARGE, true);
  assert.deepEqual(cut(holders), []);
  assert.equal(memory.evictions, 0);
});
