/** Encodes a client command as a RESP array of bulk strings. Each argument is copied once, into a single array. */
import { copyBytes } from '@torc/base/bytes';

export const ARRAY = 0x2a;
export const BULK = 0x24;

/**
 * Encodes a command as a RESP array. String arguments must be ASCII, so pass keys and values as bytes. The array from
 * `allocate` need not be zeroed.
 */
export function encodeRespCommand(
  args: readonly (string | Uint8Array)[],
  allocate: (length: number) => Uint8Array = (length) => new Uint8Array(length),
): Uint8Array {
  let size = headerBytes(args.length);
  for (const { length } of args) size += headerBytes(length) + length + 2;
  const bytes = allocate(size);
  let at = writeHeader(bytes, 0, ARRAY, args.length);
  for (const arg of args) {
    at = writeHeader(bytes, at, BULK, arg.length);
    if (typeof arg === 'string') for (let i = 0; i < arg.length; i += 1) bytes[at + i] = arg.charCodeAt(i) & 0x7f;
    else copyBytes(arg, 0, arg.length, bytes, at);
    at = writeLineEnd(bytes, at + arg.length);
  }
  return bytes;
}

/** The size of a type byte, the digits of `count`, and CRLF. */
function headerBytes(count: number): number {
  let size = 4;
  for (let power = 10; power <= count; power *= 10) size += 1;
  return size;
}

export function writeHeader(bytes: Uint8Array, at: number, type: number, count: number): number {
  const end = at + headerBytes(count) - 2;
  bytes[at] = type;
  for (let i = end - 1, rest = count; i > at; i -= 1, rest = Math.floor(rest / 10)) bytes[i] = 0x30 + (rest % 10);
  return writeLineEnd(bytes, end);
}

export function writeLineEnd(bytes: Uint8Array, at: number): number {
  bytes[at] = 0x0d;
  bytes[at + 1] = 0x0a;
  return at + 2;
}
