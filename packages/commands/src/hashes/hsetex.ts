/** HSETEX, HGETEX and HGETDEL: access the values of fields, and change their lifetime in the same step. */
import type { Hash } from '@torc/collections/types/hash';
import type { Call } from '../call.ts';
import { argBytes, argBytesWithinValueSizeLimit } from '../collection-access.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import { INTEGER_ONE_REPLY, type CommandTableRow } from '../table/row.ts';
import { EXPIRY_SYNTAX } from '../values/expiry.ts';
import { type GetSetExOptions, FIELDS_SYNTAX, parseFieldsClause, parseGetSetExOptions } from './field-options.ts';
import {
  notifyHashEditAndDeleteIfEmpty,
  newHash,
  openHash,
  openHashToSetExpiries,
  scheduleFieldExpiryInvalidation,
} from './hash-access.ts';
import { replyWithValueOrNull } from './hget.ts';

const hsetex: CommandTableRow = {
  name: 'hsetex',
  writes: true,
  flags: ['denyoom', 'fast'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  since: '8.0.0',
  summary: 'Sets fields of a hash and their expiry, optionally only if all or none of them exist.',
  complexity: 'O(log N) per field',
  syntax: `key [FNX | FXX] [${EXPIRY_SYNTAX} | KEEPTTL] FIELDS {numfields:integer {field value} ...}`,
  replyIfChanged: INTEGER_ONE_REPLY,
  ...timeSlicedCommandHandler(function* (call) {
    const options = parseGetSetExOptions(call, 'hsetex');
    const { fields, expiry } = options;
    const hash = openHash(call) ?? newHash(call);
    if (options.condition !== undefined && !(yield* holds(call, hash, options))) return call.reply.integer(0);
    const isPast = typeof expiry === 'number' && expiry <= hash.nowMs;
    const pace = new YieldPacer();
    for (let arg = fields.first; arg < fields.end; arg += 2) {
      const field = argBytesWithinValueSizeLimit(call, arg);
      const value = argBytesWithinValueSizeLimit(call, arg + 1);
      hash.set(field, value);
      if (isPast) hash.delete(field);
      else if (expiry !== 'flag') hash.setExpiry(field, expiry ?? 0);
      if (pace.shouldYield(field.length + value.length)) yield;
    }
    if (typeof expiry === 'number') notifyHashEditAndDeleteIfEmpty(call, hash, 'hset', isPast ? 'hdel' : 'hexpire');
    else notifyHashEditAndDeleteIfEmpty(call, hash, 'hset');
    call.reply.integer(1);
  }),
};

function* holds(call: Call, hash: Hash, { condition, fields }: GetSetExOptions): TimeSlicedSteps<boolean> {
  const pace = new YieldPacer();
  for (let arg = fields.first; arg < fields.end; arg += 2) {
    const field = argBytes(call, arg);
    if (hash.has(field) !== (condition === 'fxx')) return false;
    if (pace.shouldYield(field.length)) yield;
  }
  return true;
}

const hgetex: CommandTableRow = {
  name: 'hgetex',
  writes: true,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'access', 'update'] }],
  since: '8.0.0',
  summary: 'Returns the values of fields of a hash, and sets or removes their expiry.',
  complexity: 'O(log N) per field',
  syntax: `key [${EXPIRY_SYNTAX} | PERSIST] ${FIELDS_SYNTAX}`,
  ...timeSlicedCommandHandler(function* (call) {
    const { reply } = call;
    const hash = openHashToSetExpiries(call);
    const { fields, expiry } = parseGetSetExOptions(call, 'hgetex');
    const isPast = typeof expiry === 'number' && expiry <= call.node.wallMs();
    let isChanged = false;
    reply.array(fields.end - fields.first);
    const pace = new YieldPacer();
    for (let arg = fields.first; arg < fields.end; arg += 1) {
      const field = argBytes(call, arg);
      const value = hash?.get(field);
      replyWithValueOrNull(reply, value);
      if (pace.shouldYield(field.length + (value?.length ?? 0))) yield;
      if (hash === undefined || value === undefined || expiry === undefined) continue;
      isChanged ||= expiry !== 'flag' || hash.expiryOf(field) !== 0;
      if (isPast) hash.delete(field);
      else hash.setExpiry(field, expiry === 'flag' ? 0 : expiry);
    }
    if (hash === undefined) return;
    if (!isChanged) return scheduleFieldExpiryInvalidation(call, hash);
    if (expiry === 'flag') notifyHashEditAndDeleteIfEmpty(call, hash, 'hpersist');
    else notifyHashEditAndDeleteIfEmpty(call, hash, isPast ? 'hdel' : 'hexpire');
  }),
};

const hgetdel: CommandTableRow = {
  ...hgetex,
  name: 'hgetdel',
  keySpecs: [{ flags: ['RW', 'access', 'delete'] }],
  summary: 'Returns the values of fields of a hash, and deletes the fields.',
  syntax: `key ${FIELDS_SYNTAX}`,
  ...timeSlicedCommandHandler(function* (call) {
    const { reply } = call;
    const hash = openHash(call);
    const { first, end } = parseFieldsClause(call);
    reply.array(end - first);
    const pace = new YieldPacer();
    for (let arg = first; arg < end; arg += 1) {
      const field = argBytes(call, arg);
      const value = hash?.get(field);
      replyWithValueOrNull(reply, value);
      hash?.delete(field);
      if (pace.shouldYield(field.length + (value?.length ?? 0))) yield;
    }
    if (hash?.collection.isChanged === true) notifyHashEditAndDeleteIfEmpty(call, hash, 'hdel');
  }),
};

export const HSETEX_COMMANDS: readonly CommandTableRow[] = [hsetex, hgetex, hgetdel];
