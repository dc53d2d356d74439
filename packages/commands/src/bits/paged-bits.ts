/**
 * GETBIT, SETBIT, BITCOUNT and BITPOS on a paged string. Each function answers a command that has just read its key.
 */
import { ByteSpan } from '@torc/collections/pages/span';
import type { PagedString } from '@torc/collections/types/paged-string';
import type { Call } from '../call.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import { editInPages } from '../values/paged-string-edits.ts';
import { answerFromPages, STRING_STEP_BYTES, stringLengthOf } from '../values/paged-string-reads.ts';
import { type BitRange, countBits, findBit } from './bit-strings.ts';

const NEW_BYTE = ByteSpan.of(new Uint8Array(1));

/** All commands share this buffer, so none may keep a part across a yield. */
const PART = new Uint8Array(STRING_STEP_BYTES);

/** BITPOS often ends early, so the first part of a range is small. */
const FIRST_PART_BYTES = 1024;

export function getPagedBit(call: Call, bit: number): void {
  answerFromPages(call, 1, (value) => call.reply.integer((value.byteAt(Math.floor(bit / 8)) >>> (7 - (bit % 8))) & 1));
}

/** `length` is the string's length afterwards. A string that is not paged yet moves into pages. */
export function setPagedBit(call: Call, bit: number, on: number, length: number): void {
  const grows = length > stringLengthOf(call.view);
  editInPages(call, length, (value) => {
    const at = Math.floor(bit / 8);
    const mask = 0x80 >>> (bit % 8);
    const byte = value.byteAt(at);
    const old = (byte & mask) === 0 ? 0 : 1;
    NEW_BYTE.bytes[0] = byte ^ mask;
    if (old !== on) value.write(at, NEW_BYTE);
    if (old !== on || grows) notifyKeyspaceEvent(call, 'setbit', 1);
    call.reply.integer(old);
  });
}

export function countPagedBits(call: Call, range: BitRange): void {
  answerFromPages(call, 1, (value) => replyWithCount(call, value, range));
}

function* replyWithCount(call: Call, value: PagedString, range: BitRange): TimeSlicedSteps {
  let count = 0;
  for (const { bytes, start, first, last } of partsOf(value, range, STRING_STEP_BYTES)) {
    count += countBits(bytes, start, first, last);
    if (last < range.last) yield;
  }
  call.reply.integer(count);
}

export function findPagedBit(call: Call, range: BitRange, bit: number, notFound: number): void {
  answerFromPages(call, 1, (value) => replyWithPosition(call, value, range, bit, notFound));
}

function* replyWithPosition(
  call: Call,
  value: PagedString,
  range: BitRange,
  bit: number,
  notFound: number,
): TimeSlicedSteps {
  for (const { bytes, start, first, last } of partsOf(value, range, FIRST_PART_BYTES)) {
    const found = findBit(bytes, start, first, last, bit);
    if (found >= 0) return call.reply.integer(found);
    if (last < range.last) yield;
  }
  call.reply.integer(notFound);
}

interface Part extends BitRange {
  readonly bytes: Uint8Array;
  /** The offset in `bytes` at which the string would begin. It is not positive. */
  readonly start: number;
}

/** Reads a range in parts, whose size grows up to that of a step. */
function* partsOf(value: PagedString, range: BitRange, firstPartBytes: number): Generator<Part> {
  const end = Math.floor(range.last / 8) + 1;
  let sizeBytes = firstPartBytes;
  for (let from = Math.floor(range.first / 8); from < end; sizeBytes = Math.min(8 * sizeBytes, STRING_STEP_BYTES)) {
    const to = Math.min(end, from + sizeBytes);
    const bytes = PART.subarray(0, to - from).fill(0);
    value.readInto(bytes, from);
    yield { bytes, start: -from, first: Math.max(range.first, 8 * from), last: Math.min(range.last, 8 * to - 1) };
    from = to;
  }
}
