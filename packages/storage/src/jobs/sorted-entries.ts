/**
 * Sorts the live entries of a memtable by key.
 *
 * Comparing two keys costs two CPU cache misses. The key prefixes are therefore collected in one sequential pass over
 * the chunks and radix-sorted, and only keys with equal prefixes are compared.
 */
import { assert } from '@torc/base/assert';
import { compareBytes, readU32BigEndian } from '@torc/base/bytes';
import { chunkOfArenaRef, FIRST_ENTRY_OFFSET, offsetOfArenaRef, arenaRefOf } from '../memtable/arena.ts';
import {
  ENTRY_HEADER_BYTES,
  entryBytes,
  isEntryReplacedOrRolledBack,
  entryKeyBytes,
} from '../memtable/entry-layout.ts';

/**
 * For sorting, each memtable entry is represented by three 32-bit words. These constants are the indexes of those
 * words.
 */
const POSITION = 0;
const BUCKET = 1;
const REF = 2;
const ROW_WORDS = 3;

const DIGIT_BITS = 11;
const DIGIT_MASK = (1 << DIGIT_BITS) - 1;

/**
 * Returns the addresses (refs) of a memtable's live entries, in key order. `count` must be the number of live entries.
 */
export function sortedEntryRefs(chunks: readonly Uint8Array[], filled: readonly number[], count: number): Int32Array {
  let rows = new Int32Array(count * ROW_WORDS);
  let spare = new Int32Array(rows.length);
  const end = chunks.reduce((to, bytes, chunk) => noteEntries(bytes, chunk, filled[chunk] as number, rows, to), 0);
  assert(end === rows.length, 'a memtable must have one live entry per key');
  for (const word of [POSITION, BUCKET]) {
    for (let shift = 0; shift < (word === BUCKET ? 16 : 32); shift += DIGIT_BITS) {
      scatter(rows, spare, word, shift, digitStarts(rows, word, shift));
      [rows, spare] = [spare, rows];
    }
  }
  return refsOf(rows, chunks, spare.subarray(0, count));
}

function noteEntries(bytes: Uint8Array, chunk: number, end: number, rows: Int32Array, first: number): number {
  let row = first;
  for (let at = FIRST_ENTRY_OFFSET; at < end; at += entryBytes(bytes, at)) {
    if (isEntryReplacedOrRolledBack(bytes, at)) continue;
    rows[row + POSITION] = readU32BigEndian(bytes, at + ENTRY_HEADER_BYTES + 2);
    rows[row + BUCKET] = readU32BigEndian(bytes, at + ENTRY_HEADER_BYTES) >>> 16;
    rows[row + REF] = arenaRefOf(chunk, at);
    row += ROW_WORDS;
  }
  return row;
}

/** Returns the output offset for each value of one radix digit (the prefix sums of a counting sort). */
function digitStarts(rows: Int32Array, word: number, shift: number): Int32Array {
  const starts = new Int32Array(DIGIT_MASK + 2);
  for (let at = word; at < rows.length; at += ROW_WORDS) {
    (starts[(((rows[at] as number) >>> shift) & DIGIT_MASK) + 1] as number) += ROW_WORDS;
  }
  for (let digit = 1; digit <= DIGIT_MASK; digit += 1) (starts[digit] as number) += starts[digit - 1] as number;
  return starts;
}

function scatter(rows: Int32Array, into: Int32Array, word: number, shift: number, starts: Int32Array): void {
  for (let at = 0; at < rows.length; at += ROW_WORDS) {
    const digit = ((rows[at + word] as number) >>> shift) & DIGIT_MASK;
    const to = starts[digit] as number;
    starts[digit] = to + ROW_WORDS;
    for (let i = 0; i < ROW_WORDS; i += 1) into[to + i] = rows[at + i] as number;
  }
}

/**
 * Fills `refs` with the addresses of the memtable entries in key order. `rows` is already sorted by hash ring position,
 * so only entries with the same position need their full keys compared.
 */
function refsOf(rows: Int32Array, chunks: readonly Uint8Array[], refs: Int32Array): Int32Array {
  const compare = (a: number, b: number): number => compareEntries(chunks, a, b);
  for (let from = 0, end = 1; end <= refs.length; end += 1) {
    refs[end - 1] = rows[(end - 1) * ROW_WORDS + REF] as number;
    if (end < refs.length && rows[end * ROW_WORDS + POSITION] === rows[from * ROW_WORDS + POSITION]) continue;
    if (end - from > 1) refs.subarray(from, end).sort(compare);
    from = end;
  }
  return refs;
}

function compareEntries(chunks: readonly Uint8Array[], a: number, b: number): number {
  const aBytes = chunks[chunkOfArenaRef(a)] as Uint8Array;
  const bBytes = chunks[chunkOfArenaRef(b)] as Uint8Array;
  const aKey = offsetOfArenaRef(a) + ENTRY_HEADER_BYTES;
  const bKey = offsetOfArenaRef(b) + ENTRY_HEADER_BYTES;
  const aEnd = aKey + entryKeyBytes(aBytes, offsetOfArenaRef(a));
  return compareBytes(aBytes, aKey, aEnd, bBytes, bKey, bKey + entryKeyBytes(bBytes, offsetOfArenaRef(b)));
}
