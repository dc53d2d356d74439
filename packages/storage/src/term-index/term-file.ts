/**
 * A *term file* lists the rows that one table holds for one database by their terms
 * (`docs/internals/formats/index-rows.md`). It is itself a table. Its rows are divided into segments, each of which was
 * sorted in memory, and a list into chunks.
 *
 *     key    = bucket | segment (u32) | index id (7 bytes) | term | 0x00 0x00 | chunk (u32)
 *     value  = count:varint difference:varint*
 *
 * A zero in the term is written as 0x00 0xff, which keeps the order. `count` is the number of addresses in this chunk
 * and the later ones. The first address of a chunk is written as its difference from 0.
 */
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { compareBytes, latin1Text, readU32BigEndian, writeLatin1, writeU32BigEndian } from '@torc/base/bytes';
import type { EagerSteps } from '@torc/base/eager';
import { RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import { ABSENT_RECORD } from '../absent-record.ts';
import { CURSOR_AT_END, CURSOR_NEEDS_DISK_READ, type Cursor } from '../cursor.ts';
import { KEY_PREFIX_BYTES, writeKeyPrefix } from '../key.ts';
import type { BlockSource } from '../sstable/block-source.ts';
import type { Table } from '../sstable/table.ts';
import { TableCursor } from '../sstable/table-cursor.ts';
import type { TableWriter } from '../sstable/table-writer.ts';
import { MAX_COUNTED_TERMS, type Postings, TERM_COST, type TermRange, type TermSegment } from './postings.ts';

const CHUNK_ADDRESSES = 512;
const KEY_SUFFIX_BYTES = 6;
const PIECE_BYTES: number = 64 * 1024;
/** A reader pauses after this cost. */
const PAUSE_COST = 16_384;

/** A table needs a record header in each entry. This one has no meaning. */
const HEADER = ABSENT_RECORD.subarray(0, RECORD_HEADER_BYTES);

/** The rows must have been added in the order of their keys. Yields the sizes of the pieces that it has written. */
export function* writeSegment(
  postings: Postings,
  bucket: number,
  segment: number,
  writer: TableWriter,
): Generator<number, void, void> {
  const [key, record] = [new ByteWriter(), new ByteWriter()];
  let pieceBytes = 0;
  for (const { indexPrefix, terms, listOf } of postings.sorted()) {
    for (const term of terms) {
      const list = listOf(term);
      writeTermKey(key, bucket, segment, indexPrefix, term);
      for (let first = 0; first < list.length; first += CHUNK_ADDRESSES) {
        writeU32BigEndian(key.bytes, key.end - 4, first / CHUNK_ADDRESSES);
        record.end = 0;
        record.raw(HEADER);
        record.varint(list.length - first);
        for (let at = first; at < Math.min(list.length, first + CHUNK_ADDRESSES); at += 1)
          record.varint((list[at] as number) - (at === first ? 0 : (list[at - 1] as number)));
        writer.add(key.bytes, 0, key.end, record.bytes, 0, record.end);
        pieceBytes += key.end + record.end;
      }
      if (pieceBytes < PIECE_BYTES) continue;
      yield pieceBytes;
      pieceBytes = 0;
    }
  }
}

/** Writes the key of a term's first chunk. */
function writeTermKey(key: ByteWriter, bucket: number, segment: number, indexPrefix: string, term: string): void {
  const text = `${indexPrefix}${term.replaceAll('\0', '\0\xff')}\0\0\0\0\0\0`;
  key.end = 0;
  key.grow(KEY_PREFIX_BYTES + text.length);
  writeKeyPrefix(key.bytes, 0, bucket, segment);
  writeLatin1(key.bytes, KEY_PREFIX_BYTES, text);
}

export interface TermFileRead {
  readonly bucket: number;
  readonly indexPrefix: string;
  readonly blocks: BlockSource;
  provide(cursor: Cursor): Promise<void>;
  pause(): Promise<void>;
}

/** The segments share one cursor, so only one may be read at a time. */
export function segmentsOfFile(file: Table, read: TermFileRead): TermSegment[] {
  const cursor = new TableCursor(file, read.blocks);
  const length = readU32BigEndian(file.meta.lastKey, 2) + 1;
  return Array.from({ length }, (_, segment) => new FileSegment(cursor, segment, read));
}

const KEY = new ByteWriter();

class FileSegment implements TermSegment {
  readonly #cursor: Cursor;
  readonly #segment: number;
  readonly #read: TermFileRead;

  constructor(cursor: Cursor, segment: number, read: TermFileRead) {
    this.#cursor = cursor;
    this.#segment = segment;
    this.#read = read;
  }

  *addresses(range: TermRange, maxCost: number): EagerSteps<number[] | undefined> {
    const addresses: number[] = [];
    let cost = 0;
    yield* this.#visit(range, (chunk, isFirst) => {
      if (isFirst) cost += TERM_COST;
      if (chunk === undefined) return cost <= maxCost;
      const count = chunk.varint();
      if (isFirst) cost += count;
      if (cost > maxCost) return false;
      for (let address = 0; !chunk.isDone;) addresses.push((address += chunk.varint()));
      return true;
    });
    return cost > maxCost ? undefined : addresses;
  }

  *count(range: TermRange): EagerSteps<number> {
    const isOneTerm = range.to === `${range.from}\0`;
    let [sum, entryCount] = [0, 0];
    yield* this.#visit(range, (chunk, isFirst) => {
      if (isFirst) sum += chunk?.varint() ?? 0;
      entryCount += 1;
      return !isOneTerm && entryCount < MAX_COUNTED_TERMS;
    });
    return sum;
  }

  /** Visits the chunks until `visit` returns false. A chunk is `undefined` if the range's test rejects its term. */
  *#visit(range: TermRange, visit: (chunk: ByteReader | undefined, isFirst: boolean) => boolean): EagerSteps<void> {
    const [cursor, read] = [this.#cursor, this.#read];
    const [from, to] = [this.#keyOf(range.from), this.#keyOf(range.to)];
    for (let hasBegun = false, cost = 0; ;) {
      const code = hasBegun ? cursor.next() : cursor.seek(from, 0, from.length);
      if (code === CURSOR_NEEDS_DISK_READ) {
        yield read.provide(cursor);
        continue;
      }
      hasBegun = true;
      if (code === CURSOR_AT_END) return;
      const { keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd } = cursor;
      if (compareBytes(keyBytes, keyStart, keyEnd, to, 0, to.length) >= 0) return;
      const termAt = keyStart + KEY_PREFIX_BYTES + read.indexPrefix.length;
      const isAccepted =
        range.accepts?.(latin1Text(keyBytes, termAt, keyEnd - KEY_SUFFIX_BYTES).replaceAll('\0\xff', '\0')) ?? true;
      const chunk = isAccepted
        ? new ByteReader('term file', recordBytes, recordStart + RECORD_HEADER_BYTES, recordEnd)
        : undefined;
      if (!visit(chunk, readU32BigEndian(keyBytes, keyEnd - 4) === 0)) return;
      cost += TERM_COST + (recordEnd - recordStart) / 8;
      if (cost < PAUSE_COST) continue;
      cost = 0;
      yield read.pause();
    }
  }

  #keyOf(term: string): Uint8Array {
    writeTermKey(KEY, this.#read.bucket, this.#segment, this.#read.indexPrefix, term);
    return KEY.bytes.slice(0, KEY.end);
  }
}
