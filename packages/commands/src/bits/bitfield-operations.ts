/** The integers of BITFIELD: 1 to 64 bits (63 if unsigned) at any bit offset. Bigints keep them exact. */
import { ByteSpan } from '@torc/collections/pages/span';
import { PagedString } from '@torc/collections/types/paged-string';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import { parseInt64 } from '../values/int64.ts';
import { parseBitOffsetArg } from './bit-strings.ts';

export type Overflow = 'wrap' | 'sat' | 'fail';

export interface BitfieldOperation {
  readonly kind: 'get' | 'set' | 'incrby';
  readonly signed: boolean;
  readonly width: number;
  readonly offset: number;
  readonly value: bigint;
  readonly overflow: Overflow;
}

const LETTER_I = 0x69;
const LETTER_U = 0x75;

const BAD_TYPE = 'ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.';
const BAD_OFFSET = 'ERR bit offset is not an integer or out of range';

/** Parses the operations from argument 2 on. A string result is an error reply. */
export function* parseOperations(call: Call, readsOnly: boolean): TimeSlicedSteps<BitfieldOperation[] | string> {
  const { count } = call.args;
  const steps: BitfieldOperation[] = [];
  let overflow: Overflow = 'wrap';
  const pace = new YieldPacer();
  for (let at = 2; at < count;) {
    if (pace.shouldYield(0)) yield;
    const left = count - at - 1;
    if (call.isWord(at, 'overflow') && left >= 1) {
      const found = (['wrap', 'sat', 'fail'] as const).find((word) => call.isWord(at + 1, word));
      if (found === undefined) return 'ERR Invalid OVERFLOW type specified';
      overflow = found;
      at += 2;
      continue;
    }
    const step = parseOperation(call, at, left, overflow);
    if (typeof step === 'string') return step;
    if (readsOnly && step.kind !== 'get') return 'ERR BITFIELD_RO only supports the GET subcommand';
    steps.push(step);
    at += step.kind === 'get' ? 3 : 4;
  }
  return steps;
}

function parseOperation(call: Call, at: number, left: number, overflow: Overflow): BitfieldOperation | string {
  let kind: BitfieldOperation['kind'];
  if (call.isWord(at, 'get') && left >= 2) kind = 'get';
  else if (call.isWord(at, 'set') && left >= 3) kind = 'set';
  else if (call.isWord(at, 'incrby') && left >= 3) kind = 'incrby';
  else return SYNTAX_ERROR;
  const { bytes, starts, ends } = call.args;
  const letter = bytes[starts[at + 1] as number];
  const signed = letter === LETTER_I;
  const digits =
    signed || letter === LETTER_U ? parseInt64(bytes, (starts[at + 1] as number) + 1, ends[at + 1] as number) : 0;
  const width = Number(digits ?? 0);
  if (width < 1 || width > (signed ? 64 : 63)) return BAD_TYPE;
  const offset = parseBitOffsetArg(call, at + 2, width);
  if (offset === undefined) return BAD_OFFSET;
  const value = kind === 'get' ? 0 : call.int64(at + 3);
  if (value === undefined) return NOT_AN_INTEGER;
  return { kind, signed, width, offset, value: BigInt(value), overflow };
}

/** Returns the value length that the steps' writes require, or 0 if they write nothing. */
export function byteLengthNeededForWrites(steps: readonly BitfieldOperation[]): number {
  let bytes = 0;
  for (const { kind, offset, width } of steps) {
    if (kind !== 'get') bytes = Math.max(bytes, Math.floor((offset + width - 1) / 8) + 1);
  }
  return bytes;
}

/**
 * Applies the steps to `value` in order, and writes the result of each, or a null after an overflow. Returns whether
 * any step changed the value.
 */
