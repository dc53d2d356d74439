/** TTL and its kin: when a key expires. */
import { expiresAt, remainingMs } from '../../values/expiry.ts';
import type { Row } from '../../table/row.ts';

const expiretime: Row = {
  name: 'expiretime',
  arity: 2,
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  since: '7.0.0',
  summary: 'Answers the second of Unix time at which a key expires: -1 for never, -2 when it is not there.',
  syntax: 'key',
  run(session): void {
    const atMs = expiresAt(session);
    session.reply.integer(atMs < 0 ? atMs : Math.round(atMs / 1000));
  },
};

const pexpiretime: Row = {
  ...expiretime,
  name: 'pexpiretime',
  since: '7.0.0',
  summary: 'Answers the millisecond of Unix time at which a key expires: -1 for never, -2 when it is not there.',
  run(session): void {
    session.reply.integer(expiresAt(session));
  },
};

const ttl: Row = {
  ...expiretime,
  name: 'ttl',
  tips: ['nondeterministic_output'],
  since: '1.0.0',
  summary: 'Answers the seconds until a key expires: -1 for never, -2 when it is not there.',
  run(session): void {
    const leftMs = remainingMs(session);
    session.reply.integer(leftMs < 0 ? leftMs : Math.round(leftMs / 1000));
  },
};

const pttl: Row = {
  ...ttl,
  name: 'pttl',
  since: '2.6.0',
  summary: 'Answers the milliseconds until a key expires: -1 for never, -2 when it is not there.',
  run(session): void {
    session.reply.integer(remainingMs(session));
  },
};

export const TTL_ROWS: readonly Row[] = [expiretime, pexpiretime, ttl, pttl];
