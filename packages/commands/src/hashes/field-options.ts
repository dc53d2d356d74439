/** Parses the arguments of the commands with a FIELDS clause, with the errors of Redis 8.8 in their order. */
import { NOT_AN_INTEGER } from '../args.ts';
import type { Call } from '../call.ts';
import { CommandAborted, wrongArity, abortCommand } from '../errors.ts';
import {
  invalidExpiryError,
  expiryOption,
  type ExpiryOption,
  expiryTimeMsOf,
  EXPIRY_CONDITIONS,
  type ExpiryCondition,
} from '../values/expiry.ts';
import { parseCountArg } from '../values/number-args.ts';

export const FIELDS_SYNTAX = 'FIELDS {numfields:integer field ...}';

/** The latest expiry of a field, as in Redis. It lies in the year 4199. */
export const MAX_EXPIRY_MS: number = 2 ** 46 - 1;
const MAX_FIELDS = 2 ** 31 - 1;

/** The arguments from `first` up to, but not including, `end`. */
export interface FieldArgIndexRange {
  readonly first: number;
  readonly end: number;
}

/** Parses a FIELDS clause that follows the key and ends the command. */
export function parseFieldsClause(call: Call): FieldArgIndexRange {
  if (!call.isWord(2, 'fields')) abort('Mandatory argument FIELDS is missing or not at the right position');
  const count = parseCountArg(call, 3, 1, 'ERR Number of fields must be a positive integer');
  if (count !== call.args.count - 4) abort('The `numfields` parameter must match the number of arguments');
  return { first: 4, end: call.args.count };
}

/** Returns the Unix time in ms that an argument specifies. It may lie in the past, but is never 0. */
export function parseFieldExpiryArg(call: Call, arg: number, unit: ExpiryOption, command: string): number {
  const amount = call.int64(arg) ?? abortCommand(NOT_AN_INTEGER);
  if (amount < 0) abort('invalid expire time, must be >= 0');
  const moment = expiryTimeMsOf(unit, amount, call.node.wallMs());
  if (moment === undefined || moment > MAX_EXPIRY_MS) throw new CommandAborted(invalidExpiryError(command));
  return Math.max(moment, 1);
}

/** Parses the arguments of HEXPIRE and its variants that follow the time. */
export function parseExpireOptions(call: Call): { fields: FieldArgIndexRange; condition: ExpiryCondition | undefined } {
  const { count } = call.args;
  const conditions = new Set<ExpiryCondition>();
  let fields: FieldArgIndexRange | undefined;
  for (let at = 3; at < count; at += 1) {
    if (call.isWord(at, 'fields')) {
      if (fields !== undefined) abort(REPEATED_FIELDS);
      if (at + 2 >= count) abort('FIELDS requires at least numfields and one field argument');
      fields = fieldsAt(call, at, 1, 'Parameter `numFields` should be greater than 0');
      at = fields.end - 1;
    } else conditions.add(EXPIRY_CONDITIONS.find((word) => call.isWord(at, word)) ?? unknown(call, at));
  }
  if (fields === undefined) abort(MISSING_FIELDS);
  if (conditions.size > 1) abort('Multiple condition flags specified');
  return { fields, condition: [...conditions][0] };
}

export interface GetSetExOptions {
  readonly fields: FieldArgIndexRange;
  /** A Unix time in ms, `flag` for PERSIST or KEEPTTL, or `undefined` if there is no option. */
  readonly expiry: number | 'flag' | undefined;
  readonly condition: 'fnx' | 'fxx' | undefined;
}

/** Parses the arguments of HGETEX or HSETEX. */
export function parseGetSetExOptions(call: Call, name: 'hgetex' | 'hsetex'): GetSetExOptions {
  const { count } = call.args;
  const sets = name === 'hsetex';
  const flag = sets ? 'KEEPTTL' : 'PERSIST';
  let fields: FieldArgIndexRange | undefined;
  let expiry: GetSetExOptions['expiry'];
  let condition: GetSetExOptions['condition'];
  for (let at = 2; at < count; at += 1) {
    const unit = expiryOption(call, at);
    if (call.isWord(at, 'fields')) {
      if (fields !== undefined) abort(REPEATED_FIELDS);
      if (at + 1 >= count) throw new CommandAborted(wrongArity({ name }));
      fields = fieldsAt(call, at, sets ? 2 : 1, 'invalid number of fields');
      at = fields.end - 1;
    } else if (unit !== undefined || call.isWord(at, flag)) {
      if (expiry !== undefined) abort(`Only one of EX, PX, EXAT, PXAT or ${flag} arguments can be specified`);
      if (unit !== undefined && ++at >= count) abort('missing expire time');
      expiry = unit === undefined ? 'flag' : parseFieldExpiryArg(call, at, unit, name);
    } else if (sets && (call.isWord(at, 'fnx') || call.isWord(at, 'fxx'))) {
      if (condition !== undefined) abort('Only one of FXX or FNX arguments can be specified');
      condition = call.isWord(at, 'fnx') ? 'fnx' : 'fxx';
    } else unknown(call, at);
  }
  if (fields === undefined) abort(MISSING_FIELDS);
  return { fields, expiry, condition };
}

const REPEATED_FIELDS = 'FIELDS keyword specified multiple times';
const MISSING_FIELDS = 'missing FIELDS argument';

/** Parses the clause whose keyword is argument `at`, and which has `width` arguments for each field. */
function fieldsAt(call: Call, at: number, width: number, invalidCount: string): FieldArgIndexRange {
  const count = call.int64(at + 1);
  if (count === undefined || count < 1 || count > MAX_FIELDS) abort(invalidCount);
  const end = at + 2 + Number(count) * width;
  if (end > call.args.count) abort('wrong number of arguments');
  return { first: at + 2, end };
}

function unknown(call: Call, arg: number): never {
  abort(`unknown argument: ${call.text(arg)}`);
}

function abort(message: string): never {
  throw new CommandAborted(`ERR ${message}`);
}
