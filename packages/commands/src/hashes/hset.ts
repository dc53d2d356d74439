/** The commands that set, increment and delete the fields of a hash. */
import { asciiBytes } from '@torc/base/bytes';
import { ByteSpan } from '@torc/collections/pages/span';
import type { Hash } from '@torc/collections/types/hash';
import { NOT_AN_INTEGER, NOT_A_FLOAT } from '../args.ts';
import { type ArgumentBatchingSpec, runInArgumentBatches } from '../argument-batches.ts';
import type { Call } from '../call.ts';
import { argBytes, argBytesWithinValueSizeLimit, replyWithBulkString } from '../collection-access.ts';
import { CommandAborted, wrongArity } from '../errors.ts';
import { addLongDouble, longDoubleText, parseLongDouble } from '../strings/long-double.ts';
import { OK_REPLY, INTEGER_ONE_REPLY, type CommandTableRow } from '../table/row.ts';
import { addInt64, parseInt64 } from '../values/int64.ts';
import { notifyHashEditAndDeleteIfEmpty, newHash, openHash } from './hash-access.ts';

const ZERO = ByteSpan.of(asciiBytes('0'));

const HSET_PAIRS: ArgumentBatchingSpec<Hash> = {
  first: 2,
  width: 2,
  run(call, first, end, hash): number {
    let added = 0;
    for (let arg = first; arg < end; arg += 2) {
      const field = argBytesWithinValueSizeLimit(call, arg);
      if (hash.set(field, argBytesWithinValueSizeLimit(call, arg + 1))) added += 1;
      else hash.setExpiry(field, 0);
    }
    return added;
  },
  finish(call, added, hash): void {
    notifyHashEditAndDeleteIfEmpty(call, hash, 'hset');
    call.reply.integer(added);
  },
};

const hset: CommandTableRow = {
  name: 'hset',
  writes: true,
  flags: ['denyoom', 'fast'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  since: '2.0.0',
  summary: 'Sets fields of a hash, and returns the number of new ones.',
  complexity: 'O(log N) per field',
  syntax: 'key {field value} ...',
  run: (call) => runInArgumentBatches(call, HSET_PAIRS, openForPairs(call, hset)),
};

const HMSET_PAIRS: ArgumentBatchingSpec<Hash> = {
  ...HSET_PAIRS,
  finish(call, _, hash): void {
    notifyHashEditAndDeleteIfEmpty(call, hash, 'hset');
    call.reply.ok();
  },
};

const hmset: CommandTableRow = {
  ...hset,
  name: 'hmset',
  summary: 'Sets fields of a hash.',
  replyIfChanged: OK_REPLY,
  run: (call) => runInArgumentBatches(call, HMSET_PAIRS, openForPairs(call, hmset)),
};

function openForPairs(call: Call, command: CommandTableRow): Hash {
  if (call.args.count % 2 !== 0) throw new CommandAborted(wrongArity(command));
  return openHash(call) ?? newHash(call);
}

const hsetnx: CommandTableRow = {
  ...hset,
  name: 'hsetnx',
  keySpecs: [{ flags: ['RW', 'insert'] }],
  summary: 'Sets a field of a hash if the field does not exist.',
  complexity: 'O(log N)',
  syntax: 'key field value',
  replyIfChanged: INTEGER_ONE_REPLY,
  run(call): void {
    const hash = openHash(call) ?? newHash(call);
    const field = argBytesWithinValueSizeLimit(call, 2);
    if (hash.has(field)) return call.reply.integer(0);
    hash.set(field, argBytesWithinValueSizeLimit(call, 3));
    notifyHashEditAndDeleteIfEmpty(call, hash, 'hset');
    call.reply.integer(1);
  },
};

const DELETIONS: ArgumentBatchingSpec<Hash> = {
  first: 2,
  width: 1,
  run(call, first, end, hash): number {
    let deleted = 0;
    for (let arg = first; arg < end; arg += 1) if (hash.delete(argBytes(call, arg))) deleted += 1;
    return deleted;
  },
  finish(call, deleted, hash): void {
    if (deleted > 0) notifyHashEditAndDeleteIfEmpty(call, hash, 'hdel');
    call.reply.integer(deleted);
  },
};

const hdel: CommandTableRow = {
  ...hset,
  name: 'hdel',
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'delete'] }],
  summary: 'Deletes fields of a hash, and returns their number.',
  syntax: 'key field ...',
  run(call): void {
    const hash = openHash(call);
    if (hash === undefined) call.reply.integer(0);
    else runInArgumentBatches(call, DELETIONS, hash);
  },
};

const hincrby: CommandTableRow = {
  ...hset,
  name: 'hincrby',
  hasShortReply: true,
  keySpecs: [{ flags: ['RW', 'access', 'update'] }],
  summary: 'Increments the integer in a field of a hash.',
  complexity: 'O(log N)',
  syntax: 'key field increment:integer',
  run(call): void {
    const { reply } = call;
    const by = call.int64(3);
    if (by === undefined) return reply.error(NOT_AN_INTEGER);
    const hash = openHash(call) ?? newHash(call);
    const field = argBytesWithinValueSizeLimit(call, 2);
    const { bytes, start, end } = hash.get(field) ?? ZERO;
    const value = parseInt64(bytes, start, end);
    if (value === undefined) return reply.error('ERR hash value is not an integer');
    const sum = addInt64(value, by);
    if (sum === undefined) return reply.error('ERR increment or decrement would overflow');
    hash.set(field, ByteSpan.of(asciiBytes(String(sum))));
    notifyHashEditAndDeleteIfEmpty(call, hash, 'hincrby');
    reply.int64(sum);
  },
};

const hincrbyfloat: CommandTableRow = {
  ...hincrby,
  name: 'hincrbyfloat',
  since: '2.6.0',
  summary: 'Increments the floating-point number in a field of a hash.',
  syntax: 'key field increment:double',
  run(call): void {
    const { reply } = call;
    const by = floatIn(argBytes(call, 3));
    if (by === undefined) return reply.error(NOT_A_FLOAT);
    if (by === 'infinite') return reply.error('ERR value is NaN or Infinity');
    const hash = openHash(call) ?? newHash(call);
    const field = argBytesWithinValueSizeLimit(call, 2);
    const value = floatIn(hash.get(field) ?? ZERO);
    if (value === undefined) return reply.error('ERR hash value is not a float');
    const sum = value === 'infinite' ? undefined : addLongDouble(value, by);
    if (sum === undefined) return reply.error('ERR increment would produce NaN or Infinity');
    const text = ByteSpan.of(asciiBytes(longDoubleText(sum)));
    hash.set(field, text);
    notifyHashEditAndDeleteIfEmpty(call, hash, 'hincrbyfloat');
    replyWithBulkString(reply, text);
  },
};

function floatIn({ bytes, start, end }: ByteSpan): ReturnType<typeof parseLongDouble> {
  return parseLongDouble(bytes, start, end);
}

export const HSET_COMMANDS: readonly CommandTableRow[] = [hset, hmset, hsetnx, hdel, hincrby, hincrbyfloat];
