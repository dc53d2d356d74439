/** The backend interface of a `Store`, implemented for an embedded node, an in-process cluster and a remote ring. */
import type { Level } from '@torc/base/consistency-level';
import type { NodeBuffer } from './bytes.ts';
import type { PendingCall } from './call.ts';
import type { Context } from './context.ts';
import type { TorcError } from './errors.ts';
import type { RawCommand } from './raw-command.ts';
import type { ScriptValue } from './script-value.ts';

/**
 * The consistency guarantee that an operation met.
 *
 * - `linearizable`: the leader answered, backed by a majority of the replicas.
 * - `eventual`: the read came from replicas that may be stale, or the write was stored as a hint.
 */
export type Met = 'linearizable' | 'eventual';

/** The result of a read. */
export interface Reading {
  /**
   * The key's values, newest first. Empty if the key does not exist. There can be several only in a database that is
   * configured to keep concurrent writes (siblings).
   */
  readonly values: readonly NodeBuffer[];
  /** Pass this to `put` to supersede exactly these values. */
  readonly context: Context;
  /** The guarantee that the read met. */
  readonly met: Met;
}

/** The result of a successful write. */
export interface Applied {
  /** Identifies the write by its node and its timestamp, as `node:stamp`. */
  readonly dot: string;
  /** Names of the nodes that are known to have the write on disk. Empty on a standalone node. */
  readonly homes: readonly string[];
  /** The guarantee that the write met. */
  readonly met: Met;
}

/**
 * The result of `Store.resolve`, which checks whether a write with an unknown outcome was applied. `not-seen` does not
 * prove that the write failed: it may have been overwritten, or may still be applied later.
 */
export type Resolution = 'applied' | 'not-seen';

export interface WriteParameters {
  readonly context: Context | undefined;
  /** The time to live in ms. At most one of `expiresInMs` and `expiresAtMs` is set. */
  readonly expiresInMs: number | undefined;
  readonly expiresAtMs: number | undefined;
  readonly id: Uint8Array | undefined;
}

/** The channels or patterns of a subscription. */
export interface SubscriptionTopics {
  readonly names: readonly Uint8Array[];
  readonly arePatterns: boolean;
}

/** Receives the events of one subscription. No method runs the application's code synchronously. */
export interface MessageSink {
  /** The sink owns the arrays. */
  message(channel: Uint8Array, payload: Uint8Array, pattern: Uint8Array | undefined): void;
  /** Call when the subscription has been restored after a lost connection. */
  reconnected(): void;
  /** Ends the subscription with an error. */
  failed(error: TorcError): void;
  /** Calls `listener` once when the subscription ends for any reason; immediately if it has already ended. */
  whenEnded(listener: () => void): void;
}

/** A request to hear of the next change of a key. */
export interface KeyTracking {
  /** Resolves with `true` once later changes will be reported, and with `false` if that is not possible now. */
  readonly isActive: Promise<boolean>;
  cancel(): void;
}

/**
 * The contract for implementations:
 *
 * - The driver owns the arrays that are passed to it.
 * - A write that may have taken effect rejects with `unknown`. Any other code but `script` means that nothing was
 *   written.
 * - `call.mayHaveTakenEffect` is set before a write can take effect.
 * - Work for a call that has timed out or was aborted is abandoned where possible.
 * - A method that does not need to wait returns or throws synchronously.
 */
export interface StoreDriver {
  /** The level of writes that name none, if the store has one of its own. */
  readonly writeLevel?: Level | undefined;
  read(key: Uint8Array, call: PendingCall): Reading | Promise<Reading>;
  write(key: Uint8Array, value: Uint8Array, how: WriteParameters, call: PendingCall): Applied | Promise<Applied>;
  /** Returns whether the key had a value. */
  remove(key: Uint8Array, call: PendingCall): boolean | Promise<boolean>;
  /** Yields pages of the keys that start with `prefix`. Each page is a separate `PendingCall` with its own timeout. */
  pages(prefix: Uint8Array, beginCall: () => PendingCall, type?: string): AsyncIterable<readonly Uint8Array[]>;
  resolve(key: Uint8Array, id: string, call: PendingCall): Resolution | Promise<Resolution>;
  eval(
    source: Uint8Array,
    keys: readonly Uint8Array[],
    args: readonly Uint8Array[],
    call: PendingCall,
  ): ScriptValue | Promise<ScriptValue>;
  command(command: RawCommand, call: PendingCall): ScriptValue | Promise<ScriptValue>;
  /** Returns the number of receivers. */
  publish(channel: Uint8Array, payload: Uint8Array, call: PendingCall): number | Promise<number>;
  /** Completes when the subscription is active. It stays active until `sink` has ended. */
  subscribe(topics: SubscriptionTopics, sink: MessageSink, call: PendingCall): void | Promise<void>;
  /** Calls `onChange` when the key may have changed. That can happen during a command, so it must only set a flag. */
  track(key: Uint8Array, onChange: () => void): KeyTracking;
  close(): Promise<void>;
}
