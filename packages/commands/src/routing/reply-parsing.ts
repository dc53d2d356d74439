/** Parses leaders' RESP replies. They are assumed to be complete and well-formed, since Torc wrote them. */
import { assert } from '@torc/base/assert';
import { ByteRange } from '@torc/base/byte-range';
import { latin1Text } from '@torc/base/bytes';

const LF = 0x0a;
const DASH = 0x2d;
const STAR = 0x2a;
const DOLLAR = 0x24;
const EQUALS = 0x3d;
const PERCENT = 0x25;
const TILDE = 0x7e;
const ZERO = 0x30;

export function isError(reply: Uint8Array): boolean {
  return reply[0] === DASH;
}

export function isErrorReplyBytes({ bytes, start }: ByteRange): boolean {
  return bytes[start] === DASH;
}

/** Whether the RESP reply is an array. A null array does not count. */
export function isArray(reply: Uint8Array): boolean {
  return reply[0] === STAR && reply[1] !== DASH;
}

/** The first line without its type byte: a number, or the text of an error. */
export function firstLineOf(reply: Uint8Array, at = 0): string {
  const end = lineEnd(reply, at);
  return latin1Text(reply, at + 1, end - 2);
}

/** Returns the bytes of a bulk string, or `undefined` for a null. */
export function bulkStringOf(reply: Uint8Array): Uint8Array | undefined {
  const length = Number(firstLineOf(reply));
  const at = lineEnd(reply, 0);
  return length < 0 ? undefined : reply.subarray(at, at + length);
}

export function elementsOf(reply: Uint8Array): Uint8Array[] {
  return elementByteRanges(ByteRange.of(reply)).map((element) => element.view());
}

export function elementByteRanges({ bytes, words, start }: ByteRange): ByteRange[] {
  const elements: ByteRange[] = [];
  let at = lineEnd(bytes, start);
  for (let left = lengthIn(bytes, start, at); left > 0; left -= 1) {
    const end = endOf(bytes, at);
    elements.push(new ByteRange(bytes, words, at, end));
    at = end;
  }
  return elements;
}

function lineEnd(reply: Uint8Array, start: number): number {
  let at = start;
  while (at < reply.length && reply[at] !== LF) at += 1;
  assert(at < reply.length, 'a reply ends with its last line');
  return at + 1;
}

/** The length in the first line of a string or an aggregate; -1 for a null. */
function lengthIn(reply: Uint8Array, start: number, end: number): number {
  if (reply[start + 1] === DASH) return -1;
  let length = 0;
  for (let at = start + 1; at < end - 2; at += 1) length = length * 10 + (reply[at] as number) - ZERO;
  return length;
}

/** Returns the end offset of the reply that starts at `at`. */
function endOf(reply: Uint8Array, at: number): number {
  let end = at;
  for (let missing = 1; missing > 0; missing -= 1) {
    const start = end;
    const kind = reply[start];
    const isString = kind === DOLLAR || kind === EQUALS;
    end = lineEnd(reply, start);
    const length = isString || kind === STAR || kind === TILDE || kind === PERCENT ? lengthIn(reply, start, end) : -1;
    if (length < 0) continue;
    if (isString) end += length + 2;
    else missing += kind === PERCENT ? length * 2 : length;
  }
  return end;
}
