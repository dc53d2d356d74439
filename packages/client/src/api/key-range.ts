/** Lists the keys of a prefix in byte order, with `TORC.RANGE`. */
import { compareBytes, concatBytes } from '@torc/base/bytes';
import { decodeListingCursor, encodeListingCursor, FOREIGN_CURSOR_TEXT } from '@torc/base/listing-cursor';
import { CALL_OPTIONS, type CallOptions } from './call.ts';
import { indexProgressOf, TorcError } from './errors.ts';
import { checkArguments, type KnownOptions } from './options.ts';
import type { ScriptValue } from './script-value.ts';
import type { StoreCalls } from './store-calls.ts';
import { type Bound, type Bounds, parseBounds } from './views/bounds.ts';
import { countWord } from './views/command-words.ts';
import { bytesIn, listIn } from './views/replies.ts';

/** The options that listings in key order share. The timeout applies to each page. */
export interface ListingOptions extends CallOptions {
  /** Starts at the highest key. Default: `false`. */
  readonly reverse?: boolean | undefined;
  /** The maximum number of items. Default: all. */
  readonly limit?: number | undefined;
  /** The `cursor` of an earlier listing with the same prefix and direction, to continue it. `null` means none. */
  readonly cursor?: string | null | undefined;
  /** Called with rising percentages while the listing waits for the database's key index. */
  readonly onIndexProgress?: ((percent: number) => void) | undefined;
}

export const LISTING_OPTIONS: KnownOptions<ListingOptions> = {
  reverse: 'boolean',
  limit: 'number',
  cursor: 'string',
  onIndexProgress: 'function',
  ...CALL_OPTIONS,
};

/** Items in order. It can be iterated once, and is not a snapshot. */
export interface Listing<T> extends AsyncGenerator<T, void, undefined> {
  /**
   * Continues after the last item that was yielded. It can go into a URL, and reveals that item's key and sort
   * value. It is `undefined` once there are no further items.
   */
  readonly cursor: string | undefined;
  /** Returns the remaining items. */
  toArray(): Promise<T[]>;
}

export interface KeyRangeRequest<Name> {
  readonly prefix: Uint8Array;
  readonly type?: string | undefined;
  readonly options: ListingOptions & Bounds<Name>;
  /** Returns the whole key that a bound stands for. */
  keyOf(bound: Name): Uint8Array;
}

/** The rows of a listing, such as keys, in their order. */
export interface Pages<Row> {
  /** Whether there are no rows beyond the pages that have been read. */
  readonly isAtEnd: boolean;
  /** Returns at most `count` rows. The page may be empty before the end. */
  nextPage(count: number): Promise<readonly Row[]>;
  cursorAfter(row: Row): string;
}

/** Yields the items of some rows, each with its row. It may skip rows. */
export type ItemFetcher<T, Row = Uint8Array> = (
  rows: readonly Row[],
) => AsyncIterable<readonly [Row, T]> | Iterable<readonly [Row, T]>;

/** Published in `docs/reference/limits.md`. */
const PAGE_KEYS = 1000;

const FIRST_POLL_MS = 5;
const MAX_POLL_MS = 250;
/** Without a timeout, a listing gives up on an index that has made no progress for this long. */
const MAX_STALL_MS = 60_000;

type KeyBound = Bound<Uint8Array> | undefined;

export class KeyRange implements Pages<Uint8Array> {
  readonly #calls: StoreCalls;
  readonly #prefix: Uint8Array;
  readonly #type: readonly string[];
  readonly #options: ListingOptions;
  readonly #isReverse: boolean;
  #lower: KeyBound;
  #upper: KeyBound;
  isAtEnd = false;

  /** Throws `invalid` for crossed bounds, and for the cursor of another listing. */
  static of<Name>(calls: StoreCalls, request: KeyRangeRequest<Name>): KeyRange {
    const { prefix, type, options } = request;
    const range = new KeyRange(calls, prefix, type, options);
    const [lower, upper] = parseBounds(options, { parse: (bound) => request.keyOf(bound), compare });
    range.#narrow(lower, upper);
    if (options.cursor !== undefined && options.cursor !== null) range.#pass(range.#keyOfCursor(options.cursor));
    return range;
  }

