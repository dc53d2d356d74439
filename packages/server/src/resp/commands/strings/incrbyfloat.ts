/** INCRBYFLOAT key increment: as Redis adds on x86, to the last digit. */
import { asciiBytes } from '@torc/base/bytes';
import type { Command } from '../../command.ts';
import { updateKey, KEEP, WRITE } from '../../key-access.ts';
import { parseLongDouble, addLongDouble, longDoubleText } from '../../values/long-double.ts';

const NOTHING = { mantissa: 0n, exponent: 0 };

export const incrbyfloat: Command = {
  name: 'incrbyfloat',
  writes: true,
  arity: 3,
  flags: ['denyoom', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RW', 'access', 'update'], first: 1, last: 0, step: 1 }],
  group: 'string',
  categories: ['string'],
  since: '2.6.0',
  summary: 'Adds to a number with a fraction.',
  complexity: 'O(1)',
  syntax: 'key increment:double',
  run(session): void {
    const { args, reply } = session;
    let problem = '';
    let text: Uint8Array = args.bytes;
    const wrote = updateKey(session, 1, (current, next) => {
      const value = current.live ? parseLongDouble(current.bytes, current.valueStart, current.valueEnd) : NOTHING;
      const by = parseLongDouble(args.bytes, args.starts[2] as number, args.ends[2] as number);
      if (value === undefined || by === undefined) {
        problem = 'ERR value is not a valid float';
        return KEEP;
      }
      const sum = value === 'infinite' || by === 'infinite' ? undefined : addLongDouble(value, by);
      if (sum === undefined) {
        problem = 'ERR increment would produce NaN or Infinity';
        return KEEP;
      }
      text = asciiBytes(longDoubleText(sum));
      next.value(text, 0, text.length, current.live ? current.expiresAtMs : 0);
      return WRITE;
    });
    if (wrote) reply.bulk(text, 0, text.length);
    else reply.error(problem);
  },
};
