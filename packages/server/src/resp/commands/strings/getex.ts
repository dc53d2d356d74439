/** GETEX key [EX s | PX ms | EXAT s | PXAT ms | PERSIST]. */
import { type Command, SYNTAX_ERROR } from '../../command.ts';
import { readKey, copyValue, updateKey, KEEP, WRITE } from '../../key-access.ts';
import type { Session } from '../../session.ts';
import { StringOptions } from './string-options.ts';

/** Used within one call at a time, by all sessions. */
const options = new StringOptions();

export const getex: Command = {
  name: 'getex',
  writes: true,
  arity: -2,
  flags: ['fast'],
  keys: [1, 1, 1],
  keySpecs: [
    {
      flags: ['RW', 'access', 'update'],
      first: 1,
      last: 0,
      step: 1,
      notes: 'RW and UPDATE because it changes the TTL',
    },
  ],
  group: 'string',
  categories: ['string'],
  since: '6.2.0',
  summary: 'Answers a value and sets, or ends, its expiry.',
  complexity: 'O(1)',
  syntax:
    'key [EX seconds:integer | PX milliseconds:integer | EXAT unix-time-seconds:unix-time | PXAT unix-time-milliseconds:unix-time | PERSIST]',
  run(session): void {
    const { reply } = session;
    if (!options.parse(session, 2, false)) return reply.error(SYNTAX_ERROR);
    if (!readKey(session, 1)) return reply.null();
    const expiresAtMs = options.expiresAtMs(session, 'getex');
    if (typeof expiresAtMs === 'string') return reply.error(expiresAtMs);
    const changes = options.unit !== undefined || options.persists;
    const old = copyValue(session, 1) as Uint8Array;
    if (changes) renew(session, old, expiresAtMs);
    reply.bulk(old, 0, old.length);
  },
};

/** The same value with another expiry; gone at once when that has passed. */
function renew(session: Session, value: Uint8Array, expiresAtMs: number): void {
  const isOver = expiresAtMs !== 0 && expiresAtMs <= session.node.wallMs();
  updateKey(session, 1, (current, next) => {
    // The same expiry again counts as a change, as with EXPIRE.
    if (!current.live || (expiresAtMs === 0 && current.expiresAtMs === 0)) return KEEP;
    if (isOver) next.deletion();
    else next.value(value, 0, value.length, expiresAtMs);
    return WRITE;
  });
}
