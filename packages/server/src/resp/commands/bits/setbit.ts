/** SETBIT key offset value. */
import { copyBytes } from '@torc/base/bytes';
import { bitOffset } from '../../values/bits.ts';
import type { Command } from '../../command.ts';
import { updateKey, requireSizes, KEEP, WRITE } from '../../key-access.ts';

export const setbit: Command = {
  name: 'setbit',
  writes: true,
  arity: 4,
  flags: ['denyoom'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RW', 'access', 'update'], first: 1, last: 0, step: 1 }],
  group: 'bitmap',
  categories: ['bitmap'],
  since: '2.2.0',
  summary: 'Sets a bit of a value and answers what it was.',
  complexity: 'O(1)',
  syntax: 'key offset:integer value:integer',
  run(session): void {
    const { reply } = session;
    const bit = bitOffset(session, 2);
    if (bit === undefined) return reply.error('ERR bit offset is not an integer or out of range');
    const on = session.int64(3);
    if (on !== 0 && on !== 1) return reply.error('ERR bit is not an integer or out of range');
    const at = Math.floor(bit / 8);
    const mask = 0x80 >>> (bit % 8);
    let old = 0;
    updateKey(session, 1, (current, next) => {
      const before = current.live ? current.valueEnd - current.valueStart : 0;
      old = at < before ? (((current.bytes[current.valueStart + at] as number) & mask) === 0 ? 0 : 1) : 0;
      // A bit that is so already is no change: not for WATCH, and not for the log.
      if (at < before && old === on) return KEEP;
      const length = Math.max(before, at + 1);
      requireSizes(session, 1, length);
      const value = new Uint8Array(length);
      if (before > 0) copyBytes(current.bytes, current.valueStart, current.valueEnd, value, 0);
      value[at] = on === 1 ? (value[at] as number) | mask : (value[at] as number) & ~mask;
      next.value(value, 0, length, current.live ? current.expiresAtMs : 0);
      return WRITE;
    });
    reply.integer(old);
  },
};
