/**
 * The fields of a message, written in order into bytes that are large enough.
 *
 * A number out of its range is a bug: an `InvariantError`. A length beyond its limit depends on data: a `CodecError`.
 */
import { assert } from '@torc/base/assert';
import { ByteWriter } from '@torc/base/byte-writer';
import { PEER_LIMITS, tooLong, type PeerLimit } from './limits.ts';
import type { Reply, Request } from './messages.ts';

/** Id and remaining ms. */
export const REQUEST_BYTES = 8;
/** The id. */
export const REPLY_BYTES = 4;

const FIRST_PRINTABLE = 0x20;
const LAST_PRINTABLE = 0x7e;
const QUESTION_MARK = 0x3f;

export class Writer extends ByteWriter {
  override u8(value: number): void {
    assert(value === (value & 0xff), 'a number of a message is not a u8');
    super.u8(value);
  }

  override u16(value: number): void {
    assert(value === (value & 0xffff), 'a number of a message is not a u16');
    super.u16(value);
  }

  override u32(value: number): void {
    assert(value === value >>> 0, 'a number of a message is not a u32');
    super.u32(value);
  }

  override u53(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, 'a number of a message is not a safe integer');
    super.u53(value);
  }

  /** Its place in the list in one byte, counted from 1. */
  oneOf<T>(list: readonly T[], value: T): void {
    const at = list.indexOf(value);
    assert(at >= 0, 'a message names what its format does not know');
    this.u8(at + 1);
  }

  request({ id, remainingMs }: Request): void {
    this.u32(id);
    this.u32(remainingMs);
  }

  reply({ id }: Reply): void {
    this.u32(id);
  }

  /** A length in four bytes, then the bytes. */
  blob(bytes: Uint8Array, limit: PeerLimit): void {
    if (bytes.length > PEER_LIMITS[limit]) throw tooLong(bytes.length, limit);
    this.u32(bytes.length);
    this.raw(bytes);
  }

  /** Nothing for `undefined`: a flag says whether it is there. */
  optionalBlob(bytes: Uint8Array | undefined, limit: PeerLimit): void {
    if (bytes !== undefined) this.blob(bytes, limit);
  }

  /** A length in two bytes, then printable ASCII; `?` stands for each unit that is not. */
  text(text: string): void {
    const length = textLength(text);
    this.u16(length);
    const at = this.grow(length);
    for (let i = 0; i < length; i += 1) {
      const unit = text.charCodeAt(i);
      this.bytes[at + i] = isPrintable(unit) ? unit : QUESTION_MARK;
    }
  }

  /** A length in one byte, then printable ASCII. */
  code(code: string): void {
    const { length } = code;
    assert(length > 0 && length <= PEER_LIMITS.codeBytes, 'a code is empty or too long');
    this.u8(length);
    const at = this.grow(length);
    for (let i = 0; i < length; i += 1) {
      const unit = code.charCodeAt(i);
      assert(isPrintable(unit), 'a code is not printable ASCII');
      this.bytes[at + i] = unit;
    }
  }
}

export function blobBytes(bytes: Uint8Array | undefined): number {
  return bytes === undefined ? 0 : 4 + bytes.length;
}

export function textBytes(text: string | undefined): number {
  return text === undefined ? 0 : 2 + textLength(text);
}

export function codeBytes(code: string | undefined): number {
  return code === undefined ? 0 : 1 + code.length;
}

export function isPrintable(byte: number): boolean {
  return byte >= FIRST_PRINTABLE && byte <= LAST_PRINTABLE;
}

function textLength(text: string): number {
  return Math.min(text.length, PEER_LIMITS.textBytes);
}
