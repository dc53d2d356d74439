/** SET and its older forms: commands that replace one whole value. */
import { KEY_READ_PERMISSION, KEY_WRITE_PERMISSION as WRITE_ACCESS } from '../acl/user.ts';
import { hasKeywordArg, NOT_AN_INTEGER, SYNTAX_ERROR, argLength } from '../args.ts';
import type { Call } from '../call.ts';
import {
  CONDITIONAL_WRITE_SKIP,
  lookUpValue,
  readKey,
  updateKey,
  CONDITIONAL_WRITE_APPLY,
  setKeyToArgValue,
  requireKeyAndValueSizeLimits,
} from '../key-access.ts';
import { notifyKeyspaceEvent, notifySetAndExpireEvents } from '../pubsub/notify.ts';
import { OK_REPLY, INTEGER_ONE_REPLY, type CommandTableRow } from '../table/row.ts';
import { type ExpiryOption, positiveExpiryTimeMsOf, EXPIRY_SYNTAX } from '../values/expiry.ts';
import { keyExpiryOf } from '../values/key-expiry.ts';
import { BAD_DIGEST, hasWrongDigestLength, hasValueComparisonOption, passesValueComparison } from './comparison.ts';
import { StringCommandOptions } from './string-command-options.ts';

/** One parser for SET's options is shared by all calls. This is safe because each call uses it synchronously. */
const options = new StringCommandOptions();

const set: CommandTableRow = {
  name: 'set',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [
    { flags: ['RW', 'access', 'update', 'variable_flags'], notes: 'RW and ACCESS due to the optional `GET` argument' },
  ],
  since: '1.0.0',
  summary:
    'Sets a key, optionally with an expiry, or a condition on its existence, value or digest; GET returns the old value.',
  syntax: `key value [NX | XX | IFEQ ifeq-value | IFNE ifne-value | IFDEQ digest | IFDNE digest] [GET] [${EXPIRY_SYNTAX} | KEEPTTL]`,
  isQuick: true,
  checkLimits: (call) => requireKeyAndValueSizeLimits(call, 1, argLength(call.args, 2)),
  isBlind: (args) =>
    args.count === 3 || !(hasKeywordArg(args, 3, 'nx', 'xx', 'get', 'keepttl') || hasValueComparisonOption(args, 3)),
  replyIfChanged: (args) => (args.count > 3 && hasKeywordArg(args, 3, 'get') ? undefined : OK_REPLY),
  keyAccess: (args) => (hasKeywordArg(args, 3, 'get') ? KEY_READ_PERMISSION | WRITE_ACCESS : WRITE_ACCESS),
  run(call): void {
    const { args, reply } = call;
    if (args.count === 3) {
      setKeyToArgValue(call, 1, 2);
      notifyKeyspaceEvent(call, 'set', 1);
      return reply.ok();
    }
    if (!options.parse(call, 3, 'set')) return reply.error(SYNTAX_ERROR);
    const expiresAtMs = options.expiresAtMs(call, 'set');
    if (typeof expiresAtMs === 'string') return reply.error(expiresAtMs);
    perform(call, expiresAtMs);
  },
};

function perform(call: Call, expiresAtMs: number): void {
  const { args, reply } = call;
  const { returnsOld: answersOld, comparison, condition, keepsExpiry, operandArg } = options;
  if (!answersOld && !keepsExpiry && condition === undefined && comparison === undefined) {
    setKeyToArgValue(call, 1, 2, expiresAtMs);
    notifySetAndExpireEvents(call, 1, expiresAtMs);
    return reply.ok();
  }
  // As in Redis, a malformed digest is an error only if it would be compared: the key exists, and NX is not given.
  const isMalformed = comparison !== undefined && hasWrongDigestLength(comparison, args, operandArg);
  if (isMalformed && condition !== 'absent' && readKey(call, 1)) return reply.error(BAD_DIGEST);
  const old = answersOld ? lookUpValue(call, 1) : undefined;
  const wrote = updateKey(call, 1, (current, next) => {
    if (condition !== undefined && current.live !== (condition === 'present')) return CONDITIONAL_WRITE_SKIP;
    if (comparison !== undefined && !passesValueComparison(call, comparison, operandArg)) return CONDITIONAL_WRITE_SKIP;
    const kept = current.live ? keyExpiryOf(current) : 0;
    next.value(args.bytes, args.starts[2] as number, args.ends[2] as number, keepsExpiry ? kept : expiresAtMs);
    return CONDITIONAL_WRITE_APPLY;
  });
  if (wrote) notifySetAndExpireEvents(call, 1, expiresAtMs);
  if (old !== undefined) reply.bulk(old, 0, old.length);
  else if (wrote && !answersOld) reply.ok();
  else reply.null();
}

const setnx: CommandTableRow = {
  name: 'setnx',
  writes: true,
  flags: ['denyoom', 'fast'],
  keySpecs: [{ flags: ['OW', 'insert'] }],
  since: '1.0.0',
  summary: 'Sets a key if it does not exist.',
  syntax: 'key value',
  replyIfChanged: INTEGER_ONE_REPLY,
  run(call): void {
    const { args, reply } = call;
    const wrote = updateKey(call, 1, (current, next) => {
      if (current.live) return CONDITIONAL_WRITE_SKIP;
      next.value(args.bytes, args.starts[2] as number, args.ends[2] as number, 0);
      return CONDITIONAL_WRITE_APPLY;
    });
    if (wrote) notifySetAndExpireEvents(call, 1);
    reply.integer(wrote ? 1 : 0);
  },
};

const setex: CommandTableRow = {
  name: 'setex',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['OW', 'update'] }],
  since: '2.0.0',
  summary: 'Sets a key with a time to live in seconds.',
  syntax: 'key seconds:integer value',
  isBlind: true,
  checkLimits: (call) => requireKeyAndValueSizeLimits(call, 1, argLength(call.args, 3)),
  run: (call) => setExpiring(call, 'ex', 'setex'),
};

const psetex: CommandTableRow = {
  ...setex,
  name: 'psetex',
  since: '2.6.0',
  summary: 'Sets a key with a time to live in milliseconds.',
  syntax: 'key milliseconds:integer value',
  run: (call) => setExpiring(call, 'px', 'psetex'),
};

function setExpiring(call: Call, unit: ExpiryOption, name: string): void {
  const amount = call.int64(2);
  if (amount === undefined) return call.reply.error(NOT_AN_INTEGER);
  const expiresAtMs = positiveExpiryTimeMsOf(unit, amount, call.node.wallMs(), name);
  setKeyToArgValue(call, 1, 3, expiresAtMs);
  notifySetAndExpireEvents(call, 1, expiresAtMs);
  call.reply.ok();
}

const getset: CommandTableRow = {
  name: 'getset',
  writes: true,
  flags: ['denyoom', 'fast'],
  keySpecs: [{ flags: ['RW', 'access', 'update'] }],
  since: '1.0.0',
  summary: 'Sets a key, removes its expiry and returns the old value.',
  syntax: 'key value',
  run(call): void {
    const { reply } = call;
    const old = lookUpValue(call, 1);
    setKeyToArgValue(call, 1, 2);
    notifySetAndExpireEvents(call, 1);
    if (old === undefined) reply.null();
    else reply.bulk(old, 0, old.length);
  },
};

export const SET_COMMANDS: readonly CommandTableRow[] = [set, setnx, setex, psetex, getset];