export function* applyOperations(
  reply: ReplyBuffer,
  value: Uint8Array | PagedString,
  steps: readonly BitfieldOperation[],
): TimeSlicedSteps<boolean> {
  let isChanged = false;
  const pace = new YieldPacer();
  reply.array(steps.length);
  for (const step of steps) {
    // For a paged string, `bytes` is a copy of only the field's bytes, and `start` is their offset in the string.
    const start = value instanceof PagedString ? Math.floor(step.offset / 8) : 0;
    const bytes = value instanceof PagedString ? readBytesOfField(value, step) : value;
    const before = readField(bytes, -start, step);
    const after = valueAfter(before, step);
    if (after === undefined) reply.null();
    else reply.int64(step.kind === 'incrby' ? after : before);
    if (after !== undefined && after !== before) {
      writeField(bytes, -start, step, before, after);
      if (value instanceof PagedString) value.write(start, ByteSpan.of(bytes));
      isChanged = true;
    }
    if (pace.shouldYield(0)) yield;
  }
  return isChanged;
}

/** Returns whether `applyOperations` would change these bytes. */
export function* changesAnyField(bytes: Uint8Array, steps: readonly BitfieldOperation[]): TimeSlicedSteps<boolean> {
  const pace = new YieldPacer();
  for (const step of steps) {
    const before = readField(bytes, 0, step);
    if ((valueAfter(before, step) ?? before) !== before) return true;
    if (pace.shouldYield(0)) yield;
  }
  return false;
}

function readBytesOfField(value: PagedString, { offset, width }: BitfieldOperation): Uint8Array {
  const start = Math.floor(offset / 8);
  const bytes = new Uint8Array(Math.ceil((offset + width) / 8) - start);
  for (let at = 0; at < bytes.length; at += 1) bytes[at] = value.byteAt(start + at);
  return bytes;
}

/** Returns `undefined` if the step fails. */
function valueAfter(before: bigint, step: BitfieldOperation): bigint | undefined {
  return step.kind === 'get' ? before : fit(wantedValue(before, step), step);
}

function wantedValue(before: bigint, { kind, signed, value }: BitfieldOperation): bigint {
  if (kind === 'incrby') return before + value;
  // As in Redis, the operand of an unsigned SET is read as an unsigned 64-bit integer.
  return signed ? value : BigInt.asUintN(64, value);
}

/** Here and below, byte n of the string is `bytes[start + n]`. `start` is negative if `bytes` lacks the first bytes. */
function readField(bytes: Uint8Array, start: number, { signed, width, offset }: BitfieldOperation): bigint {
  let value = 0n;
  for (let bit = offset - (offset % 8); bit < offset + width; bit += 8)
    value = (value << 8n) | BigInt(bytes[start + bit / 8] ?? 0);
  value >>= BigInt(bitsAfter(offset + width));
  return signed ? BigInt.asIntN(width, value) : BigInt.asUintN(width, value);
}

function writeField(bytes: Uint8Array, start: number, step: BitfieldOperation, before: bigint, after: bigint): void {
  const end = step.offset + step.width;
  let flipped = BigInt.asUintN(step.width, before ^ after) << BigInt(bitsAfter(end));
  for (let at = start + Math.ceil(end / 8) - 1; flipped !== 0n; at -= 1, flipped >>= 8n)
    (bytes[at] as number) ^= Number(flipped & 0xffn);
}

/** The number of bits from an offset to the next whole byte. */
function bitsAfter(offset: number): number {
  return -offset & 7;
}

/** Applies the overflow mode. Returns `undefined` if the step fails. */
function fit(value: bigint, { signed, width, overflow }: BitfieldOperation): bigint | undefined {
  const max = signed ? (1n << BigInt(width - 1)) - 1n : (1n << BigInt(width)) - 1n;
  const min = signed ? -(1n << BigInt(width - 1)) : 0n;
  if (value >= min && value <= max) return value;
  if (overflow === 'fail') return undefined;
  if (overflow === 'sat') return value > max ? max : min;
  return signed ? BigInt.asIntN(width, value) : BigInt.asUintN(width, value);
}
