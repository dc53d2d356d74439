/**
 * The fields of which `codec.ts` builds its encodings. One function describes a value to a `FieldSink`, which either
 * counts or writes its bytes.
 *
 * The combinators of `@torc/wire/peer/fields` would be shorter. But all their structures share one loop, whose property
 * accesses and calls V8 cannot specialise, and a command may have a step for each of its keys.
 */
import { assert } from '@torc/base/assert';
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { equalBytes, latin1Text, writeLatin1 } from '@torc/base/bytes';
import { text } from '@torc/wire/peer/fields';
import { requireLengthWithinPeerLimit } from '@torc/wire/peer/limits';

const BOOLEANS = [false, true] as const;

export interface FieldSink {
  u8(value: number): void;
  u32(value: number): void;
  u53(value: number): void;
  f64(value: number): void;
  flag(value: boolean): void;
  /** A u32 length, then one byte for each character. */
  name(value: string): void;
  /** A u32 length, then the bytes. */
  blob(value: Uint8Array): void;
  text(value: string): void;
}

export class FieldSizer implements FieldSink {
  sizeBytes = 0;

  u8(): void {
    this.sizeBytes += 1;
  }

  u32(): void {
    this.sizeBytes += 4;
  }

  u53(): void {
    this.sizeBytes += 8;
  }

  f64(): void {
    this.sizeBytes += 8;
  }

  flag(): void {
    this.sizeBytes += 1;
  }

  name(value: string): void {
    this.sizeBytes += 4 + value.length;
  }

  blob(value: Uint8Array): void {
    this.sizeBytes += 4 + value.length;
  }

  text(value: string): void {
    this.sizeBytes += text.bytes(value);
  }
}

export class FieldWriter extends ByteWriter implements FieldSink {
  override u32(value: number): void {
    assert(value >>> 0 === value, 'a numeric message field is out of range');
    super.u32(value);
  }

  override u53(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, 'a numeric message field is out of range');
    super.u53(value);
  }

  flag(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  name(value: string): void {
    super.u32(value.length);
    const at = this.grow(value.length);
    writeLatin1(this.bytes, at, value);
  }

  blob(value: Uint8Array): void {
    super.u32(requireLengthWithinPeerLimit('messageBytes', value.length));
    this.raw(value);
  }

  text(value: string): void {
    text.write(this, value);
  }
}

export class FieldReader extends ByteReader {
  #lastId = '';
  #lastIdAt = 0;

  flag(): boolean {
    return this.choice(BOOLEANS, 'flags');
  }

  name(): string {
    const length = this.u32();
    const at = this.take(length);
    return latin1Text(this.bytes, at, at + length);
  }

  /** Like `name`. The steps of a batch repeat their transaction's id, which is thus allocated and hashed only once. */
  id(): string {
    const { bytes } = this;
    const length = this.u32();
    const at = this.take(length);
    if (
      length !== this.#lastId.length ||
      !equalBytes(bytes, at, at + length, bytes, this.#lastIdAt, this.#lastIdAt + length)
    ) {
      this.#lastId = latin1Text(bytes, at, at + length);
      this.#lastIdAt = at;
    }
    return this.#lastId;
  }

  /** Returns a view, not a copy. */
  blob(): Uint8Array {
    return this.raw(requireLengthWithinPeerLimit('messageBytes', this.u32()));
  }

  text(): string {
    return text.read(this);
  }

  /** A u32 count, then the items. */
  list<T>(readItem: (reader: FieldReader) => T): T[] {
    let left = this.u32();
    if (left === 0) return [];
    // A literal has room for exactly one item. The first `push` to an empty array allocates room for 17.
    const items = [readItem(this)];
    while ((left -= 1) > 0) items.push(readItem(this));
    return items;
  }
}
