/**
 * Waits until a key is in some state, for `watch`, `follow` and blocking pops. The node reports changes as it does for
 * client-side caching. A report only prompts a read, and the key is also read at intervals, so a lost report causes a
 * delay but never a wrong result. The wait itself writes nothing, so it can be cut short at any time.
 */
import type { NodeBuffer } from './bytes.ts';
import type { CallOptions } from './call.ts';
import { cancellable } from './cancellable.ts';
import { Deadline } from './deadline.ts';
import { isTransient, TorcError } from './errors.ts';
import type { KnownOptions } from './options.ts';
import { closedError, type StoreCalls } from './store-calls.ts';

/** Intervals between reads, with and without reports of changes. Published in `docs/reference/limits.md`. */
const POLL_MS = { tracked: 5000, untracked: 250 };
/** How long a read is delayed for a node to confirm that it tracks the key. */
const TRACKING_START_MS = 1000;
/** Without a leader, a node reports a change after every read. The interval between such reads grows to this. */
const MAX_SPACING_MS = 100;

type Probe<T> = () => Promise<T | undefined>;

/** The options of `watch`. */
export interface WatchOptions extends Pick<CallOptions, 'level'> {
  /** Ends the loop without an error. */
  readonly signal?: AbortSignal;
}

export const WATCH_OPTIONS: KnownOptions<WatchOptions> = { level: 'other', signal: 'signal' };

export class KeyWait {
  readonly #calls: StoreCalls;
  readonly #key: Uint8Array;
  readonly #signal: AbortSignal | undefined;
  readonly #endMs: number;

  constructor(calls: StoreCalls, key: Uint8Array, signal: AbortSignal | undefined, waitMs: number = Infinity) {
    this.#calls = calls;
    this.#key = key;
    this.#signal = signal;
    this.#endMs = calls.clock.monotonicMs() + waitMs;
  }

  /**
   * Calls `probe` after each possible change until it returns a result, which is then returned. Returns `undefined` at
   * the end of the wait. If `probe` fails with a code that may pass, such as `unavailable`, it is called again.
   * `shortcut` is tried first, without the cost of tracking.
   */
  async until<T>(probe: Probe<T>, shortcut?: Probe<T>): Promise<T | undefined> {
    const early = shortcut && (await outcomeOf(shortcut)).found;
    if (early !== undefined) return early;
    for (let round = 0; ; round += 1) {
      throwIfEnded(this.#calls, this.#signal);
      const nextRoundMs = this.#calls.clock.monotonicMs() + Math.min(MAX_SPACING_MS, 2 ** round - 1);
      const { promise: changed, resolve: onChange } = Promise.withResolvers<void>();
      // Tracking starts before the read, so that a change cannot fall between them.
      const tracking = this.#calls.driver.track(this.#key, onChange);
      try {
        const isTracked = await this.#race(TRACKING_START_MS, tracking.isActive);
        const outcome = await outcomeOf(probe);
        if (outcome.found !== undefined) return outcome.found;
        if (this.#leftMs === 0 && outcome.error !== undefined) throw outcome.error;
        if (this.#leftMs === 0) return undefined;
        await this.#race(isTracked === true && !outcome.error ? POLL_MS.tracked : POLL_MS.untracked, changed);
      } finally {
        tracking.cancel();
      }
      const pauseMs = nextRoundMs - this.#calls.clock.monotonicMs();
      if (pauseMs > 0) await this.#race(pauseMs);
    }
  }

  get #leftMs(): number {
    return Math.max(0, this.#endMs - this.#calls.clock.monotonicMs());
  }

  #race<T>(ms: number, event?: Promise<T>): Promise<T | undefined> {
    return waitUnlessEnded(this.#calls, this.#signal, Math.min(ms, this.#leftMs), event);
  }
}

/** Waits for `event` for at most `ms`. Throws if the store is closed or the signal fires. */
export async function waitUnlessEnded<T = void>(
  calls: StoreCalls,
  signal: AbortSignal | undefined,
  ms: number,
  event?: Promise<T>,
): Promise<T | undefined> {
  throwIfEnded(calls, signal);
  const { clock, closeListeners } = calls;
  const result = await new Promise<T | undefined>((resolve) => {
    const finish = (value?: T): void => {
      timer.cancel();
      closeListeners.delete(interrupt);
      signal?.removeEventListener('abort', interrupt);
      resolve(value);
    };
    const interrupt = (): void => finish();
    const timer = clock.setTimer(ms, interrupt);
    closeListeners.add(interrupt);
    signal?.addEventListener('abort', interrupt);
    void event?.then(finish);
  });
  throwIfEnded(calls, signal);
  return result;
}

function throwIfEnded(calls: StoreCalls, signal: AbortSignal | undefined): void {
  if (calls.isClosed) throw closedError();
  if (signal?.aborted === true) throw new TorcError('aborted', 'the call was aborted', { cause: signal.reason });
}

async function outcomeOf<T>(probe: Probe<T>): Promise<{ readonly found?: T | undefined; readonly error?: TorcError }> {
  try {
    return { found: await probe() };
  } catch (error) {
    if (isTransient(error)) return { error };
    throw error;
  }
}

interface Watched<T> {
  readonly calls: StoreCalls;
  readonly key: Uint8Array;
  /** Converts a value for the application. The result must not share memory with `bytes`. */
  decode(bytes: NodeBuffer): T | Promise<T>;
}

/**
 * Yields a string's current value, and then each different one that a read finds. The first `next` calls `prepare`, and
 * rejects with its error.
 */
export function watchKey<T>(
  prepare: () => Watched<T>,
  options: WatchOptions,
): AsyncGenerator<T | undefined, void, undefined> {
  return endlessIteration(options.signal, (signal) => valuesOf(prepare(), { ...options, signal }));
}

/** The first `next` calls `begin`. Its signal fires with the caller's, and when the consumer leaves the loop. */
export function endlessIteration<T>(
  signal: AbortSignal | undefined,
  begin: (signal: AbortSignal) => AsyncGenerator<T, void, undefined>,
): AsyncGenerator<T, void, undefined> {
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  async function* values(): AsyncGenerator<T, void, undefined> {
    const items = begin(controller.signal);
    if (signal?.aborted === true) abort();
    signal?.addEventListener('abort', abort);
    try {
      yield* items;
    } finally {
      signal?.removeEventListener('abort', abort);
    }
  }
  return cancellable(values(), abort);
}

/** An abort, or the closing of the store, ends such an iteration without an error. */
export function isEndOfIteration(error: unknown, calls: StoreCalls): boolean {
  return error instanceof TorcError && (error.code === 'aborted' || calls.isClosed);
}

async function* valuesOf<T>(
  watched: Watched<T>,
  options: WatchOptions,
): AsyncGenerator<T | undefined, void, undefined> {
  const { calls, key } = watched;
  if (calls.isClosed) throw closedError();
  const wait = new KeyWait(calls, key, options.signal);
  let last: { readonly value: Buffer | null } | undefined;
  const readIfChanged = async (): Promise<typeof last> => {
    const value = (await calls.send('current-read', key, ['GET', key], options)) as Buffer | null;
    const isSame = last !== undefined && (value && last.value ? value.equals(last.value) : value === last.value);
    return isSame ? undefined : { value };
  };
  try {
    for (;;) {
      last = await wait.until(readIfChanged);
      yield last?.value ? await new Deadline(calls, options).limit(watched.decode(last.value)) : undefined;
    }
  } catch (error) {
    if (!isEndOfIteration(error, calls)) throw error;
  }
}
