/** The commands that set, read and remove the expiry of a hash's fields. Each replies with one integer per field. */
import type { Call } from '../call.ts';
import { argBytes } from '../collection-access.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { type ExpiryOption, meetsExpiryCondition } from '../values/expiry.ts';
import { parseFieldExpiryArg, FIELDS_SYNTAX, parseFieldsClause, parseExpireOptions } from './field-options.ts';
import { notifyHashEditAndDeleteIfEmpty, lookUpHash, openHash, openHashToSetExpiries } from './hash-access.ts';

const NO_FIELD = -2;
const NO_EXPIRY = -1;
const CONDITION_FAILED = 0;
const CHANGED = 1;
const DELETED = 2;

const hpersist: CommandTableRow = {
  name: 'hpersist',
  writes: true,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  since: '7.4.0',
  summary: 'Removes the expiry of fields of a hash.',
  complexity: 'O(log N) per field',
  syntax: `key ${FIELDS_SYNTAX}`,
  ...timeSlicedCommandHandler(function* (call) {
    const { reply } = call;
    const hash = openHash(call);
    const { first, end } = parseFieldsClause(call);
    reply.array(end - first);
    const pace = new YieldPacer();
    for (let arg = first; arg < end; arg += 1) {
      const field = argBytes(call, arg);
      const oldMs = hash?.findExpiry(field);
      if (hash === undefined || oldMs === undefined) reply.integer(NO_FIELD);
      else if (oldMs === 0) reply.integer(NO_EXPIRY);
      else {
        hash.setExpiry(field, 0, oldMs);
        reply.integer(CHANGED);
      }
      if (pace.shouldYield(field.length)) yield;
    }
    if (hash?.collection.isChanged === true) notifyHashEditAndDeleteIfEmpty(call, hash, 'hpersist');
  }),
};

function expireRow(name: string, option: ExpiryOption): CommandTableRow {
  const unit = option.startsWith('p') ? 'milliseconds' : 'seconds';
  const isAbsolute = option.endsWith('at');
  const time = isAbsolute ? `unix-time-${unit}:unix-time` : `${unit}:integer`;
  const subject = isAbsolute ? 'Unix time at which fields of a hash expire' : 'time to live of fields of a hash';
  return {
    ...hpersist,
    name,
    summary: `Sets the ${subject}, in ${unit}.`,
    syntax: `key ${time} [NX | XX | GT | LT] ${FIELDS_SYNTAX}`,
    ...timeSlicedCommandHandler((call) => expireFields(call, option, name)),
  };
}

/** A time in the past deletes the fields. */
function* expireFields(call: Call, option: ExpiryOption, command: string): TimeSlicedSteps {
  const { reply } = call;
  const hash = openHashToSetExpiries(call);
  const expiresAtMs = parseFieldExpiryArg(call, 2, option, command);
  const { fields, condition } = parseExpireOptions(call);
  const isPast = expiresAtMs <= call.node.wallMs();
  let isChanged = false;
  reply.array(fields.end - fields.first);
  const pace = new YieldPacer();
  for (let arg = fields.first; arg < fields.end; arg += 1) {
    const field = argBytes(call, arg);
    const oldMs = hash?.findExpiry(field);
    if (hash === undefined || oldMs === undefined) reply.integer(NO_FIELD);
    else if (!meetsExpiryCondition(condition, oldMs, expiresAtMs)) reply.integer(CONDITION_FAILED);
    else {
      if (isPast) hash.delete(field);
      else hash.setExpiry(field, expiresAtMs, oldMs);
      reply.integer(isPast ? DELETED : CHANGED);
      isChanged = true;
    }
    if (pace.shouldYield(field.length)) yield;
  }
  if (hash !== undefined && isChanged) notifyHashEditAndDeleteIfEmpty(call, hash, isPast ? 'hdel' : 'hexpire');
}

function ttlRow(name: string, unit: 'seconds' | 'milliseconds', origin: 'now' | 'epoch'): CommandTableRow {
  const subject = origin === 'now' ? 'time to live of fields of a hash' : 'Unix time at which fields of a hash expire';
  return {
    ...hpersist,
    name,
    writes: false,
    flags: ['readonly', 'fast'],
    keySpecs: [{ flags: ['RO', 'access'] }],
    tips: origin === 'now' ? ['nondeterministic_output'] : undefined,
    summary: `Returns the ${subject}, in ${unit}: -1 for no expiry, -2 for no field.`,
    ...timeSlicedCommandHandler(function* (call) {
      const { reply } = call;
      const hash = lookUpHash(call);
      const { first, end } = parseFieldsClause(call);
      reply.array(end - first);
      const pace = new YieldPacer();
      for (let arg = first; arg < end; arg += 1) {
        const field = argBytes(call, arg);
        if (pace.shouldYield(field.length)) yield;
        const expiresAtMs = hash?.findExpiry(field);
        if (hash === undefined || expiresAtMs === undefined) {
          reply.integer(NO_FIELD);
          continue;
        }
        const ms = origin === 'now' ? expiresAtMs - hash.nowMs : expiresAtMs;
        reply.integer(expiresAtMs === 0 ? NO_EXPIRY : Math.ceil(unit === 'seconds' ? ms / 1000 : ms));
      }
    }),
  };
}

export const HEXPIRE_COMMANDS: readonly CommandTableRow[] = [
  expireRow('hexpire', 'ex'),
  expireRow('hpexpire', 'px'),
  expireRow('hexpireat', 'exat'),
  expireRow('hpexpireat', 'pxat'),
  hpersist,
  ttlRow('httl', 'seconds', 'now'),
  ttlRow('hpttl', 'milliseconds', 'now'),
  ttlRow('hexpiretime', 'seconds', 'epoch'),
  ttlRow('hpexpiretime', 'milliseconds', 'epoch'),
];
