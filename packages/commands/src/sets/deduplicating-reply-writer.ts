/**
 * Writes members to a reply, each at most once. Its hash table refers to the bytes in the reply, so the reply limit
 * also bounds the table.
 */
import { equalBytes } from '@torc/base/bytes';
import { halfSipHash13 } from '@torc/base/hash';
import type { ByteSpan } from '@torc/collections/pages/span';
import type { Call } from '../call.ts';
import { replyWithBulkString } from '../collection-access.ts';

const FIRST_SLOTS = 16;
const MAX_LOAD = 0.75;

export class DeduplicatingReplyWriter {
  count = 0;
  readonly #call: Call;
  /** Random seeds keep clients from constructing collisions. */
  readonly #seed0: number;
  readonly #seed1: number;
  /** A slot holds 1 more than the offset of a bulk string within the command's reply, or 0 if it is free. */
  #offsets = new Int32Array(FIRST_SLOTS);
  #hashes = new Int32Array(FIRST_SLOTS);

  constructor(call: Call) {
    this.#call = call;
    this.#seed0 = (call.server.random() * 2 ** 32) | 0;
    this.#seed1 = (call.server.random() * 2 ** 32) | 0;
  }

  add(member: ByteSpan): void {
    const { reply, replyBegin } = this.#call;
    const start = reply.end;
    replyWithBulkString(reply, member);
    const { bytes, end } = reply;
    const hash = halfSipHash13(bytes, start, end, this.#seed0, this.#seed1) | 0;
    const mask = this.#offsets.length - 1;
    for (let slot = hash & mask; this.#offsets[slot] !== 0; slot = (slot + 1) & mask) {
      if (this.#hashes[slot] !== hash) continue;
      // A bulk string starts with its length, so an equal prefix is an equal string.
      const other = replyBegin + (this.#offsets[slot] as number) - 1;
      if (equalBytes(bytes, other, other + end - start, bytes, start, end)) return reply.truncate(start);
    }
    this.#insert(hash, start - replyBegin + 1);
    this.count += 1;
    if (this.count > MAX_LOAD * this.#offsets.length) this.#grow();
  }

  #insert(hash: number, offset: number): void {
    const mask = this.#offsets.length - 1;
    let slot = hash & mask;
    while (this.#offsets[slot] !== 0) slot = (slot + 1) & mask;
    this.#offsets[slot] = offset;
    this.#hashes[slot] = hash;
  }

  #grow(): void {
    const [offsets, hashes] = [this.#offsets, this.#hashes];
    this.#offsets = new Int32Array(2 * offsets.length);
    this.#hashes = new Int32Array(2 * offsets.length);
    for (let slot = 0; slot < offsets.length; slot += 1) {
      if (offsets[slot] !== 0) this.#insert(hashes[slot] as number, offsets[slot] as number);
    }
  }
}
