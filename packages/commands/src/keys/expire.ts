/** EXPIRE and its kin: one rule, four ways to name the moment. PERSIST takes it back. */
import { NOT_AN_INTEGER } from '../command.ts';
import { readKey, removeKey } from '../key-access.ts';
import { badExpiry, momentOf, type ExpiryOption } from '../values/expiry.ts';
import type { Session } from '../session.ts';
import type { Row } from '../table/row.ts';
import { rewrite } from '../values/rewrite.ts';

function expireRow(name: string, since: string, option: ExpiryOption): Row {
  const unit = option.startsWith('p') ? 'milliseconds' : 'seconds';
  const isAbsolute = option.endsWith('at');
  return {
    name,
    writes: true,
    flags: ['fast'],
    keySpecs: [{ flags: ['RW', 'update'] }],
    since,
    summary: `Sets the ${isAbsolute ? 'Unix time at which a key expires' : 'time to live of a key'}, in ${unit}.`,
    syntax: `key ${isAbsolute ? `unix-time-${unit}:unix-time` : `${unit}:integer`} [NX | XX | GT | LT]`,
    run: (session) => expireKey(session, option, name),
  };
}

const persist: Row = {
  name: 'persist',
  writes: true,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  since: '2.2.0',
  summary: 'Removes the expiry of a key.',
  syntax: 'key',
  run(session): void {
    const { reply, view } = session;
    if (!readKey(session, 1) || view.expiresAtMs === 0) return reply.integer(0);
    rewrite(session, view.bytes.slice(view.valueStart, view.valueEnd), 0);
    reply.integer(1);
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
  const { reply, view } = session;
  const conditions = parse(session);
  if (typeof conditions === 'string') return reply.error(conditions);
  const amount = session.int64(2);
  if (amount === undefined) return reply.error(NOT_AN_INTEGER);
  const wallMs = session.node.wallMs();
  const moment = momentOf(option, amount, wallMs);
  if (moment === undefined) return reply.error(badExpiry(command));
  if (!readKey(session, 1) || !holds(conditions, view.expiresAtMs, moment)) return reply.integer(0);
  if (moment <= wallMs) removeKey(session, 1);
  else rewrite(session, view.bytes.slice(view.valueStart, view.valueEnd), moment);
  reply.integer(1);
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

export const EXPIRE_ROWS: readonly Row[] = [
  expireRow('expire', '1.0.0', 'ex'),
  expireRow('pexpire', '2.6.0', 'px'),
  expireRow('expireat', '1.2.0', 'exat'),
  expireRow('pexpireat', '2.6.0', 'pxat'),
  persist,
];
