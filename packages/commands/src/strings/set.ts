/** SET and its older forms: commands that replace one whole value. */
import { SYNTAX_ERROR, NOT_AN_INTEGER } from '../command.ts';
import { writeArg, updateKey, KEEP, WRITE } from '../key-access.ts';
import type { Session } from '../session.ts';
import { expiryTime, badExpiry, type ExpiryOption } from '../values/expiry.ts';
import type { Row } from '../table/row.ts';
import { StringOptions } from './string-options.ts';

/** Used within one call at a time, by all sessions. */
const options = new StringOptions();

const set: Row = {
  name: 'set',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [
    { flags: ['RW', 'access', 'update', 'variable_flags'], notes: 'RW and ACCESS due to the optional `GET` argument' },
  ],
  since: '1.0.0',
  summary: 'Sets a key, optionally with a condition (NX, XX) or an expiry; GET returns the old value.',
  syntax:
    'key value [NX | XX] [GET] [EX seconds:integer | PX milliseconds:integer | EXAT unix-time-seconds:unix-time | PXAT unix-time-milliseconds:unix-time | KEEPTTL]',
  run(session): void {
    const { args, reply } = session;
    if (args.count === 3) {
      writeArg(session, 1, 2);
      return reply.ok();
    }
    if (!options.parse(session, 3, true)) return reply.error(SYNTAX_ERROR);
    const expiresAtMs = options.expiresAtMs(session, 'set');
    if (typeof expiresAtMs === 'string') return reply.error(expiresAtMs);
    perform(session, expiresAtMs);
  },
};

function perform(session: Session, expiresAtMs: number): void {
  const { args, reply } = session;
  const { answersOld, condition, keepsExpiry } = options;
  if (!answersOld && !keepsExpiry && condition === undefined) {
    writeArg(session, 1, 2, expiresAtMs);
    return reply.ok();
  }
  let old: Uint8Array | undefined;
  const wrote = updateKey(session, 1, (current, next) => {
    old = answersOld && current.live ? current.bytes.slice(current.valueStart, current.valueEnd) : undefined;
    if (condition !== undefined && current.live !== (condition === 'present')) return KEEP;
    const kept = current.live ? current.expiresAtMs : 0;
    next.value(args.bytes, args.starts[2] as number, args.ends[2] as number, keepsExpiry ? kept : expiresAtMs);
    return WRITE;
  });
  if (answersOld) session.info.stats.countLookup(old !== undefined);
  if (old !== undefined) reply.bulk(old, 0, old.length);
  else if (wrote && !answersOld) reply.ok();
  else reply.null();
}

const setnx: Row = {
  name: 'setnx',
  writes: true,
  flags: ['denyoom', 'fast'],
  keySpecs: [{ flags: ['OW', 'insert'] }],
  since: '1.0.0',
  summary: 'Sets a key if it does not exist.',
  syntax: 'key value',
  run(session): void {
    const { args, reply } = session;
    const wrote = updateKey(session, 1, (current, next) => {
      if (current.live) return KEEP;
      next.value(args.bytes, args.starts[2] as number, args.ends[2] as number, 0);
      return WRITE;
    });
    reply.integer(wrote ? 1 : 0);
  },
};

const setex: Row = {
  name: 'setex',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['OW', 'update'] }],
  since: '2.0.0',
  summary: 'Sets a key with a time to live in seconds.',
  syntax: 'key seconds:integer value',
  run: (session) => setExpiring(session, 'ex', 'setex'),
};

const psetex: Row = {
  ...setex,
  name: 'psetex',
  since: '2.6.0',
  summary: 'Sets a key with a time to live in milliseconds.',
  syntax: 'key milliseconds:integer value',
  run: (session) => setExpiring(session, 'px', 'psetex'),
};

function setExpiring(session: Session, unit: ExpiryOption, name: string): void {
  const amount = session.int64(2);
  if (amount === undefined) return session.reply.error(NOT_AN_INTEGER);
  const expiresAtMs = expiryTime(unit, amount, session.node.wallMs());
  if (expiresAtMs === undefined) return session.reply.error(badExpiry(name));
  writeArg(session, 1, 3, expiresAtMs);
  session.reply.ok();
}

const getset: Row = {
  name: 'getset',
  writes: true,
  flags: ['denyoom', 'fast'],
  keySpecs: [{ flags: ['RW', 'access', 'update'] }],
  since: '1.0.0',
  summary: 'Sets a key, removes its expiry and returns the old value.',
  syntax: 'key value',
  run(session): void {
    const { args, reply } = session;
    let old: Uint8Array | undefined;
    updateKey(session, 1, (current, next) => {
      old = current.live ? current.bytes.slice(current.valueStart, current.valueEnd) : undefined;
      next.value(args.bytes, args.starts[2] as number, args.ends[2] as number, 0);
      return WRITE;
    });
    session.info.stats.countLookup(old !== undefined);
    if (old === undefined) reply.null();
    else reply.bulk(old, 0, old.length);
  },
};

export const SET_ROWS: readonly Row[] = [set, setnx, setex, psetex, getset];
