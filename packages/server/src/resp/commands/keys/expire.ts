/** EXPIRE and its kin: one rule, four ways to name the moment. PERSIST takes it back. */
import { NOT_AN_INTEGER } from '../../command.ts';
import { updateKey, KEEP, WRITE } from '../../key-access.ts';
import { badExpiry, momentOf, type ExpiryOption } from '../../values/expiry.ts';
import type { Session } from '../../session.ts';
import type { Row } from '../../table/row.ts';

const expire: Row = {
  name: 'expire',
  writes: true,
  arity: -3,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'update'], first: 1, last: 0, step: 1 }],
  since: '1.0.0',
  summary: 'Lets a key expire in so many seconds.',
  syntax: 'key seconds:integer [NX | XX | GT | LT]',
  run: (session) => expireKey(session, 'ex', 'expire'),
};

const pexpire: Row = {
  ...expire,
  name: 'pexpire',
  since: '2.6.0',
  summary: 'Lets a key expire in so many milliseconds.',
  syntax: 'key milliseconds:integer [NX | XX | GT | LT]',
  run: (session) => expireKey(session, 'px', 'pexpire'),
};

const expireat: Row = {
  ...expire,
  name: 'expireat',
  since: '1.2.0',
  summary: 'Lets a key expire at a second of Unix time.',
  syntax: 'key unix-time-seconds:unix-time [NX | XX | GT | LT]',
  run: (session) => expireKey(session, 'exat', 'expireat'),
};

const pexpireat: Row = {
  ...expire,
  name: 'pexpireat',
  since: '2.6.0',
  summary: 'Lets a key expire at a millisecond of Unix time.',
  syntax: 'key unix-time-milliseconds:unix-time [NX | XX | GT | LT]',
  run: (session) => expireKey(session, 'pxat', 'pexpireat'),
};

const persist: Row = {
  name: 'persist',
  writes: true,
  arity: 2,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'update'], first: 1, last: 0, step: 1 }],
  since: '2.2.0',
  summary: 'Ends the expiry of a key.',
  syntax: 'key',
  run(session): void {
    const wrote = updateKey(session, 1, (current, next) => {
      if (!current.live || current.expiresAtMs === 0) return KEEP;
      const value = current.bytes.slice(current.valueStart, current.valueEnd);
      next.value(value, 0, value.length, 0);
      return WRITE;
    });
    session.reply.integer(wrote ? 1 : 0);
  },
};

interface Conditions {
  /** Only without an expiry; only with one; only later; only earlier. */
  nx: boolean;
  xx: boolean;
  gt: boolean;
  lt: boolean;
}

/** Sets when argument 1 expires, to argument 2; 1 when it was set, 0 when not. A moment that has passed deletes the key. */
function expireKey(session: Session, option: ExpiryOption, command: string): void {
  const { reply } = session;
  const conditions = parse(session);
  if (typeof conditions === 'string') return reply.error(conditions);
  const amount = session.int64(2);
  if (amount === undefined) return reply.error(NOT_AN_INTEGER);
  const wallMs = session.node.wallMs();
  const moment = momentOf(option, amount, wallMs);
  if (moment === undefined) return reply.error(badExpiry(command));
  let applies = false;
  updateKey(session, 1, (current, next) => {
    applies = current.live && holds(conditions, current.expiresAtMs, moment);
    if (!applies) return KEEP;
    if (moment <= wallMs) {
      next.deletion();
    } else {
      const value = current.bytes.slice(current.valueStart, current.valueEnd);
      next.value(value, 0, value.length, moment);
    }
    return WRITE;
  });
  reply.integer(applies ? 1 : 0);
}

/** Without an expiry a key lives for ever: longer than any moment. */
function holds({ nx, xx, gt, lt }: Conditions, expiresAtMs: number, moment: number): boolean {
  const forEver = expiresAtMs === 0;
  if (nx && !forEver) return false;
  if (xx && forEver) return false;
  if (gt && (forEver || moment <= expiresAtMs)) return false;
  return !(lt && !forEver && moment >= expiresAtMs);
}

/** The options, or what is wrong with them. */
function parse(session: Session): Conditions | string {
  const found: Conditions = { nx: false, xx: false, gt: false, lt: false };
  for (let at = 3; at < session.args.count; at += 1) {
    const word = (['nx', 'xx', 'gt', 'lt'] as const).find((name) => session.isWord(at, name));
    if (word === undefined) return `ERR Unsupported option ${session.text(at)}`;
    found[word] = true;
  }
  if (found.nx && (found.xx || found.gt || found.lt)) {
    return 'ERR NX and XX, GT or LT options at the same time are not compatible';
  }
  return found.gt && found.lt ? 'ERR GT and LT options at the same time are not compatible' : found;
}

export const EXPIRE_ROWS: readonly Row[] = [expire, pexpire, expireat, pexpireat, persist];
