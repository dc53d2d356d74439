/** GETRANGE, SETRANGE and APPEND: parts of a value. */
import { copyBytes } from '@torc/base/bytes';
import { NOT_AN_INTEGER } from '../../command.ts';
import { clampToSafe } from '../../values/int64.ts';
import { updateKey, requireSizes, KEEP, WRITE, readKey } from '../../key-access.ts';
import type { Session } from '../../session.ts';
import type { Row } from '../../table/row.ts';

const getrange: Row = {
  name: 'getrange',
  arity: 4,
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  since: '2.4.0',
  summary: 'Answers a part of a value.',
  complexity: 'O(N)',
  syntax: 'key start:integer end:integer',
  run: answerRange,
};

const substr: Row = {
  ...getrange,
  name: 'substr',
  since: '1.0.0',
  summary: 'Answers a part of a value: the old name of GETRANGE.',
};

/** Beyond this Redis speaks of its own limit; Torc's own is lower, and named where it is met. */
const REDIS_MOST_BYTES = 512 * 1024 * 1024;

/** SETRANGE key offset value: writes over a part, with zeros in front where it was shorter. */
const setrange: Row = {
  name: 'setrange',
  writes: true,
  arity: 4,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'update'], first: 1, last: 0, step: 1 }],
  since: '2.2.0',
  summary: 'Writes over a part of a value and answers its length.',
  syntax: 'key offset:integer value',
  run(session): void {
    const { args, reply } = session;
    const offset = session.int64(2);
    if (offset === undefined) return reply.error(NOT_AN_INTEGER);
    if (offset < 0) return reply.error('ERR offset is out of range');
    const at = clampToSafe(offset);
    const start = args.starts[3] as number;
    const written = (args.ends[3] as number) - start;
    let length = 0;
    let isTooLong = false;
    updateKey(session, 1, (current, next) => {
      const before = current.live ? current.valueEnd - current.valueStart : 0;
      length = before;
      if (written === 0) return KEEP;
      isTooLong = at + written > REDIS_MOST_BYTES;
      if (isTooLong) return KEEP;
      length = Math.max(before, at + written);
      requireSizes(session, 1, length);
      const value = new Uint8Array(length);
      if (before > 0) copyBytes(current.bytes, current.valueStart, current.valueEnd, value, 0);
      copyBytes(args.bytes, start, start + written, value, at);
      next.value(value, 0, length, current.live ? current.expiresAtMs : 0);
      return WRITE;
    });
    if (isTooLong) reply.error('ERR string exceeds maximum allowed size (proto-max-bulk-len)');
    else reply.integer(length);
  },
};

const append: Row = {
  name: 'append',
  writes: true,
  arity: 3,
  flags: ['denyoom', 'fast'],
  keySpecs: [{ flags: ['RW', 'insert'], first: 1, last: 0, step: 1 }],
  since: '2.0.0',
  summary: 'Adds bytes to the end of a value and answers its length.',
  syntax: 'key value',
  run(session): void {
    const { args, reply } = session;
    const start = args.starts[2] as number;
    const added = (args.ends[2] as number) - start;
    let length = 0;
    updateKey(session, 1, (current, next) => {
      const before = current.live ? current.valueEnd - current.valueStart : 0;
      length = before + added;
      if (before === 0) {
        next.value(args.bytes, start, start + added, current.live ? current.expiresAtMs : 0);
        return WRITE;
      }
      requireSizes(session, 1, length);
      const value = new Uint8Array(length);
      copyBytes(current.bytes, current.valueStart, current.valueEnd, value, 0);
      copyBytes(args.bytes, start, start + added, value, before);
      next.value(value, 0, length, current.expiresAtMs);
      return WRITE;
    });
    reply.integer(length);
  },
};

/** Answers the bytes of argument 1 from argument 2 to argument 3, both included; negative ones count from the end. */
function answerRange(session: Session): void {
  const { reply, view } = session;
  const first = session.int64(2);
  const last = session.int64(3);
  if (first === undefined || last === undefined) return reply.error(NOT_AN_INTEGER);
  if (!readKey(session, 1)) return reply.bulk(view.bytes, 0, 0);
  const length = view.valueEnd - view.valueStart;
  if (first < 0 && last < 0 && first > last) return reply.bulk(view.bytes, 0, 0);
  let from = clampToSafe(first);
  let to = clampToSafe(last);
  if (from < 0) from = Math.max(0, length + from);
  if (to < 0) to = Math.max(0, length + to);
  to = Math.min(to, length - 1);
  if (from > to || length === 0) return reply.bulk(view.bytes, 0, 0);
  reply.bulk(view.bytes, view.valueStart + from, view.valueStart + to + 1);
}

export const RANGE_ROWS: readonly Row[] = [getrange, substr, setrange, append];
