/** The backend of a `Store`: a node in this process, a member of a cluster, or a ring somewhere else. */
import type { NodeBuffer } from './bytes.ts';
import type { Call } from './call.ts';
import type { Context } from './context.ts';

/**
 * The guarantee of an answer. `linearizable`: the leader gave it, with a majority. `eventual`: a read of
 * copies that may be old, or a write kept as a hint.
 */
export type Met = 'linearizable' | 'eventual';

/** The result of a read. */
export interface Reading {
  /** None, one, or all siblings where the bucket answers them; the winner by time first. */
  readonly values: readonly NodeBuffer[];
  /** For the write that follows. */
  readonly context: Context;
  /** Absent for a server of a release without leaders. */
  readonly met?: Met;
}

/** The result of a write that was applied. */
export interface Applied {
  /** The writer and the time: `node:stamp`. */
  readonly dot: string;
  /** The replicas known to hold it, durably; empty where there are no others. */
  readonly homes: readonly string[];
  /** Absent for a server of a release without leaders. */
  readonly met?: Met;
}

/** The outcome of a write, as far as it is known. `not-seen` is never "not applied". */
export type Resolution = 'applied' | 'not-seen';

export interface WriteHow {
  readonly context: Context | undefined;
  /** When it goes; at most one of the two. */
  readonly expiresInMs: number | undefined;
  readonly expiresAtMs: number | undefined;
  readonly id: Uint8Array | undefined;
}

/**
 * Contract: arrays that are handed in are the driver's. A write rejects with `unknown` where it may be there, and with any
 * other code where nothing was written; `call.mayHaveBegun` is set before the first of its effects. A call that is over is
 * given up where that is possible. A driver that need not wait returns its result, or throws, at once.
 */
export interface StoreDriver {
  read(key: Uint8Array, call: Call): Reading | Promise<Reading>;
  write(key: Uint8Array, value: Uint8Array, how: WriteHow, call: Call): Applied | Promise<Applied>;
  /** Whether there was a value. */
  remove(key: Uint8Array, call: Call): boolean | Promise<boolean>;
  /** Pages of keys that begin with the prefix, each within a call of its own. */
  pages(prefix: Uint8Array, beginCall: () => Call): AsyncIterable<readonly Uint8Array[]>;
  resolve(key: Uint8Array, id: string, call: Call): Resolution | Promise<Resolution>;
  close(): Promise<void>;
}
