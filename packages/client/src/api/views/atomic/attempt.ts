/**
 * One run of a transaction's function, and its commit.
 *
 * 1. Operations take effect in the order of their calls, except that an update takes effect when its function has
 *    returned. Reads run concurrently.
 * 2. If a write or a command has failed, nothing is committed, even if the function has caught the error. The same
 *    holds if the function returns while an operation is pending: a forgotten `await` could commit half of a change.
 * 3. The function may have seen values that never existed together. Its result or its error is therefore reported only
 *    after its reads have been validated.
 */
import { bytesToMapKey } from '../../bytes.ts';
import type { CallOptions } from '../../call.ts';
import type { Deadline } from '../../deadline.ts';
import { TorcError } from '../../errors.ts';
import { checkArguments, type OptionTable } from '../../options.ts';
import type { ScriptValue } from '../../script-value.ts';
import type { Change, KeyCommand, PendingCommand, ViewBackend } from '../backend.ts';
import { conditionalSet, whenPrepared } from '../command-words.ts';
import { bytesIn } from '../replies.ts';
import type { StoreBackend } from '../store-backend.ts';
import { Draft } from './draft.ts';
import { commitWords, hasKey, isCommitted, type RecordedRead } from './scripts.ts';

const SHARED_OPTIONS = ['level', 'timeoutMs', 'signal'] as const;

const NOT_AWAITED =
  "the transaction's function returned before its operations had ended, so nothing was written: await each of them";

type Outcome<T> = { readonly result: T } | { readonly error: unknown };

export class Attempt implements ViewBackend {
  readonly owner: StoreBackend;
  readonly draft: Draft;
  readonly #deadline: Deadline;
  /** The options of the transaction. */
  readonly #options: CallOptions;
  /** Resolves when the writes that were called so far are in the draft, or have failed. */
  #lastWrite: Promise<unknown> = Promise.resolve();
  #pendingCount = 0;
  #failure: { readonly error: unknown } | undefined;
  #hasEnded = false;

  constructor(owner: StoreBackend, deadline: Deadline, options: CallOptions) {
    this.owner = owner;
    this.#options = options;
    this.#deadline = deadline;
    this.draft = new Draft((command) => owner.calls.send('current-read', command[1], command, deadline.callOptions()));
  }

  /** Runs the function. Throws only at the deadline, after an abort or a close. */
  async run<T>(work: () => T | Promise<T>): Promise<Outcome<T>> {
    const runOnce = async (): Promise<Outcome<T>> => {
      try {
        const result = await work();
        if (this.#pendingCount > 0) throw new TorcError('invalid', NOT_AWAITED);
        return this.#failure ?? { result };
      } catch (error) {
        return { error };
      } finally {
        this.#hasEnded = true;
      }
    };
    try {
      return await this.#deadline.waitForFunction(runOnce, () => this.#pendingCount > 0);
    } catch (error) {
      this.#hasEnded = true;
      throw error;
    }
  }

  /** Returns the function's result, or throws its error. Returns `undefined` if a read is no longer valid. */
  async commit<T>(outcome: Outcome<T>): Promise<{ readonly result: T } | undefined> {
    // Stale reads cannot explain an error such as `unavailable`. After `unknown`, the function must not run again.
    if ('error' in outcome && outcome.error instanceof TorcError && outcome.error.code !== 'invalid')
      throw outcome.error;
    const writes = 'error' in outcome ? [] : this.draft.writes;
    const reads = this.#busiestReadFirst();
    const key = (reads[0] ?? writes.find(({ command }) => hasKey(command)) ?? writes[0])?.command[1];
    if (key !== undefined) {
      const access = writes.length === 0 ? 'current-read' : 'write';
      // A node runs the commits across slots of one connection in sequence.
      this.#deadline.takePosition();
      const reply = await this.owner.calls.send(access, key, commitWords(reads, writes), this.#deadline.callOptions());
      if (!isCommitted(reply)) return undefined;
      this.#deadline.recordSuccess();
    }
    if ('error' in outcome) throw outcome.error;
    return outcome;
  }

  store(operation: string): never {
    throw new TorcError('invalid', `${operation} cannot be used in a transaction`);
  }

  checkArguments(call: string, args: ArrayLike<unknown>, count: number, known?: OptionTable): void {
    try {
      checkArguments(call, args, count, known);
      const options = args[count] as CallOptions | undefined;
      const own = SHARED_OPTIONS.find((name) => options?.[name] !== undefined && options[name] !== this.#options[name]);
      if (own !== undefined)
        throw new TorcError(
          'invalid',
          `${call} cannot have its own ${own} in a transaction: pass it to the transaction`,
        );
    } catch (error) {
      this.#failure ??= { error };
      throw error;
    }
  }

  deadline(): Deadline {
    return this.#deadline;
  }

  read(command: KeyCommand): Promise<ScriptValue> {
    return this.#track(() => this.#read(command));
  }

  readMany(keys: readonly Uint8Array[]): Promise<readonly ScriptValue[]> {
    return this.#track(() => Promise.all(keys.map((key) => this.#read(['GET', key]))));
  }

  write(prepare: () => PendingCommand): Promise<ScriptValue> {
    return this.#track(() => this.#write(prepare()));
  }

  async writeMany(prepare: () => readonly PendingCommand[]): Promise<void> {
    await this.#track(() => Promise.all(prepare().map((command) => this.#write(command))));
  }

  /** The comparison fails only if the transaction itself has written the key while `apply` ran. */
  update<R>(prepare: () => Change<R>): Promise<R> {
    return this.#track(async () => {
      const change = prepare();
      for (;;) {
        this.#deadline.callOptions();
        const old = bytesIn(await this.#read(['GET', change.key]));
        const { bytes, result } = await change.apply(old);
        if (bytes === undefined || (await this.#write(conditionalSet(change, old, bytes))) !== null) return result;
      }
    });
  }

  /** The leader of the first key runs the commit, and detects a conflict there without asking other nodes. */
  #busiestReadFirst(): readonly RecordedRead[] {
    const { reads } = this.draft;
    const { queues } = this.owner.calls;
    if (reads.length < 2) return reads;
    const lengths = reads.map(({ command }) => queues.lengthOf(bytesToMapKey(command[1])));
    const busiest = lengths.indexOf(Math.max(...lengths));
    return [...reads.slice(busiest), ...reads.slice(0, busiest)];
  }

  #read(command: KeyCommand): Promise<ScriptValue> {
    return this.#lastWrite.then(() => this.draft.read(command));
  }

  #write(command: PendingCommand): Promise<ScriptValue> {
    const done = this.#lastWrite.then(async () => this.draft.write(await whenPrepared(command)));
    this.#lastWrite = done.catch(() => {});
    return done;
  }

  async #track<T>(operation: () => Promise<T>): Promise<T> {
    if (this.#hasEnded) throw new TorcError('invalid', 'the transaction has ended: await its operations inside it');
    this.#pendingCount += 1;
    try {
      return await operation();
    } catch (error) {
      this.#failure ??= { error };
      throw error;
    } finally {
      this.#pendingCount -= 1;
    }
  }
}
