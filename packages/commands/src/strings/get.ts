/** GET and the other commands that return whole values, their length or their digest. */
import { STRING, visibleTypeOf } from '@torc/base/record/value-type';
import { copyToSlab } from '@torc/base/slab';
import { MAX_REPLY_BYTES } from '@torc/wire/resp/reply-buffer';
import { SYNTAX_ERROR } from '../args.ts';
import { type ArgumentBatchingSpec, runInArgumentBatches } from '../argument-batches.ts';
import type { Call } from '../call.ts';
import {
  countHitOrMiss,
  countWrite,
  deleteMissingKey,
  CONDITIONAL_WRITE_SKIP,
  lookUpKey,
  lookUpString,
  lookUpStringOrHead,
  lookUpStringPart,
  readKey,
  removeKey,
  requireWholeString,
  updateKey,
  CONDITIONAL_WRITE_APPLY,
} from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import type { CommandTableRow } from '../table/row.ts';
import { EXPIRY_SYNTAX } from '../values/expiry.ts';
import { setKeyExpiry } from '../values/key-expiry.ts';
import { replyWithPagedRange, stringLengthOf } from '../values/paged-string-reads.ts';
import { valueDigestOf } from './comparison.ts';
import { StringCommandOptions } from './string-command-options.ts';

const get: CommandTableRow = {
  name: 'get',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  since: '1.0.0',
  summary: 'Returns the value of a key.',
  syntax: 'key',
  run(call): void {
    if (lookUpStringOrHead(call, 1)) replyWithString(call, 1);
    else call.reply.null();
  },
};

/** Replies with the string that has just been looked up. */
function replyWithString(call: Call, arg: number): void {
  const { view } = call;
  if (view.type === STRING) call.reply.bulk(view.bytes, view.valueStart, view.valueEnd, view.words);
  else replyWithPagedRange(call, arg, 0, stringLengthOf(view));
}

const getdel: CommandTableRow = {
  name: 'getdel',
  writes: true,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'access', 'delete'] }],
  since: '6.2.0',
  summary: 'Deletes a key and returns its value.',
  syntax: 'key',
  run(call): void {
    const { reply } = call;
    let old: Uint8Array | undefined;
    updateKey(call, 1, (current, next) => {
      requireWholeString(call, 1);
      if (!current.live) return CONDITIONAL_WRITE_SKIP;
      old = copyToSlab(current.bytes, current.valueStart, current.valueEnd);
      next.deletion();
      return CONDITIONAL_WRITE_APPLY;
    });
    if (old === undefined) deleteMissingKey(call, 1);
    else notifyKeyspaceEvent(call, 'del', 1);
    countHitOrMiss(call, 1, old !== undefined);
    if (old === undefined) reply.null();
    else reply.bulk(old, 0, old.length);
  },
};

/** One parser for GETEX's options is shared by all calls. This is safe because each call uses it synchronously. */
const options = new StringCommandOptions();

const getex: CommandTableRow = {
  name: 'getex',
  writes: true,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'access', 'update'], notes: 'RW and UPDATE because it changes the TTL' }],
  since: '6.2.0',
  summary: 'Returns a value and sets or removes its expiry.',
  syntax: `key [${EXPIRY_SYNTAX} | PERSIST]`,
  run(call): void {
    const { reply } = call;
    if (!options.parse(call, 2, 'getex')) return reply.error(SYNTAX_ERROR);
    if (isPastExpiry(call) && !readKey(call, 1)) deleteMissingKey(call, 1);
    if (!lookUpStringOrHead(call, 1)) return reply.null();
    const expiresAtMs = options.expiresAtMs(call, 'getex');
    if (typeof expiresAtMs === 'string') return reply.error(expiresAtMs);
    replyWithString(call, 1);
    if (options.unit !== undefined || options.persists) renew(call, expiresAtMs);
  },
};

/** An invalid time is no error if the key is missing, as in Redis. */
function isPastExpiry(call: Call): boolean {
  const { unit, amountArg } = options;
  const amount = unit === 'exat' || unit === 'pxat' ? call.int64(amountArg) : undefined;
  return typeof amount === 'number' && amount > 0 && amount * (unit === 'exat' ? 1000 : 1) <= call.node.wallMs();
}

/** Sets the expiry time of the key in argument 1, or deletes the key if that time has passed. */
function renew(call: Call, expiresAtMs: number): void {
  // Setting an expiry equal to the current one does count as a write, as it does with EXPIRE.
  if (!readKey(call, 1) || (expiresAtMs === 0 && call.view.expiresAtMs === 0)) return countWrite(call, 1, call.db);
  const isOver = expiresAtMs !== 0 && expiresAtMs <= call.node.wallMs();
  if (isOver) removeKey(call, 1);
  else setKeyExpiry(call, expiresAtMs);
  notifyKeyspaceEvent(call, isOver ? 'del' : expiresAtMs === 0 ? 'persist' : 'expire', 1);
}

const strlen: CommandTableRow = {
  name: 'strlen',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO'] }],
  since: '2.2.0',
  summary: 'Returns the length of a value in bytes, or 0 if the key does not exist.',
  syntax: 'key',
  run(call): void {
    const { reply, view } = call;
    reply.integer(lookUpStringPart(call, 1) ? stringLengthOf(view) : 0);
  },
};

const digest: CommandTableRow = {
  name: 'digest',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  since: '8.4.0',
  summary: 'Returns the XXH3 hash of a value in hexadecimal, for use with IFDEQ and IFDNE.',
  complexity: 'O(N)',
  syntax: 'key',
  run(call): void {
    call.reply.value(lookUpString(call, 1) ? valueDigestOf(call.view) : null);
  },
};

/** Upper bound for the RESP framing of one value: its length and line endings. */
const ELEMENT_BYTES = 24;

/**
 * When MGET first reads a value of at least this size, it checks the size of the whole batch before copying more
 * values.
 */
const LARGE_BYTES = 64 * 1024;

const mget: CommandTableRow = {
  name: 'mget',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO', 'access'], last: -1 }],
  tips: ['request_policy:multi_shard'],
  since: '1.0.0',
  summary: 'Returns the values of several keys.',
  complexity: 'O(N)',
  syntax: 'key ...',
  acrossSlots: 'list',
  run(call): void {
    call.reply.array(call.args.count - 1);
    runInArgumentBatches(call, VALUES, undefined);
  },
};

const VALUES: ArgumentBatchingSpec = { first: 1, width: 1, run: replyValues };

function replyValues(call: Call, first: number, end: number): number {
  const { reply, view } = call;
  let isSized = false;
  for (let at = first; at < end; at += 1) {
    if (!lookUpKey(call, at) || visibleTypeOf(view.type) !== STRING) {
      reply.null();
      continue;
    }
    if (!isSized && stringLengthOf(view) >= LARGE_BYTES) {
      isSized = true;
      reply.reserveValues(sizeOf(call, at, end));
      readKey(call, at);
    }
    replyWithString(call, at);
  }
  return end - first;
}

/** Estimates the reply size for the values of the keys in the arguments from `first` up to `end`. */
function sizeOf(call: Call, first: number, end: number): number {
  const { view } = call;
  let bytes = 0;
  for (let at = first; at < end && bytes <= MAX_REPLY_BYTES; at += 1) {
    bytes += ELEMENT_BYTES;
    if (readKey(call, at) && visibleTypeOf(view.type) === STRING) bytes += stringLengthOf(view);
  }
  return bytes;
}

export const GET_COMMANDS: readonly CommandTableRow[] = [digest, get, getdel, getex, mget, strlen];
