/** PSETEX key milliseconds value. */
import { type Command, NOT_AN_INTEGER } from '../../command.ts';
import { expiryTime, badExpiry } from '../../values/expiry.ts';
import { writeArg } from '../../key-access.ts';
import type { Session } from '../../session.ts';

export const psetex: Command = {
  name: 'psetex',
  writes: true,
  arity: 4,
  flags: ['denyoom'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['OW', 'update'], first: 1, last: 0, step: 1 }],
  group: 'string',
  categories: ['string'],
  since: '2.6.0',
  summary: 'Sets a key that expires in so many milliseconds.',
  complexity: 'O(1)',
  syntax: 'key milliseconds:integer value',
  run(session): void {
    const expiresAtMs = expiryOf(session);
    if (typeof expiresAtMs === 'string') return session.reply.error(expiresAtMs);
    writeArg(session, 1, 3, expiresAtMs);
    session.reply.ok();
  },
};

/** When argument 2 says that it expires, or what is wrong with it. */
function expiryOf(session: Session): number | string {
  const amount = session.int64(2);
  if (amount === undefined) return NOT_AN_INTEGER;
  return expiryTime('px', amount, session.node.wallMs()) ?? badExpiry('psetex');
}
