/** GET and its kin: commands that answer one whole value, or its length. */
import { SYNTAX_ERROR } from '../command.ts';
import { lookUpKey, updateKey, KEEP, WRITE, copyValue } from '../key-access.ts';
import type { Session } from '../session.ts';
import type { Row } from '../table/row.ts';
import { StringOptions } from './string-options.ts';

const get: Row = {
  name: 'get',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  since: '1.0.0',
  summary: 'Returns the value of a key.',
  syntax: 'key',
  run(session): void {
    const { reply, view } = session;
    if (lookUpKey(session, 1)) reply.bulk(view.bytes, view.valueStart, view.valueEnd, view.words);
    else reply.null();
  },
};

const getdel: Row = {
  name: 'getdel',
  writes: true,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'access', 'delete'] }],
  since: '6.2.0',
  summary: 'Deletes a key and returns its value.',
  syntax: 'key',
  run(session): void {
    const { reply } = session;
    let old: Uint8Array | undefined;
    updateKey(session, 1, (current, next) => {
      if (!current.live) return KEEP;
      old = current.bytes.slice(current.valueStart, current.valueEnd);
      next.deletion();
      return WRITE;
    });
    session.info.stats.countLookup(old !== undefined);
    if (old === undefined) reply.null();
    else reply.bulk(old, 0, old.length);
  },
};

/** Used within one call at a time, by all sessions. */
const options = new StringOptions();

const getex: Row = {
  name: 'getex',
  writes: true,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'access', 'update'], notes: 'RW and UPDATE because it changes the TTL' }],
  since: '6.2.0',
  summary: 'Returns a value and sets or removes its expiry.',
  syntax:
    'key [EX seconds:integer | PX milliseconds:integer | EXAT unix-time-seconds:unix-time | PXAT unix-time-milliseconds:unix-time | PERSIST]',
  run(session): void {
    const { reply } = session;
    if (!options.parse(session, 2, false)) return reply.error(SYNTAX_ERROR);
    if (!lookUpKey(session, 1)) return reply.null();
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
    else next.value(value, 0, value.length, expiresAtMs).fromStored(value.length);
    return WRITE;
  });
}

const strlen: Row = {
  name: 'strlen',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO'] }],
  since: '2.2.0',
  summary: 'Returns the length of a value in bytes: 0 when there is none.',
  syntax: 'key',
  run(session): void {
    const { reply, view } = session;
    reply.integer(lookUpKey(session, 1) ? view.valueEnd - view.valueStart : 0);
  },
};

export const GET_ROWS: readonly Row[] = [get, getdel, getex, strlen];
