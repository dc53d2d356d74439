/** BITOP AND|OR|XOR|NOT destination key [key …]. */
import { copyBetweenDataViews, dataViewOf } from '@torc/base/bytes';
import { copyToSlab, MAX_SLAB_ARRAY_BYTES } from '@torc/base/slab';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { deleteKey, lookUpStringOrHead, writeKey } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { isPagedString, openPagedString, readPagedStringInSteps } from '../values/paged-string-reads.ts';
import { MAX_REUSED_COPY_BYTES } from '../values/rewrite.ts';

const OPERATIONS = ['and', 'or', 'xor', 'not'] as const;
type Operation = (typeof OPERATIONS)[number];

/** The number of bytes that are combined between two yields. */
const STEP_BYTES: number = 64 * 1024;

const NOTHING = new Uint8Array(0);

/** The buffer of the last large result, unless a command is using it. Allocating one costs more than filling it. */
let spare: ArrayBufferLike | undefined;
let stepWords: Int32Array | undefined;

export const bitop: CommandTableRow = {
  name: 'bitop',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [
    { flags: ['OW', 'update'], first: 2 },
    { flags: ['RO', 'access'], first: 3, last: -1 },
  ],
  since: '2.6.0',
  summary: 'Combines values bit by bit into another key and returns its length.',
  complexity: 'O(N)',
  syntax: '<AND | OR | XOR | NOT> destkey:key key ...',
  ...timeSlicedCommandHandler(function* (call) {
    const { args, next, reply } = call;
    const operation = OPERATIONS.find((word) => call.isWord(1, word));
    if (operation === undefined) return reply.error(SYNTAX_ERROR);
    if (operation === 'not' && args.count !== 4) {
      return reply.error('ERR BITOP NOT must be called with a single source key.');
    }
    const result = yield* combineSources(call, operation);
    if (result.length === 0) {
      if (deleteKey(call, 2)) notifyKeyspaceEvent(call, 'del', 2);
    } else {
      // The result is as long as the longest source.
      next.value(result, 0, result.length, 0).fromStored(result.length);
      writeKey(call, 2);
      notifyKeyspaceEvent(call, 'set', 2);
      if (result.length > MAX_SLAB_ARRAY_BYTES && result.buffer.byteLength <= MAX_REUSED_COPY_BYTES)
        spare = result.buffer;
    }
    reply.integer(result.length);
  }),
};

/** Shorter sources are padded with zeros to the length of the longest. At most two values are in memory at a time. */
function* combineSources(call: Call, operation: Operation): TimeSlicedSteps<Uint8Array> {
  let result = yield* readSource(call, 3, 0);
  let { length } = result;
  if (operation === 'not') yield* combine(operation, result, result);
  const pace = new YieldPacer();
  for (let arg = 4; arg < call.args.count; arg += 1) {
    const source = yield* readSource(call, arg, Math.min(result.length, STEP_BYTES));
    length = Math.max(length, source.length);
    // Beyond the shorter value, AND yields zeros, and the other operations yield the longer value.
    const isLonger = source.length > result.length && operation !== 'and';
    const other = isLonger ? result : source;
    result = isLonger ? source : result.subarray(0, operation === 'and' ? source.length : undefined);
    yield* combine(operation, result, other);
    if (pace.shouldYield(source.length)) yield;
  }
  if (result.length === length) return result;
  const padded = new Uint8Array(length);
  padded.set(result);
  return padded;
}

/** A value of at most `maxBorrowedBytes` is not copied. It must then be used before the next yield, and not changed. */
function* readSource(call: Call, arg: number, maxBorrowedBytes: number): TimeSlicedSteps<Uint8Array> {
  const { view } = call;
  if (!lookUpStringOrHead(call, arg)) return NOTHING;
  if (isPagedString(view)) return yield* readPagedStringInSteps(openPagedString(call, arg, call.db));
  const { bytes, valueStart, valueEnd } = view;
  if (valueEnd - valueStart <= maxBorrowedBytes) return bytes.subarray(valueStart, valueEnd);
  const length = valueEnd - valueStart;
  if (length <= MAX_SLAB_ARRAY_BYTES || spare === undefined || length > spare.byteLength)
    return copyToSlab(bytes, valueStart, valueEnd);
  const copy = new Uint8Array(spare, 0, length);
  spare = undefined;
  copyBetweenDataViews(dataViewOf(bytes), valueStart, valueEnd, dataViewOf(copy), 0);
  return copy;
}

/** Changes `into`, as far as both values reach. */
function* combine(operation: Operation, into: Uint8Array, other: Uint8Array): TimeSlicedSteps {
  const length = Math.min(into.length, other.length);
  for (let start = 0; start < length; start += STEP_BYTES) {
    if (start > 0) yield;
    combineRange(operation, into, other, start, Math.min(length, start + STEP_BYTES));
  }
}

function combineRange(operation: Operation, into: Uint8Array, other: Uint8Array, start: number, end: number): void {
  const isLong = end - start > MAX_SLAB_ARRAY_BYTES && into.byteOffset % 4 === 0;
  const wordCount = isLong ? (end - start) >>> 2 : 0;
  if (isLong) {
    const words = new Int32Array(into.buffer, into.byteOffset + start, wordCount);
    combineWords(operation, words, other === into ? words : alignedCopyOf(other, start, wordCount));
  }
  for (let at = start + 4 * wordCount; at < end; at += 1)
    into[at] = combined(operation, into[at] as number, other[at] as number);
}

/** The copy is valid until the next call. It costs less than reading unaligned words through a `DataView`. */
function alignedCopyOf(bytes: Uint8Array, start: number, wordCount: number): Int32Array {
  stepWords ??= new Int32Array(STEP_BYTES / 4);
  copyBetweenDataViews(dataViewOf(bytes), start, start + 4 * wordCount, new DataView(stepWords.buffer), 0);
  return stepWords;
}

/** Each operation has its own loop, to keep the test of `operation` out of the inner loop. */
function combineWords(operation: Operation, a: Int32Array, b: Int32Array): void {
  const { length } = a;
  if (operation === 'and') for (let at = 0; at < length; at += 1) a[at] = (a[at] as number) & (b[at] as number);
  else if (operation === 'or') for (let at = 0; at < length; at += 1) a[at] = (a[at] as number) | (b[at] as number);
  else if (operation === 'xor') for (let at = 0; at < length; at += 1) a[at] = (a[at] as number) ^ (b[at] as number);
  else for (let at = 0; at < length; at += 1) a[at] = ~(b[at] as number);
}

function combined(operation: Operation, a: number, b: number): number {
  return operation === 'and' ? a & b : operation === 'or' ? a | b : operation === 'xor' ? a ^ b : ~b;
}
