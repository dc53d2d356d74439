/** Validates the arguments of the views' methods, and converts them to the words of commands. */
import { bytesOf } from '../bytes.ts';
import { TorcError } from '../errors.ts';
import type { Change, ExpiryOptions, KeyCommand, PendingCommand } from './backend.ts';

export function durationWord(name: string, ms: number): string {
  if (Number.isSafeInteger(ms) && ms > 0) return String(ms);
  throw new TorcError('invalid', `${name} must be a positive integer below 2^53`);
}

/** Returns the options of `SET` for an expiry, if there is one. */
export function expiryWords({ expiresInMs, expiresAtMs }: ExpiryOptions): readonly string[] | undefined {
  if (expiresInMs !== undefined && expiresAtMs !== undefined) {
    throw new TorcError('invalid', 'expiresInMs and expiresAtMs cannot be used together');
  }
  if (expiresInMs !== undefined) return ['PX', durationWord('expiresInMs', expiresInMs)];
  return expiresAtMs === undefined ? undefined : ['PXAT', durationWord('expiresAtMs', expiresAtMs)];
}

export function integerWord(name: string, value: number): string {
  if (Number.isSafeInteger(value)) return String(value);
  throw new TorcError('invalid', `${name} must be a safe integer`);
}

export function countWord(name: string, count: number): string {
  if (Number.isSafeInteger(count) && count >= 0) return String(count);
  throw new TorcError('invalid', `${name} must be an integer, and must not be negative`);
}

export function scoreWord(name: string, score: number): string {
  if (typeof score !== 'number' || Number.isNaN(score)) throw new TorcError('invalid', `${name} must be a number`);
  return String(score).replace('Infinity', 'inf');
}

/** Encodes a name. Views take only strings, because they return names as strings. */
export function nameBytes(what: 'key' | 'prefix' | 'field' | 'member', name: string): Uint8Array {
  if (typeof name !== 'string') throw new TorcError('invalid', `the ${what} must be a string`);
  return bytesOf(what, name);
}

/** Returns the command that writes `bytes` only if the key still has the value `old`. Otherwise its reply is `null`. */
export function conditionalSet(change: Change<unknown>, old: Uint8Array | undefined, bytes: Uint8Array): KeyCommand {
  return ['SET', change.key, bytes, ...(old === undefined ? ['NX'] : ['IFEQ', old]), ...change.expiry];
}

/** Returns a promise only if a word is one. It may be awaited late, or never if the call fails for another reason. */
export function whenPrepared(command: PendingCommand): KeyCommand | Promise<KeyCommand> {
  if (!command.some((word) => word instanceof Promise)) return command as KeyCommand;
  const prepared = Promise.all(command.map(async (word) => word)) as Promise<unknown> as Promise<KeyCommand>;
  prepared.catch(() => {});
  return prepared;
}

/** Validates the first argument of `putMany`, which `Array.from` would turn into an empty list if it is an object. */
export function entriesOf<K, V>(entries: Iterable<readonly [K, V]>): (readonly [K, V])[] {
  const list = Symbol.iterator in Object(entries) ? [...entries] : undefined;
  if (list?.every((entry) => Array.isArray(entry) && entry.length === 2) === true) return list;
  throw new TorcError('invalid', 'putMany takes pairs of a key and a value, such as a Map or Object.entries(object)');
}
