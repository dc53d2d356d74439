/**
 * The interface between a typed view and the place where its commands run: a store, which sends them at once, or a
 * transaction, which defers the writes until its commit.
 */
import { CALL_OPTIONS, type CallOptions } from '../call.ts';
import type { Deadline } from '../deadline.ts';
import type { KnownOptions, OptionTable } from '../options.ts';
import type { ScriptValue } from '../script-value.ts';
import type { StoreBackend } from './store-backend.ts';

/** An argument of a command. A string must be ASCII. */
export type Word = string | Uint8Array;

export type KeyCommand = readonly [name: string, key: Uint8Array, ...args: Word[]];

/** A command whose value may still wait for an asynchronous schema. */
export type PendingCommand = readonly [name: string, key: Uint8Array, ...args: (Word | Promise<Word>)[]];

/** When a key expires. At most one of the two may be given. */
export interface ExpiryOptions {
  /** Time to live in ms, a positive integer. */
  readonly expiresInMs?: number;
  /** Expiry as a Unix time in ms. */
  readonly expiresAtMs?: number;
}

/** The options of `putMany`. It gets the timeout once for every 1,024 values or 4 MiB. */
export interface PutManyOptions extends CallOptions, ExpiryOptions {}

export const EXPIRY_OPTIONS: KnownOptions<ExpiryOptions> = { expiresInMs: 'number', expiresAtMs: 'number' };
export const WRITE_OPTIONS: KnownOptions<CallOptions & ExpiryOptions> = { ...EXPIRY_OPTIONS, ...CALL_OPTIONS };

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
  /** Like the function `checkArguments`. A failure also fails a transaction. */
  checkArguments(call: string, args: ArrayLike<unknown>, count: number, known?: OptionTable): void;
  /** Returns the deadline of a call that begins now. */
  deadline(options: CallOptions): Deadline;
  read(command: KeyCommand, options: CallOptions): Promise<ScriptValue>;
  /** Returns the value of each key, or `null`. */
  readMany(keys: readonly Uint8Array[], options: CallOptions): Promise<readonly ScriptValue[]>;
  write(prepare: () => PendingCommand, options: CallOptions): Promise<ScriptValue>;
  /** Writes nothing unless all of the commands could be prepared. */
  writeMany(prepare: () => readonly PendingCommand[], options: CallOptions): Promise<void>;
  update<R>(prepare: () => Change<R>, options: CallOptions): Promise<R>;
}
