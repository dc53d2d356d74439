/**
 * The fields of a message, read in order out of `[start, end)`. Whatever is wrong is a `CodecError`.
 *
 * A length is held against its limit first and against the bytes that are left next; only then is it used. Byte fields
 * are subarrays of what is read, not copies.
 */
import { printableText } from '@torc/base/bytes';
import { ByteReader } from '@torc/base/byte-reader';
import { PEER_LIMITS, tooLong, type PeerLimit } from './limits.ts';
import { isPrintable } from './writer.ts';

export class Reader extends ByteReader {
  constructor(bytes: Uint8Array, start: number, end: number) {
    super('a peer message', bytes, start, end);
  }

  /** One byte of bits, none but those of `known`. */
  flags(known: number): number {
    const flags = this.u8();
    if ((flags & ~known) !== 0) throw this.error(`unknown flags ${flags & ~known}`);
    return flags;
  }

  /** What a byte names by its place in the list, counted from 1. */
  oneOf<T>(list: readonly T[], what: string): T {
    const place = this.u8();
    const found = list[place - 1];
    if (found === undefined) throw this.error(`unknown ${what} ${place}`);
    return found;
  }

  blob(limit: PeerLimit): Uint8Array {
    return this.#range(this.u32(), limit);
  }

  text(): string {
    return this.#printable(this.u16(), 'textBytes');
  }

  code(): string {
    const length = this.u8();
    if (length === 0) throw this.error('a code is empty');
    return this.#printable(length, 'codeBytes');
  }

  #range(length: number, limit: PeerLimit): Uint8Array {
    if (length > PEER_LIMITS[limit]) throw tooLong(length, limit);
    return this.raw(length);
  }

  #printable(length: number, limit: PeerLimit): string {
    const bytes = this.#range(length, limit);
    if (!bytes.every(isPrintable)) throw this.error('a text is not printable ASCII');
    return printableText(bytes, 0, length);
  }
}
