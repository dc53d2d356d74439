/** Expiry times in arguments: relative or absolute, in seconds or milliseconds. */
import type { Call } from '../call.ts';
import { CommandAborted } from '../errors.ts';
import { type Int64, INT64_MIN, INT64_MAX } from './int64.ts';

export type ExpiryOption = 'ex' | 'px' | 'exat' | 'pxat';

export const EXPIRY_SYNTAX =
  'EX seconds:integer | PX milliseconds:integer | EXAT unix-time-seconds:unix-time | PXAT unix-time-milliseconds:unix-time';

/** NX: there is no expiry. XX: there is one. GT: the new expiry is later. LT: the new expiry is earlier. */
export const EXPIRY_CONDITIONS = ['nx', 'xx', 'gt', 'lt'] as const;
export type ExpiryCondition = (typeof EXPIRY_CONDITIONS)[number];

/** A key or field without an expiry counts as expiring later than any time. */
export function meetsExpiryCondition(condition: ExpiryCondition | undefined, oldMs: number, newMs: number): boolean {
  if (condition === 'nx') return oldMs === 0;
  if (condition === 'xx') return oldMs !== 0;
  if (condition === 'gt') return oldMs !== 0 && newMs > oldMs;
  return condition === undefined || oldMs === 0 || newMs < oldMs;
}

export function expiryOption(call: Call, arg: number): ExpiryOption | undefined {
  if (call.isWord(arg, 'ex')) return 'ex';
  if (call.isWord(arg, 'px')) return 'px';
  if (call.isWord(arg, 'exat')) return 'exat';
  return call.isWord(arg, 'pxat') ? 'pxat' : undefined;
}

/**
 * Converts an expiry argument, which may be negative, to a Unix time in ms. Returns `undefined` if it overflows 64
 * bits, as in Redis. All times before 1970 are returned as -1, and those after 2^53 ms are rounded.
 */
export function expiryTimeMsOf(option: ExpiryOption, amount: Int64, wallMs: number): number | undefined {
  const inSeconds = option === 'ex' || option === 'exat';
  const isRelative = option === 'ex' || option === 'px';
  if (typeof amount === 'number') {
    const moment = (inSeconds ? amount * 1000 : amount) + (isRelative ? wallMs : 0);
    if (Number.isSafeInteger(moment)) return Math.max(moment, -1);
  }
  const amountMs = BigInt(amount) * (inSeconds ? 1000n : 1n);
  if (amountMs < INT64_MIN) return undefined;
  const moment = amountMs + BigInt(isRelative ? wallMs : 0);
  if (moment > INT64_MAX) return undefined;
  return moment < 0n ? -1 : Number(moment);
}

/**
 * Like `expiryTimeMsOf`, but throws the error of `command` if the time is invalid. A time after the latest that a
 * record can store, in the year 287,396, becomes that time. Programs use such amounts to mean "never".
 */
export function keyExpiryTimeMsOf(option: ExpiryOption, amount: Int64, wallMs: number, command: string): number {
  const moment = expiryTimeMsOf(option, amount, wallMs);
  if (moment === undefined) throw new CommandAborted(invalidExpiryError(command));
  return Math.min(moment, Number.MAX_SAFE_INTEGER);
}

/** Like `keyExpiryTimeMsOf`, for a command that requires a positive amount. */
export function positiveExpiryTimeMsOf(option: ExpiryOption, amount: Int64, wallMs: number, command: string): number {
  if (amount <= 0) throw new CommandAborted(invalidExpiryError(command));
  return keyExpiryTimeMsOf(option, amount, wallMs, command);
}

export function invalidExpiryError(command: string): string {
  return `ERR invalid expire time in '${command}' command`;
}
