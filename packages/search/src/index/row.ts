/**
 * A row: all that one index knows about one document. It decodes without its schema. Numbers are little-endian.
 *
 *     row     = nothing | 0x00 | header section*          the first two are pending rows
 *     header  = version:u8 failed:u8 validUntilMs:u64 length:f64 maxFrequency:f64
 *     section = field:u8 size:u32 entry*
 *     entry   = kind:u8 size:varint bytes
 *
 * A section begins with the field's sort value, if it has one. Words keep their order, and each stem follows its word.
 * The sections of vectors come last, so that other queries do not touch their bytes.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { latin1Text, readF64, readU32, readU53, writeF64, writeLatin1, writeU32, writeU53 } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { LAST_TERM_KIND, ROW_FAILED_AT, ROW_HEADER_BYTES, ROW_VALID_UNTIL_AT, ROW_VERSION } from '@torc/base/row-terms';
import { refuse } from '../errors.ts';
import { MAX_ROW_STEPS } from '../limits.ts';

/** A word or a tag. */
export const WORD = 1;
/** The stem of the preceding word, if the two differ. */
export const STEM = 2;
/** A number or a geohash, in sortable bytes. */
export const NUMBER = 3;
/** Marks an `INDEXMISSING` field that the document lacks. It is the last kind of entry that gives a term. */
export const MISSING: number = LAST_TERM_KIND;
/** Separates the texts of a JSON array, so that no phrase spans two of them. */
export const GAP = 5;
export const VECTOR = 6;
export const SORT_TEXT = 7;
/** A sort value in the sortable bytes of `NUMBER`. */
export const SORT_NUMBER = 8;
/** Stands for a sort value that must be read from the document. */
export const SORT_OMITTED = 9;

export const PENDING_ROW: Uint8Array = new Uint8Array(0);
/** Stays pending until its document changes, because the row is too large, or the document exceeds a limit. */
export const UNSTORABLE_ROW: Uint8Array = Uint8Array.of(0);

export interface RowHeader {
  /** Whether a value has the wrong type. The document is then not in the index, and its row has no sections. */
  readonly hasFailed: boolean;
  /** The earliest expiry of the key or an indexed field, or 0 if there is none. The row is outdated from then on. */
  readonly validUntilMs: number;
  /** The number of words, each multiplied by the weight of its field. */
  readonly length: number;
  /** The share of `length` that belongs to the most frequent word. */
  readonly maxFrequency: number;
}

const LENGTH_AT = 10;
const MAX_FREQUENCY_AT = 18;
const SECTION_HEADER_BYTES = 5;

/** A view of a row that is not pending, with one cursor over its entries. A malformed row throws a `CodecError`. */
export class Row implements RowHeader {
  readonly bytes: Uint8Array;
  /** The current entry's kind, and the span of its bytes. */
  kind = 0;
  start = 0;
  end = 0;
  readonly #rowStart: number;
  readonly #rowEnd: number;
  #sectionEnd = 0;
  #stepCount = 0;

  constructor(bytes: Uint8Array, start = 0, end: number = bytes.length) {
    if (end - start < ROW_HEADER_BYTES || bytes[start] !== ROW_VERSION)
      throw new CodecError('a search row has a bad header');
    this.bytes = bytes;
    this.#rowStart = start;
    this.#rowEnd = end;
  }

  get hasFailed(): boolean {
    return this.bytes[this.#rowStart + ROW_FAILED_AT] !== 0;
  }

  get validUntilMs(): number {
    return readU53(this.bytes, this.#rowStart + ROW_VALID_UNTIL_AT);
  }

  get length(): number {
    return readF64(this.bytes, this.#rowStart + LENGTH_AT);
  }

  get maxFrequency(): number {
    return readF64(this.bytes, this.#rowStart + MAX_FREQUENCY_AT);
  }

  /** Yields the number of each field that has a section, with the cursor before its first entry. */
  *fields(): Generator<number, void, void> {
    for (let at = this.#rowStart + ROW_HEADER_BYTES; at < this.#rowEnd; at = this.#sectionEnd) yield this.#enter(at);
  }

  /** Moves the cursor before the first entry of a field. */
  seek(field: number): void {
    for (let at = this.#rowStart + ROW_HEADER_BYTES; at < this.#rowEnd; at = this.#sectionEnd) {
      if (this.#enter(at) === field) return;
    }
    this.end = this.#sectionEnd;
  }

  /** Moves to the next entry of the field, or returns false if there is none. */
  next(): boolean {
    const { bytes } = this;
    let at = this.end;
    if (at >= this.#sectionEnd) return false;
    this.countSteps(1);
    this.kind = bytes[at] as number;
    let size = 0;
    for (let scale = 1, byte = 0x80; byte > 0x7f; scale *= 0x80) {
      at += 1;
      byte = bytes[at] ?? 0;
      size += (byte & 0x7f) * scale;
    }
    this.start = at + 1;
    this.end = this.start + size;
    if (!(this.end <= this.#sectionEnd)) throw new CodecError('an entry of a search row exceeds its section');
    return true;
  }

  /** Bounds the work on this row. Each request needs its own `Row`. */
  countSteps(count: number): void {
    this.#stepCount += count;
    if (this.#stepCount > MAX_ROW_STEPS) refuse('a document is too long for this query: use fewer words or patterns');
  }

  /** Returns the bytes of the current entry. */
  text(maxBytes: number = Number.POSITIVE_INFINITY): string {
    return latin1Text(this.bytes, this.start, Math.min(this.end, this.start + maxBytes));
  }

  #enter(at: number): number {
    this.end = at + SECTION_HEADER_BYTES;
    this.#sectionEnd = this.end + readU32(this.bytes, at + 1);
    if (!(this.#sectionEnd <= this.#rowEnd)) throw new CodecError('a section of a search row exceeds the row');
    return this.bytes[at] as number;
  }
}

export class RowWriter {
  readonly #writer = new ByteWriter(256, ROW_HEADER_BYTES);
  #field = -1;
  #sectionStart = 0;

  get sizeBytes(): number {
    return this.#writer.end;
  }

  /** The entries of one field must be added together. */
  add(field: number, kind: number, value: string | Uint8Array = ''): void {
    const writer = this.#writer;
    if (field !== this.#field) {
      this.#field = field;
      writer.u8(field);
      writer.u32(0);
      this.#sectionStart = writer.end;
    }
    writer.u8(kind);
    writer.varint(value.length);
    const at = writer.grow(value.length);
    if (typeof value === 'string') writeLatin1(writer.bytes, at, value);
    else writer.bytes.set(value, at);
    writeU32(writer.bytes, this.#sectionStart - 4, writer.end - this.#sectionStart);
  }

  finish({ hasFailed, validUntilMs, length, maxFrequency }: RowHeader): Uint8Array {
    const { bytes } = this.#writer;
    bytes[0] = ROW_VERSION;
    bytes[ROW_FAILED_AT] = Number(hasFailed);
    writeU53(bytes, ROW_VALID_UNTIL_AT, validUntilMs);
    writeF64(bytes, LENGTH_AT, length);
    writeF64(bytes, MAX_FREQUENCY_AT, maxFrequency);
    return this.#writer.written;
  }
}
