/** The arguments, reads and replies of TORC.FEED CURSOR and READ. */
import {
  decodeFeedCursor,
  type FeedCursor,
  type FeedPage,
  type FeedScope,
  pageOf,
  totalsOf,
} from '@torc/node/feed/feed-page';
import type { FeedChange } from '@torc/node/feed/feed-records';
import { concerns, type FeedFailure, type FeedPosition, positionOf, type ReadTail } from '@torc/node/feed/feed-tail';
import type { FeedQuery } from '@torc/wire/peer/feed-messages';
import { type CommandArgs, optionValueIndex, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { errorReplyOfException, abortCommand } from '../errors.ts';
import { aclReadableKeyFilter } from '../keys/whole-database.ts';
import { renderError, type ReplyRenderer, errorReplyOfRejection } from '../render.ts';
import { parseSafeIntegerArg } from '../values/number-args.ts';
import { cursorText, type FeedSelection, scopeMismatchOf, scopeOf } from './cursor-scope.ts';
import { type FeedHost, PRESENT, readShares } from './feed-shares.ts';

const DEFAULT_PAGE_KEYS = 1000;
const MAX_PAGE_KEYS = 10_000;
const PAGE_BYTES = 1024 * 1024;
/** Twice the length of the cursor of 1,024 long logs. */
const MAX_CURSOR_CHARS = 32_768;

const AGAIN = 'take a new cursor, and list the keys again';
const ERRORS = {
  off: 'NOFEED this database has no change feed: start one with torc db feed, or TORC.FEED START',
  overtaken: `RESYNC the feed no longer has the changes after this cursor: ${AGAIN}`,
  restarted: `RESYNC the cursor is from another feed, or from before a restart of the feed or a loss of writes: ${AGAIN}`,
};

interface ReadOptions extends FeedSelection {
  readonly maxKeys: number;
}

export async function takeCursor(call: Call): Promise<ReplyRenderer> {
  const options = parseOptions(call, 2, ['prefix', 'label']);
  const scope = scopeOf(call, call.args.count > 2 ? options : undefined);
  const page = await readPage(call, call.db, undefined, PRESENT);
  return 'error' in page ? renderFailure(page) : (reply) => reply.value(cursorText(call, page.cursor, scope));
}

export async function readOnce(call: Call): Promise<ReplyRenderer> {
  const start = positionArgOf(call);
  const request = new FeedRead(call, start);
  return request.render(await request.readAfter(start.cursor));
}

export function positionArgOf(call: Call): FeedPosition {
  const text = call.text(2, MAX_CURSOR_CHARS);
  const isBase64Url = text.length % 4 !== 1 && !/[^\w-]/.test(text);
  const cursor = isBase64Url ? decodeFeedCursor(Uint8Array.fromBase64(text, { alphabet: 'base64url' })) : undefined;
  return positionOf(cursor ?? abortCommand('ERR invalid cursor: pass one from TORC.FEED CURSOR or READ unchanged'));
}

/** One call of READ. It does not keep the cursor's places, so that idle readers share those of the tail. */
export class FeedRead {
  readonly options: ReadOptions;
  readonly #call: Call;
  readonly #db: number;
  readonly #scope: FeedScope;
  readonly #start: { readonly text: Uint8Array; readonly name: string; readonly scope: FeedScope | undefined };

  /** Aborts the command if it is invalid. */
  constructor(call: Call, { cursor, name }: FeedPosition) {
    this.#start = { text: new Uint8Array(call.copy(2)), name, scope: cursor.scope };
    this.options = parseOptions(call, 3, ['prefix', 'label', 'count', 'block']);
    this.#call = call;
    this.#db = call.db;
    this.#scope = scopeOf(call, this.options);
    this.#requireScope(cursor);
  }

  /** Aborts the command unless the cursor suits its options, and the user's permissions as they are now. */
  #requireScope(cursor: FeedCursor): void {
    const mismatch = scopeMismatchOf(cursor, this.#db, scopeOf(this.#call, this.options));
    if (mismatch !== undefined) abortCommand(`RESYNC ${mismatch}: ${AGAIN}`);
  }

  async readAfter(cursor: FeedCursor): Promise<FeedPage | FeedFailure> {
    // Where a page ends must not reveal whether a hidden key has the prefix.
    const prefix = aclReadableKeyFilter(this.#call) === undefined ? this.options.prefix : PRESENT.prefix;
    const query = { prefix, maxKeys: this.options.maxKeys, maxBytes: PAGE_BYTES };
    const page = await readPage(this.#call, this.#db, cursor, query);
    if ('error' in page) return page;
    return { ...page, changes: this.visible(page.changes.filter((change) => concerns(change, this.options.prefix))) };
  }

  /** Aborts the command if the user's key patterns have changed since it began. */
  visible(changes: readonly FeedChange[]): readonly FeedChange[] {
    this.#requireScope({ db: this.#db, ids: 0, places: [], scope: this.#scope });
    const isVisible = aclReadableKeyFilter(this.#call);
    return isVisible ? changes.filter(({ event, key }) => event === 'all' || isVisible(key, 0, key.length)) : changes;
  }

  fitsPage(changes: readonly FeedChange[]): boolean {
    return (
      changes.length <= this.options.maxKeys && changes.reduce((sum, { key }) => sum + key.length, 0) <= PAGE_BYTES
    );
  }

  render(page: FeedPage | FeedFailure): ReplyRenderer {
    if ('error' in page) return renderFailure(page);
    const { text, name, scope } = this.#start;
    const isTied = scope?.selection === this.#scope.selection && scope.rights === this.#scope.rights;
    const cursor =
      isTied && positionOf(page.cursor).name === name
        ? text
        : cursorText(this.#call, { ...page.cursor, ...(scope && { scope }) }, this.#scope);
    const changes = page.changes.map(({ event, key }) => [event, event === 'all' ? null : key]);
    return (reply) => reply.value([cursor, Number(page.isCurrent), changes]);
  }
}

/** Returns `undefined` without BLOCK. Aborts the command if its value is invalid. */
export function blockMsOf(args: CommandArgs): number | undefined {
  const at = optionValueIndex(args, 3, 'block');
  if (at === undefined) return undefined;
  const timeoutMs = parseSafeIntegerArg(args, at, 'ERR timeout is not an integer or out of range');
  return timeoutMs < 0 ? abortCommand('ERR timeout is negative') : timeoutMs;
}

export function tailReaderOf(host: FeedHost, db: number): ReadTail {
  const query = { prefix: PRESENT.prefix, maxKeys: MAX_PAGE_KEYS, maxBytes: PAGE_BYTES };
  return async (cursor) => {
    try {
      return await readPage(host, db, cursor, query);
    } catch (error) {
      const text = errorReplyOfException(error);
      if (text === undefined) throw error;
      return { error: text, isTransient: true };
    }
  };
}

async function readPage(
  host: FeedHost,
  db: number,
  after: FeedCursor | undefined,
  query: FeedQuery,
): ReturnType<ReadTail> {
  const shares = await readShares(host, db, { ...query, after: after?.places });
  if ('outcome' in shares) return { error: errorReplyOfRejection(shares), isTransient: true };
  // A share's bytes may be a part of a larger buffer, which a kept page must not hold.
  const owned = shares.map((share) => ({ ...share, changes: new Uint8Array(share.changes) }));
  const page = pageOf(db, after, owned, host.node.probe.planted('feed-ignores-head-ids'));
  if (typeof page === 'string') return { error: ERRORS[page], isTransient: false };
  return { ...page, keepSeconds: totalsOf(shares).keepSeconds };
}

function renderFailure({ error, isTransient }: FeedFailure): ReplyRenderer {
  return Object.assign(renderError(error), { hasFailed: isTransient });
}

/** Each of `names` may appear once, from argument `first` on. */
function parseOptions(call: Call, first: number, names: string[]): ReadOptions {
  const { args, node } = call;
  const options = { prefix: PRESENT.prefix, label: PRESENT.prefix, maxKeys: DEFAULT_PAGE_KEYS };
  const unused = new Set(names);
  for (let at = first; at < args.count; at += 2) {
    const name = names.find((one) => call.isWord(at, one)) ?? '';
    if (at + 1 === args.count || !unused.delete(name)) abortCommand(SYNTAX_ERROR);
    const value = args.bytes.subarray(args.starts[at + 1], args.ends[at + 1]);
    if (name === 'count') options.maxKeys = call.integer(at + 1) ?? 0;
    else if (name === 'block') blockMsOf(args);
    else if (value.length > node.limits.keyBytes) abortCommand(`ERR the ${name} is longer than a key may be`);
    else options[name as keyof FeedSelection] = Uint8Array.from(value);
  }
  const { maxKeys } = options;
  return maxKeys < 1 || maxKeys > MAX_PAGE_KEYS
    ? abortCommand(`ERR COUNT must be from 1 to ${MAX_PAGE_KEYS}`)
    : options;
}
