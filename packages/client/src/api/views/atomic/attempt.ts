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
import { type DirectCalls, trackDirectCalls } from '../../direct-calls.ts';
import { TorcError } from '../../errors.ts';
import { checkArguments, type OptionTable } from '../../options.ts';
import type { ScriptValue } from '../../script-value.ts';
import type { StoreCalls } from '../../store-calls.ts';
import type { Change, KeyCommand, PendingCommand, ViewBackend } from '../backend.ts';
import { conditionalSet, whenPrepared } from '../command-words.ts';
import { bytesIn } from '../replies.ts';
import type { StoreBackend } from '../store-backend.ts';
import { Draft } from './draft.ts';
import { accessOf, type Commit, commitResultOf, commitWords, firstKeyOf, type RecordedRead } from './scripts.ts';

const SHARED_OPTIONS = ['level', 'timeoutMs', 'signal'] as const;

const NOT_AWAITED =
  "the transaction's function returned before its operations had ended, so nothing was written: await each of them";

type Outcome<T> = { readonly result: T } | { readonly error: unknown };

/** Answers a read from the uncommitted writes of earlier transactions, or calls `fetch` to read from the store. */
export type Predictor = (command: KeyCommand, fetch: () => Promise<ScriptValue>) => Promise<ScriptValue>;

/** Adds commands to the draft, with the checks and further writes that they imply, and returns their replies. */
export type WriteRule = (draft: Draft, commands: readonly KeyCommand[]) => Promise<readonly ScriptValue[]>;

export class Attempt implements ViewBackend {
  readonly owner: StoreBackend;
  readonly draft: Draft;
  readonly #deadline: Deadline;
  /** The options of the transaction. */
  readonly #options: CallOptions;
  readonly #isPredicted: boolean;
  readonly #directCalls: DirectCalls = { hasAny: false };
  /** Resolves when the writes that were called so far are in the draft, or have failed. */
  #lastWrite: Promise<unknown> = Promise.resolve();
  #pendingCount = 0;
  #failure: { readonly error: unknown } | undefined;
  #hasEnded = false;

  constructor(owner: StoreBackend, deadline: Deadline, options: CallOptions, predict?: Predictor) {
    this.owner = owner;
    this.#options = options;
    this.#deadline = deadline;
    this.#isPredicted = predict !== undefined;
    const fetch = (command: KeyCommand): Promise<ScriptValue> =>
      owner.calls.send('current-read', command[1], command, deadline.callOptions());
    this.draft = new Draft((command) =>
      trackDirectCalls(undefined, () => predict?.(command, () => fetch(command)) ?? fetch(command)),
    );
  }

  /** Whether the function has called a store without its `tx`. */
  get hasDirectCalls(): boolean {
    return this.#directCalls.hasAny;
  }

  /** Runs the function. Throws only at the deadline, after an abort or a close. */
  async run<T>(work: () => T | Promise<T>): Promise<Outcome<T>> {
    const runOnce = async (): Promise<Outcome<T>> => {
      try {
        const result = await trackDirectCalls(this.#directCalls, work);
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

  /** Returns the function's result, or throws its error. Returns `undefined` if `send` reports no commit. */
  async commit<T>(
    outcome: Outcome<T>,
    send: (commit: Commit) => Promise<boolean>,
  ): Promise<{ readonly result: T } | undefined> {
    if ('error' in outcome && this.#isFinal(outcome.error)) throw outcome.error;
    const writes = 'error' in outcome ? [] : this.draft.writes;
    const reads = this.#busiestReadFirst();
    if (reads.length + writes.length > 0 && !(await send({ reads, writes }))) return undefined;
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

  /** Like `writeMany`. No other operation of the transaction takes effect while the rule runs. */
  writeByRule(prepare: () => readonly PendingCommand[], rule: WriteRule): Promise<readonly ScriptValue[]> {
    return this.#track(() => this.#writeByRule(prepare(), rule));
  }

  update<R>(prepare: () => Change<R>): Promise<R> {
    return this.#update(prepare, (command) => this.#write(command));
  }

  updateByRule<R>(prepare: () => Change<R>, rule: WriteRule): Promise<R> {
    return this.#update(prepare, async (command) => (await this.#writeByRule([command], rule))[0] ?? null);
  }

  /** The comparison fails only if the transaction itself has written the key while `apply` ran. */
  #update<R>(prepare: () => Change<R>, write: (command: KeyCommand) => Promise<ScriptValue>): Promise<R> {
    return this.#track(async () => {
      const change = prepare();
      for (;;) {
        this.#deadline.callOptions();
        const old = bytesIn(await this.#read(['GET', change.key]));
        const { bytes, result } = await change.apply(old);
        if (bytes === undefined || (await write(conditionalSet(change, old, bytes))) !== null) return result;
      }
    });
  }

  /** Whether an error of the function is reported without a validation of its reads. */
  #isFinal(error: unknown): boolean {
    if (!(error instanceof TorcError) || error.code === 'invalid') return false;
    // Stale reads cannot explain an error such as `unavailable`, but a predicted value may never have existed. After
    // an error that may have written, the function must not run again.
    return !this.#isPredicted || error.code === 'unknown' || error.code === 'script';
  }

  /** The leader of the first key runs the commit, and detects a conflict there without asking other nodes. */
  #busiestReadFirst(): readonly RecordedRead[] {
    const { reads } = this.draft;
    const { queues } = this.owner.calls;
    // Copy the list, because a read that the function did not await can still append to it.
    if (reads.length < 2) return [...reads];
    const lengths = reads.map(({ command }) => queues.lengthOf(bytesToMapKey(command[1])));
    const busiest = lengths.indexOf(Math.max(...lengths));
    return [...reads.slice(busiest), ...reads.slice(0, busiest)];
  }

  #read(command: KeyCommand): Promise<ScriptValue> {
    return this.#lastWrite.then(() => this.draft.read(command));
  }

  #write(command: PendingCommand): Promise<ScriptValue> {
    return this.#afterEarlierWrites(async () => this.draft.write(await whenPrepared(command)));
  }

  #writeByRule(commands: readonly PendingCommand[], rule: WriteRule): Promise<readonly ScriptValue[]> {
    return this.#afterEarlierWrites(async () =>
      rule(this.draft, await Promise.all(commands.map(async (command) => whenPrepared(command)))),
    );
  }

  #afterEarlierWrites<T>(write: () => Promise<T>): Promise<T> {
    const done = this.#lastWrite.then(write);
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

/** Sends a commit as a request of its own. Returns `false` after a conflict. */
export async function commitAlone(calls: StoreCalls, commit: Commit, deadline: Deadline): Promise<boolean> {
  // A node runs the commits across slots of one connection in sequence.
  deadline.takePosition();
  const reply = await calls.send(accessOf(commit), firstKeyOf(commit), commitWords([commit]), deadline.callOptions());
  const { count, failure } = commitResultOf(reply);
  if (failure !== undefined) throw failure;
  if (count === 1) deadline.recordSuccess();
  return count === 1;
}
