/** The state that the calls of one store share: its driver, its default timeout, its queues, and whether it is open. */
import { type CallOptions, type CallTimeoutClock, PendingCall } from './call.ts';
import type { StoreDriver } from './driver.ts';
import { TorcError } from './errors.ts';
import { KeyQueues } from './key-queues.ts';
import type { RawCommand } from './raw-command.ts';
import type { ScriptValue } from './script-value.ts';

export class StoreCalls {
  readonly driver: StoreDriver;
  readonly clock: CallTimeoutClock;
  /** Default timeout of a call, in ms. */
  readonly timeoutMs: number;
  readonly queues: KeyQueues = new KeyQueues();
  /** Each of these is called when the store closes. Its owner removes it when it no longer waits. */
  readonly closeListeners: Set<() => void> = new Set();
  #closing: Promise<void> | undefined;

  constructor(driver: StoreDriver, clock: CallTimeoutClock, timeoutMs: number) {
    this.driver = driver;
    this.clock = clock;
    this.timeoutMs = timeoutMs;
  }

  get isClosed(): boolean {
    return this.#closing !== undefined;
  }

  /** Runs `work` as one call, which ends at its timeout or when it is aborted. */
  run<T>(options: CallOptions, isWrite: boolean, work: (call: PendingCall) => T | Promise<T>): Promise<T> {
    try {
      const call = this.#begin(options, isWrite);
      return call.run(() => work(call));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Sends a command that the library has built itself to the node of `key`. Copy any bytes that you pass on. */
  send(
    access: RawCommand['access'],
    key: Uint8Array,
    words: RawCommand['words'],
    options: CallOptions,
  ): Promise<ScriptValue> {
    const command = { words, key, access, mayBlock: false, runsScript: false };
    return this.run(options, access === 'write', (call) => {
      call.isReplyTransient = true;
      return this.driver.command(command, call);
    });
  }

  /** Yields pages of the keys that start with `prefix`. The timeout applies to each page. */
  pages(prefix: Uint8Array, options: CallOptions): AsyncIterable<readonly Uint8Array[]> {
    return this.driver.pages(prefix, () => this.#begin(options, false));
  }

  /** Runs `work` after this store's earlier updates of the keys have ended. `options` apply only to the wait. */
  inTurn<T>(names: readonly string[], options: CallOptions, work: () => Promise<T>): Promise<T> {
    const failed = (error: unknown): never => {
      if (!(error instanceof TorcError && error.code === 'timed-out')) throw error;
      const text =
        "the call timed out while it waited for this store's earlier updates of the key: nothing was written";
      throw new TorcError('timed-out', text);
    };
    return this.queues.run(names, (turn) => this.run(options, true, () => turn).catch(failed), work);
  }

  close(): Promise<void> {
    for (const listener of this.closeListeners) listener();
    this.#closing ??= this.driver.close();
    return this.#closing;
  }

  #begin(options: CallOptions, isWrite: boolean): PendingCall {
    if (this.isClosed) throw new TorcError('closed', 'the store is closed');
    return new PendingCall(this.clock, options, this.timeoutMs, isWrite);
  }
}
