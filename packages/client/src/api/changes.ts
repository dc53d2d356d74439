/** Follows the change feed of a store's database, with `TORC.FEED`. */
import { CALL_OPTIONS, type CallOptions, MAX_TIMEOUT_MS } from './call.ts';
import { TorcError } from './errors.ts';
import { type ChangePage, type FeedReply, type FeedSource, followFeed, type KeyChange } from './feed-follower.ts';
import { endlessIteration, isEndOfIteration, waitUnlessEnded } from './key-wait.ts';
import type { KnownOptions } from './options.ts';
import type { RawCommand } from './raw-command.ts';
import type { ScriptValue } from './script-value.ts';
import { closedError, type StoreCalls } from './store-calls.ts';
import { bytesIn, listIn, textIn } from './views/replies.ts';

/**
 * How long one read waits, after a reply with and without changes. A short wait finds a hanging node sooner, and a long
 * one costs less. Published in `docs/reference/limits.md`.
 */
const WAIT_MS = { active: 5000, idle: 25_000 };

/** A node of 0.6 refuses the options of CURSOR, and LABEL and BLOCK, with these. */
const UNKNOWN_OPTION = /^ERR (syntax error|wrong number of arguments)/;

type Words = RawCommand['words'];

/** The options of `changes`. The timeout applies to each request, apart from its wait. A failed request is repeated. */
export interface ChangesOptions extends Pick<CallOptions, 'timeoutMs'> {
  /** The cursor of an earlier page. Without one, or with one of another prefix, the present keys are listed first. */
  readonly cursor?: string | null | undefined;
  /** Ends the loop without an error. */
  readonly signal?: AbortSignal;
  /** Is called for each failure that the loop waits through or lists again after. If it throws, the loop fails. */
  readonly onRetry?: ((error: TorcError) => void) | undefined;
}

export const CHANGES_OPTIONS: KnownOptions<ChangesOptions> = {
  cursor: 'string',
  onRetry: 'function',
  timeoutMs: 'number',
  signal: 'signal',
};

/** The options of `Store.startFeed`. */
export interface FeedOptions extends CallOptions {
  /** How long a reader may stay away without having to list all keys again. Default: as it is, or one day. */
  readonly keepSeconds?: number | undefined;
}

export const FEED_OPTIONS: KnownOptions<FeedOptions> = { keepSeconds: 'number', ...CALL_OPTIONS };

export interface FollowedKeys<Change> extends Pick<FeedSource<Change>, 'fetch'> {
  readonly calls: StoreCalls;
  readonly prefix: Uint8Array;
  /** The type of the keys to list. Default: all. */
  readonly type?: string;
}

/** The first `next` calls `prepare`, with the options for its reads, and rejects with its error. */
export function changesOf<Change>(
  { cursor, onRetry, signal: callersSignal, timeoutMs }: ChangesOptions,
  prepare: (options: CallOptions) => FollowedKeys<Change>,
): AsyncGenerator<ChangePage<Change>, void, undefined> {
  async function* pages(
    followed: FollowedKeys<Change>,
    options: CallOptions,
  ): AsyncGenerator<ChangePage<Change>, void, undefined> {
    if (followed.calls.isClosed) throw closedError();
    try {
      yield* followFeed({ ...sourceOf(followed, options), onRetry }, cursor ?? undefined);
    } catch (error) {
      if (!isEndOfIteration(error, followed.calls)) throw error;
    }
  }
  return endlessIteration(callersSignal, (signal) => {
    const options = { signal, ...(timeoutMs !== undefined && { timeoutMs }) };
    // A copy of a key could be older than the entry that names it.
    return pages(prepare({ ...options, level: 'strict' }), options);
  });
}

