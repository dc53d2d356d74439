/**
 * Converts keys and values to bytes. A string is encoded as UTF-8, without normalization. A string with an unpaired
 * surrogate has no UTF-8 encoding and is rejected, because two different keys could otherwise become the same bytes.
 */
import { types } from 'node:util';
import { TorcError } from './errors.ts';

/** A key or a value. A string is encoded as UTF-8. */
export type Bytes = string | Uint8Array;

/**
 * The type of returned keys and values: Node's `Buffer`, or `PlainBuffer` in a project that is compiled without Node's
 * type definitions.
 */
export type NodeBuffer = typeof globalThis extends { Buffer: { isBuffer(value: unknown): value is infer Known } }
  ? Known
  : PlainBuffer;

/** The subset of `Buffer` that is needed to decode a value as text. */
export interface PlainBuffer extends Uint8Array {
  /** Decodes the bytes. Default encoding: UTF-8. */
  toString(encoding?: 'utf8' | 'latin1' | 'hex' | 'base64' | 'base64url', from?: number, to?: number): string;
}

const LONE_SURROGATE = /[\ud800-\udbff](?![\udc00-\udfff])|(?<![\ud800-\udbff])[\udc00-\udfff]/;

/** Returns a copy, so the caller may modify its array afterwards. */
export function bytesOf(
  what: 'key' | 'value' | 'id' | 'prefix' | 'argument' | 'script' | 'channel' | 'message' | 'field' | 'member',
  bytes: Bytes,
): Uint8Array {
  if (typeof bytes === 'string') {
    if (LONE_SURROGATE.test(bytes))
      throw new TorcError('invalid', `the ${what} contains an unpaired surrogate, so it cannot be encoded as UTF-8`);
    return Buffer.from(bytes, 'utf8');
  }
  if (isByteArray(bytes)) return new Uint8Array(bytes);
  throw new TorcError('invalid', `the ${what} must be a string or a Uint8Array`);
}

/** Also recognizes an array from another realm. Under Jest, Node's own `Buffer` can be one. */
export function isByteArray(value: unknown): value is Uint8Array {
  return value instanceof Uint8Array || types.isUint8Array(value);
}

/** Wraps the bytes in a `Buffer` without copying them. */
export function bufferOf(bytes: Uint8Array): NodeBuffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Encodes bytes losslessly as a string, for use as a `Map` key. */
export function bytesToMapKey(bytes: Uint8Array): string {
  return bufferOf(bytes).toString('latin1');
}

/** Decodes UTF-8. Returns `undefined` for other bytes, which decoding would replace. */
export function utf8TextOf(bytes: Uint8Array): string | undefined {
  const text = bufferOf(bytes).toString();
  return text.includes('\ufffd') && !Buffer.from(text).equals(bytes) ? undefined : text;
}