  private constructor(calls: StoreCalls, prefix: Uint8Array, type: string | undefined, options: ListingOptions) {
    this.#calls = calls;
    this.#prefix = prefix;
    this.#type = type === undefined ? [] : ['TYPE', type];
    this.#options = options;
    this.#isReverse = options.reverse === true;
  }

  /**
   * Returns at most `count` keys. The page may be empty before the end. With `waitsForIndex`, it waits for as long as
   * the nodes make progress with their index.
   */
  async nextPage(count: number = PAGE_KEYS, waitsForIndex = true): Promise<readonly Uint8Array[]> {
    if (this.isAtEnd) return [];
    const words = [
      'TORC.RANGE',
      this.#prefix,
      ...boundWords('MIN', this.#lower),
      ...boundWords('MAX', this.#upper),
      ...(this.#isReverse ? ['REV'] : []),
      ...this.#type,
      'COUNT',
      String(Math.min(count, PAGE_KEYS)),
      'NOWAIT',
    ];
    const reply = waitsForIndex ? this.#sendAndWaitForIndex(words) : this.#calls.sendToAnyNode(words, this.#options);
    const [next, keys] = listIn(await reply);
    const bound = bytesIn(next);
    if (bound === undefined) this.isAtEnd = true;
    else this.#pass(Uint8Array.from(bound.subarray(1)));
    return listIn(keys).map((key) => bytesIn(key) as Uint8Array);
  }

  cursorAfter(key: Uint8Array): string {
    return Buffer.from(encodeListingCursor(key, this.#prefix, this.#isReverse)).toString('base64url');
  }

  /** Whether a key with the prefix is within the bounds. */
  includes(key: Uint8Array): boolean {
    const isWithin = (bound: KeyBound, sign: number): boolean =>
      bound === undefined || sign * compare(key, bound.value) >= Number(bound.isExclusive);
    return isWithin(this.#lower, 1) && isWithin(this.#upper, -1);
  }

  #keyOfCursor(cursor: string): Uint8Array {
    const bytes = typeof cursor === 'string' ? Buffer.from(cursor, 'base64url') : Buffer.alloc(0);
    const key = decodeListingCursor(bytes, this.#prefix, this.#isReverse);
    if (key === undefined) throw new TorcError('invalid', FOREIGN_CURSOR_TEXT);
    return key;
  }

  /** Polls for the index, because a command that waited would delay the other calls on its connection. */
  async #sendAndWaitForIndex(words: readonly (string | Uint8Array)[]): Promise<ScriptValue> {
    const [calls, { timeoutMs, onIndexProgress }] = [this.#calls, this.#options];
    let [reached, sinceMs] = [-1, calls.clock.monotonicMs()];
    for (let pauseMs = FIRST_POLL_MS; ; pauseMs = Math.min(2 * pauseMs, MAX_POLL_MS)) {
      try {
        return await calls.sendToAnyNode(words, this.#options);
      } catch (error) {
        const percent = indexProgressOf(error);
        if (percent === undefined) throw error;
        if (percent > reached) {
          reached = percent;
          if (timeoutMs === undefined) sinceMs = calls.clock.monotonicMs();
          onIndexProgress?.(percent);
        }
        if (calls.clock.monotonicMs() + pauseMs >= sinceMs + (timeoutMs ?? MAX_STALL_MS)) throw error;
      }
      await calls.run({ ...this.#options, timeoutMs: MAX_STALL_MS }, false, (call) => call.sleep(pauseMs));
    }
  }

  #pass(key: Uint8Array): void {
    const bound = { value: key, isExclusive: true };
    if (this.#isReverse) this.#narrow(undefined, bound);
    else this.#narrow(bound, undefined);
  }

  /** The command takes only bounds within the prefix. Any other bound excludes either nothing or everything. */
  #narrow(lower: KeyBound, upper: KeyBound): void {
    const sideOf = (bound: KeyBound): number | undefined =>
      bound && compare(bound.value.subarray(0, this.#prefix.length), this.#prefix);
    if (sideOf(lower) === 0) this.#lower = tighter(this.#lower, lower, 1);
    if (sideOf(upper) === 0) this.#upper = tighter(this.#upper, upper, -1);
    const isCrossed = this.#lower && this.#upper && compare(this.#lower.value, this.#upper.value) > 0;
    if ((sideOf(lower) ?? 0) > 0 || (sideOf(upper) ?? 0) < 0 || isCrossed === true) this.isAtEnd = true;
  }
}

/** An invalid option makes the first step of the listing fail, like any other error. */
export function listingOf<T, Name>(
  begin: () => { readonly calls: StoreCalls; readonly request: KeyRangeRequest<Name>; readonly fetch: ItemFetcher<T> },
  firstCursor: string | null | undefined,
): Listing<T> {
  return listingOfPages(() => {
    const { calls, request, fetch } = begin();
    return { limit: request.options.limit, pages: KeyRange.of(calls, request), fetch };
  }, firstCursor);
}

/** Like `listingOf`, for any source of pages. */
export function listingOfPages<T, Row>(
  begin: () => { readonly limit: number | undefined; readonly pages: Pages<Row>; readonly fetch: ItemFetcher<T, Row> },
  firstCursor: string | null | undefined,
): Listing<T> {
  let cursor = (): string | undefined => firstCursor ?? undefined;
  async function* items(): AsyncGenerator<T, void, undefined> {
    const { limit, pages, fetch } = begin();
    if (limit === 0) throw new TorcError('invalid', 'the limit must be at least 1');
    let left = limit === undefined ? Infinity : Number(countWord('limit', limit));
    // One more row than needed shows whether there is a further page.
    for (let rows: readonly Row[] = []; rows.length > 0 || !pages.isAtEnd;) {
      if (rows.length === 0) rows = await pages.nextPage(left + 1);
      if (left === 0 && rows.length > 0) return;
      const wanted = rows.slice(0, left);
      rows = rows.slice(wanted.length);
      for await (const [row, item] of fetch(wanted)) {
        cursor = () => pages.cursorAfter(row);
        left -= 1;
        yield item;
      }
    }
    cursor = () => undefined;
  }
  const listing = items();
  const toArray = async (...args: unknown[]): Promise<T[]> => {
    checkArguments('toArray', args, 0);
    return Array.fromAsync(listing);
  };
  return Object.defineProperties(listing, {
    cursor: { get: () => cursor() },
    toArray: { value: toArray },
  }) as Listing<T>;
}

/** Yields pages of the keys in a range: in order if the nodes can list them so, and otherwise from a scan. */
export async function* pagesOfKeys(
  calls: StoreCalls,
  request: KeyRangeRequest<string>,
): AsyncGenerator<readonly Uint8Array[], void, undefined> {
  const { prefix, type, options } = request;
  const range = KeyRange.of(calls, request);
  if (range.isAtEnd) return;
  const refused = (error: unknown): undefined => {
    if (!(error instanceof TorcError) || error.code === 'closed' || error.code === 'aborted') throw error;
  };
  // Without a prefix, an index would save nothing.
  const first = prefix.length === 0 ? undefined : await range.nextPage(PAGE_KEYS, false).catch(refused);
  if (first === undefined) {
    for await (const keys of calls.pages(prefix, options, type)) yield keys.filter((key) => range.includes(key));
  } else {
    yield first;
    while (!range.isAtEnd) yield await range.nextPage();
  }
}

/** A bound of whole keys that lacks the prefix was probably meant to follow it, and would exclude all keys or none. */
export function requirePrefix(bound: Uint8Array, prefix: Uint8Array): Uint8Array {
  if (compare(bound.subarray(0, prefix.length), prefix) === 0) return bound;
  throw new TorcError('invalid', 'a bound does not begin with the prefix: a bound is a whole key of the same listing');
}

function boundWords(name: string, bound: KeyBound): (string | Uint8Array)[] {
  return bound === undefined ? [] : [name, concatBytes([Buffer.from(bound.isExclusive ? '(' : '['), bound.value])];
}

/** `sign` is 1 for lower bounds, and -1 for upper ones. */
function tighter(old: KeyBound, added: KeyBound, sign: number): KeyBound {
  if (old === undefined || added === undefined) return old ?? added;
  const order = sign * compare(added.value, old.value);
  return order > 0 || (order === 0 && added.isExclusive) ? added : old;
}

function compare(a: Uint8Array, b: Uint8Array): number {
  return compareBytes(a, 0, a.length, b, 0, b.length);
}