function sourceOf<Change>(
  { calls, fetch, prefix, type }: FollowedKeys<Change>,
  options: CallOptions,
): FeedSource<Change> {
  const requests = new FeedRequests(calls, options, prefix, type);
  return {
    takeCursor: () => requests.takeCursor(),
    read: (cursor, mayWait) => requests.read(cursor, mayWait),
    canWait: () => !requests.isOldRing,
    list: () => calls.pages(prefix, { ...options, level: 'strict' }, type),
    fetch,
    pause: (ms) => waitUnlessEnded(calls, options.signal, ms),
    monotonicMs: () => calls.clock.monotonicMs(),
  };
}

class FeedRequests {
  /** Whether a node of 0.6 has answered. It ends with the first cursor that shows that all members are upgraded. */
  isOldRing = false;
  readonly #calls: StoreCalls;
  readonly #options: CallOptions;
  readonly #prefix: Words;
  /** A listing of one type lacks the other keys, so its cursor must not serve a reader of all types. */
  readonly #label: Words;
  #waitMs = WAIT_MS.idle;

  constructor(calls: StoreCalls, options: CallOptions, prefix: Uint8Array, type: string | undefined) {
    this.#calls = calls;
    this.#options = options;
    this.#prefix = ['PREFIX', prefix];
    this.#label = type === undefined ? [] : ['LABEL', type];
  }

  async takeCursor(): Promise<string> {
    return textIn(await this.#send(['TORC.FEED', 'CURSOR'], [...this.#prefix, ...this.#label], false));
  }

  async read(after: string, mayWait: boolean): Promise<FeedReply | undefined> {
    const reply = await this.#send(['TORC.FEED', 'READ', after, ...this.#prefix], this.#label, mayWait);
    const [cursor, isCurrent, pairs] = listIn(reply);
    const changes = listIn(pairs).map((pair) => ({ event: textIn(listIn(pair)[0]), key: bytesIn(listIn(pair)[1]) }));
    this.#waitMs = changes.length > 0 ? WAIT_MS.active : WAIT_MS.idle;
    // An event that a later release adds may concern any key, as `all` does.
    return changes.every(isKeyChange) ? { cursor: textIn(cursor), isCurrent: isCurrent === 1, changes } : undefined;
  }

  /** `added` has the words that a node of 0.6 does not know. */
  async #send(words: Words, added: Words, mayWait: boolean): Promise<ScriptValue> {
    if (!this.isOldRing) {
      try {
        const all = [...words, ...added];
        return await (mayWait ? this.#wait(all) : this.#calls.sendToAnyNode(all, this.#options));
      } catch (error) {
        if (!(error instanceof TorcError && UNKNOWN_OPTION.test(error.message))) throw error;
      }
    }
    const reply = await this.#calls.sendToAnyNode(words, this.#options);
    const [version] = Buffer.from(textIn(Array.isArray(reply) ? listIn(reply)[0] : reply), 'base64url');
    this.isOldRing = version === 1;
    // A newer cursor would be tied to the missing label.
    return this.isOldRing ? reply : this.#calls.sendToAnyNode([...words, ...added], this.#options);
  }

  /** The closing of the store ends the wait, as the signal does. */
  async #wait(read: Words): Promise<ScriptValue> {
    const calls = this.#calls;
    const { signal, timeoutMs = calls.timeoutMs } = this.#options;
    const words = [...read, 'BLOCK', String(this.#waitMs)];
    const command: RawCommand = { words, key: undefined, access: 'read', mayBlock: true, runsScript: false };
    const ending = new AbortController();
    const end = (): void => ending.abort();
    if (signal?.aborted === true) end();
    signal?.addEventListener('abort', end);
    calls.closeListeners.add(end);
    try {
      const options = { signal: ending.signal, timeoutMs: Math.min(MAX_TIMEOUT_MS, this.#waitMs + timeoutMs) };
      return await calls.run(options, false, (call) => calls.driver.command(command, call));
    } finally {
      signal?.removeEventListener('abort', end);
      calls.closeListeners.delete(end);
    }
  }
}

function isKeyChange(change: { readonly event: string; readonly key: Uint8Array | undefined }): change is KeyChange {
  return change.key !== undefined && ['write', 'delete', 'expiry'].includes(change.event);
}
