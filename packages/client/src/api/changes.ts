/** Follows the change feed of a store's database, with `TORC.FEED`. */
import { CALL_OPTIONS, type CallOptions } from './call.ts';
import { TorcError } from './errors.ts';
import { type ChangePage, type FeedReply, type FeedSource, followFeed, type KeyChange } from './feed-follower.ts';
import { endlessIteration, isEndOfIteration, waitUnlessEnded } from './key-wait.ts';
import type { KnownOptions } from './options.ts';
import { closedError, type StoreCalls } from './store-calls.ts';
import { bytesIn, listIn, textIn } from './views/replies.ts';

/** The options of `changes`. The timeout applies to each request, and a request that fails is repeated. */
export interface ChangesOptions extends Pick<CallOptions, 'timeoutMs'> {
  /** The cursor of an earlier page with the same prefix. Without one, the present keys are listed first. */
  readonly cursor?: string | undefined;
  /** Ends the loop without an error. */
  readonly signal?: AbortSignal;
  /** Is called for each failure that the loop waits through. If it throws, the loop ends with that error. */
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
  return {
    takeCursor: async () => textIn(await calls.sendToAnyNode(['TORC.FEED', 'CURSOR'], options)),
    read: (cursor) => readFeed(calls, ['TORC.FEED', 'READ', cursor, 'PREFIX', prefix], options),
    list: () => calls.pages(prefix, { ...options, level: 'strict' }, type),
    fetch,
    pause: (ms) => waitUnlessEnded(calls, options.signal, ms),
    monotonicMs: () => calls.clock.monotonicMs(),
  };
}

async function readFeed(
  calls: StoreCalls,
  words: readonly (string | Uint8Array)[],
  options: CallOptions,
): Promise<FeedReply | undefined> {
  try {
    const [cursor, isCurrent, pairs] = listIn(await calls.sendToAnyNode(words, options));
    const changes = listIn(pairs).map((pair) => ({ event: textIn(listIn(pair)[0]), key: bytesIn(listIn(pair)[1]) }));
    // An event that a later release adds may concern any key, as `all` does.
    return changes.every(isKeyChange) ? { cursor: textIn(cursor), isCurrent: isCurrent === 1, changes } : undefined;
  } catch (error) {
    if (!(error instanceof TorcError && error.code === 'resync')) throw error;
    return undefined;
  }
}

function isKeyChange(change: { readonly event: string; readonly key: Uint8Array | undefined }): change is KeyChange {
  return change.key !== undefined && ['write', 'delete', 'expiry'].includes(change.event);
}
