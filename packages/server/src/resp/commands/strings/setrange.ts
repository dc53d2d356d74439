/** SETRANGE key offset value: writes over a part, with zeros in front where it was shorter. */
import { copyBytes } from '@torc/base/bytes';
import { type Command, NOT_AN_INTEGER } from '../../command.ts';
import { clampToSafe } from '../../values/int64.ts';
import { updateKey, requireSizes, KEEP, WRITE } from '../../key-access.ts';

/** Beyond this Redis speaks of its own limit; Torc's own is lower, and named where it is met. */
const REDIS_MOST_BYTES = 512 * 1024 * 1024;

export const setrange: Command = {
  name: 'setrange',
  writes: true,
  arity: 4,
  flags: ['denyoom'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RW', 'update'], first: 1, last: 0, step: 1 }],
  group: 'string',
  categories: ['string'],
  since: '2.2.0',
  summary: 'Writes over a part of a value and answers its length.',
  complexity: 'O(1)',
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
