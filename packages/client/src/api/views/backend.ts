/**
 * The interface between a typed view and the place where its commands run: a store, which sends them at once, or a
 * transaction, which defers the writes until its commit. This file also builds the words that several views share.
 */
import { bufferOf, bytesOf } from '../bytes.ts';
import type { CallOptions } from '../call.ts';
import { TorcError } from '../errors.ts';
import type { ScriptValue } from '../script-value.ts';
import type { StoreBackend } from './store-backend.ts';

/** An argument of a command. A string must be ASCII. */
export type Word = string | Uint8Array;

export type KeyCommand = readonly [name: string, key: Uint8Array, ...args: Word[]];

/** When a key expires. At most one of the two may be given. */
export interface ExpiryOptions {
  /** Time to live in ms, a positive integer. */
  readonly expiresInMs?: number;
  /** Expiry as a Unix time in ms. */
  readonly expiresAtMs?: number;
}

/** A change of one string that depends on its value. */
export interface Change<R> {
  readonly key: Uint8Array;
  /** The options of `SET` that set or keep the expiry. */
  readonly expiry: readonly string[];
  /** Computes the new value. Without `bytes`, nothing is written. It is called again after a conflict. */
  apply(old: Uint8Array | undefined): Promise<{ readonly bytes?: Uint8Array; readonly result: R }>;
}

/** Writes are passed as functions, so that a transaction also fails if the arguments of a write are invalid. */
export interface ViewBackend {
  /** Returns the store for an operation that cannot be part of a transaction. In one, it throws `invalid`. */
  store(operation: string): StoreBackend;
  read(command: KeyCommand, options: CallOptions): Promise<ScriptValue>;
  /** Returns the value of each key, or `null`. */
  readMany(keys: readonly Uint8Array[], options: CallOptions): Promise<readonly ScriptValue[]>;
  write(prepare: () => KeyCommand | Promise<KeyCommand>, options: CallOptions): Promise<ScriptValue>;
  update<R>(prepare: () => Change<R>, options: CallOptions): Promise<R>;
}

/** Far enough below the server's limit that no expiry fails in the middle of a commit. */
const MAX_EXPIRY_MS = 2 ** 52;

export function durationWord(name: string, ms: number): string {
  if (Number.isInteger(ms) && ms > 0 && ms <= MAX_EXPIRY_MS) return String(ms);
  throw new TorcError('invalid', `${name} must be a positive integer of at most 2^52`);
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

/** Encodes a name. Views take only strings, because they return names as strings. */
export function nameBytes(what: 'key' | 'prefix' | 'field' | 'member', name: string): Uint8Array {
  if (typeof name !== 'string') throw new TorcError('invalid', `the ${what} must be a string`);
  return bytesOf(what, name);
}

/** Returns the command that writes `bytes` only if the key still has the value `old`. Otherwise its reply is `null`. */
export function conditionalSet(change: Change<unknown>, old: Uint8Array | undefined, bytes: Uint8Array): KeyCommand {
  return ['SET', change.key, bytes, ...(old === undefined ? ['NX'] : ['IFEQ', old]), ...change.expiry];
}

/** Returns the bytes of a bulk reply, or `undefined` for a null. */
export function bytesIn(reply: ScriptValue | undefined): Uint8Array | undefined {
  if (reply instanceof Uint8Array) return reply;
  if (reply === null) return undefined;
  throw new TorcError('protocol', 'a node sent a malformed reply: expected a string');
}

export function textIn(reply: ScriptValue | undefined): string {
  return typeof reply === 'string' ? reply : bufferOf(bytesIn(reply) ?? new Uint8Array(0)).toString();
}

export function listIn(reply: ScriptValue | undefined): readonly ScriptValue[] {
  if (Array.isArray(reply)) return reply as readonly ScriptValue[];
  throw new TorcError('protocol', 'a node sent a malformed reply: expected an array');
}

/** Splits a flat reply, such as that of `HGETALL`, into pairs. */
export function pairsOf(items: readonly ScriptValue[]): (readonly [name: string, value: ScriptValue])[] {
  return Array.from({ length: items.length >>> 1 }, (_, at) => [textIn(items[2 * at]), items[2 * at + 1] ?? null]);
}

export function scoreWord(name: string, score: number): string {
  if (typeof score !== 'number' || Number.isNaN(score)) throw new TorcError('invalid', `${name} must be a number`);
  return String(score).replace('Infinity', 'inf');
}

export function scoreIn(reply: ScriptValue): number {
  return Number(textIn(reply).replace('inf', 'Infinity'));
}
