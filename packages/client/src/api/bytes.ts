/**
 * Keys and values: bytes inside, and strings where that is handy. A string stands for its UTF-8 bytes, nothing added, nothing
 * normalized. One that is no Unicode text (half of a surrogate pair) has no UTF-8 and is refused: two such keys would
 * otherwise be one.
 */
import { TorcError } from './errors.ts';

/** A string is its UTF-8 bytes. */
export type Bytes = string | Uint8Array;

/** Bytes that are read come as a `Buffer`. Where a project is compiled without Node's types, this says as much of one as reading takes. */
export type NodeBuffer = typeof globalThis extends { Buffer: { isBuffer(value: unknown): value is infer Known } }
  ? Known
  : PlainBuffer;

/** Bytes that are text on demand. */
export interface PlainBuffer extends Uint8Array {
  /** UTF-8 unless another encoding is named. */
  toString(encoding?: 'utf8' | 'latin1' | 'hex' | 'base64' | 'base64url', from?: number, to?: number): string;
}

const LONE_SURROGATE = /[\ud800-\udbff](?![\udc00-\udfff])|(?<![\ud800-\udbff])[\udc00-\udfff]/;

/** A copy: what the caller does with his array later changes nothing. */
export function bytesOf(what: 'key' | 'value' | 'id' | 'prefix', bytes: Bytes): Uint8Array {
  if (typeof bytes === 'string') {
    if (LONE_SURROGATE.test(bytes)) throw new TorcError('invalid', `a ${what} that is a string is Unicode text`);
    return Buffer.from(bytes, 'utf8');
  }
  if (bytes instanceof Uint8Array) return new Uint8Array(bytes);
  throw new TorcError('invalid', `a ${what} is a string or bytes`);
}

/** The same bytes, as what programs on Node expect. */
export function bufferOf(bytes: Uint8Array): NodeBuffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Bytes as a text that no other bytes have, for keys of maps. */
export function nameOf(bytes: Uint8Array): string {
  return bufferOf(bytes).toString('latin1');
}
