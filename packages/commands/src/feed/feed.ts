/** TORC.FEED: starts, stops and reads the change feed of the selected database (`docs/using/change-feed.md`). */
import { decodeBase64Url } from '@torc/base/base64url';
import { decodeFeedCursor, pageOf } from '@torc/node/feed/feed-page';
import { hasPrefix } from '@torc/node/feed/feed-records';
import { rejectedOutcome } from '@torc/ring/outcome';
import type { FeedEdit, FeedQuery } from '@torc/wire/peer/feed-messages';
import type { ReplyValue } from '@torc/wire/resp/reply-buffer';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { defineAsyncCommandHandlers } from '../keys/walk.ts';
import { aclReadableKeyFilter } from '../keys/whole-database.ts';
import { renderError, renderRejectedRequest, type ReplyRenderer } from '../render.ts';
import type { ContainerCommandRow } from '../table/row.ts';
import { cursorText, type FeedSelection, scopeMismatchOf, scopeOf } from './cursor-scope.ts';
import { PRESENT, readFeedStatus, readShares } from './feed-shares.ts';

const DEFAULT_KEEP_SECONDS = 86_400;
const MAX_KEEP_SECONDS: number = 366 * 86_400;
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

const OUTSIDE_TRANSACTIONS = ['noscript', 'no_multi'] as const;

export const torcFeed: ContainerCommandRow = {
  name: 'torc.feed',
  since: '0.6.0',
  helpSince: '0.6.0',
  summary: 'Starts, stops and reads the change feed of the selected database.',
  shared: { flags: ['readonly', ...OUTSIDE_TRANSACTIONS], tips: ['nondeterministic_output'] },
  subcommands: {
    start: {
      summary:
        'Starts logging the names of changed keys, or changes how long they are kept. Without KEEP, that time stays, or is one day for a new feed.',
      syntax: '[KEEP seconds:integer]',
      flags: ['admin', ...OUTSIDE_TRANSACTIONS],
      ...defineAsyncCommandHandlers(start),
    },
    stop: {
      summary: 'Stops the feed, and frees its space.',
      flags: ['admin', ...OUTSIDE_TRANSACTIONS],
      ...defineAsyncCommandHandlers((call) => edit(call, { action: 'stop', keepSeconds: 0 })),
    },
    info: {
      summary: "Returns the feed's state, retention and size, and the age of its oldest entry.",
      ...defineAsyncCommandHandlers(info),
    },
    cursor: {
      summary: 'Returns a cursor for the present. READ must use the same PREFIX and LABEL, if either is given.',
      syntax: '[PREFIX prefix] [LABEL label]',
      ...defineAsyncCommandHandlers(takeCursor),
    },
    read: {
      summary:
        'Returns the next cursor, 1 if that is current and otherwise 0, and pairs of an event and a key. It never blocks.',
      complexity: 'O(P + N) with P partitions and N changes in the page, including those without the prefix',
      syntax: 'cursor [PREFIX prefix] [LABEL label] [COUNT count:integer]',
      ...defineAsyncCommandHandlers(read),
    },
  },
};

async function start(call: Call): Promise<ReplyRenderer> {
  const { args, node } = call;
  if (args.count !== 2 && (args.count !== 4 || !call.isWord(2, 'keep'))) return renderError(SYNTAX_ERROR);
  const keepSeconds = args.count === 2 ? undefined : (call.integer(3) ?? 0);
  if (keepSeconds !== undefined && (keepSeconds < 1 || keepSeconds > MAX_KEEP_SECONDS))
    return renderError(`ERR KEEP must be from 1 to ${MAX_KEEP_SECONDS} seconds`);
  if (node.pendingFormats.feeds !== undefined) await node.pendingFormats.feeds.attempt();
  const pending = node.pendingFormats.feeds;
  if (pending !== undefined)
    return renderError(`UNAVAILABLE this ring cannot have a feed yet, because ${pending.obstacle}`);
  if (keepSeconds !== undefined) return edit(call, { action: 'start', keepSeconds });
  const status = await readFeedStatus(call, call.db);
  if ('outcome' in status) return renderRejectedRequest(status);
  return edit(call, { action: 'start', keepSeconds: status.keepSeconds || DEFAULT_KEEP_SECONDS });
}

async function edit({ db, node, ringHost }: Call, wanted: FeedEdit): Promise<ReplyRenderer> {
  const failed = await (ringHost === undefined ? node.feeds.editAll(db, wanted) : ringHost.ring.editFeed(db, wanted));
  if (failed === undefined) return (reply) => reply.ok();
  return renderRejectedRequest(
    rejectedOutcome(failed.code, `${failed.text}; some partitions may have changed: repeat it`),
  );
}

async function info(call: Call): Promise<ReplyRenderer> {
  const status = await readFeedStatus(call, call.db);
  if ('outcome' in status) return renderRejectedRequest(status);
  const { state, keepSeconds, sizeBytes, ageSeconds } = status;
  return (reply) => reply.value({ state, 'keep-seconds': keepSeconds, bytes: sizeBytes, 'age-seconds': ageSeconds });
}

async function takeCursor(call: Call): Promise<ReplyRenderer> {
  const options = parseOptions(call, 2, ['prefix', 'label']);
  if (typeof options === 'string') return renderError(options);
  const scope = scopeOf(call, call.args.count > 2 ? options : undefined);
  const shares = await readShares(call, call.db, PRESENT);
  if ('outcome' in shares) return renderRejectedRequest(shares);
  const page = pageOf(call.db, undefined, shares);
  if (typeof page === 'string') return renderError(ERRORS[page]);
  return (reply) => reply.value(cursorText(call, page.cursor, scope));
}

async function read(call: Call): Promise<ReplyRenderer> {
  const { db, node } = call;
  const bytes = decodeBase64Url(call.text(2, MAX_CURSOR_CHARS));
  const cursor = bytes && decodeFeedCursor(bytes);
  if (cursor === undefined) return renderError('ERR invalid cursor: pass one from TORC.FEED CURSOR or READ unchanged');
  const options = parseOptions(call, 3, ['prefix', 'label', 'count']);
  if (typeof options === 'string') return renderError(options);
  const scope = scopeOf(call, options);
  const mismatch = scopeMismatchOf(cursor, db, scope);
  if (mismatch !== undefined) return renderError(`RESYNC ${mismatch}: ${AGAIN}`);
  const isVisible = aclReadableKeyFilter(call);
  // Where a page ends must not reveal whether a hidden key has the prefix.
  const prefix = isVisible === undefined ? options.prefix : PRESENT.prefix;
  const query = { after: cursor.places, prefix, maxKeys: options.maxKeys, maxBytes: PAGE_BYTES };
  const shares = await readShares(call, db, query);
  if ('outcome' in shares) return renderRejectedRequest(shares);
  const page = pageOf(db, cursor, shares, node.probe.planted('feed-ignores-head-ids'));
  if (typeof page === 'string') return renderError(ERRORS[page]);
  const changes = page.changes.flatMap(({ event, key }): ReplyValue[] => {
    if (event === 'all') return [[event, null]];
    return hasPrefix(key, options.prefix) && isVisible?.(key, 0, key.length) !== false ? [[event, key]] : [];
  });
  return (reply) => reply.value([cursorText(call, page.cursor, scope), Number(page.isCurrent), changes]);
}

/** Each of `names` may appear once, from argument `first` on. A string result is an error reply. */
function parseOptions(
  call: Call,
  first: number,
  names: string[],
): (FeedSelection & Pick<FeedQuery, 'maxKeys'>) | string {
  const { args, node } = call;
  const options = { prefix: PRESENT.prefix, label: PRESENT.prefix, maxKeys: DEFAULT_PAGE_KEYS };
  const unused = new Set(names);
  for (let at = first; at < args.count; at += 2) {
    const name = names.find((one) => call.isWord(at, one)) ?? '';
    if (at + 1 === args.count || !unused.delete(name)) return SYNTAX_ERROR;
    const value = args.bytes.subarray(args.starts[at + 1], args.ends[at + 1]);
    if (name === 'count') options.maxKeys = call.integer(at + 1) ?? 0;
    else if (value.length > node.limits.keyBytes) return `ERR the ${name} is longer than a key may be`;
    else options[name as keyof FeedSelection] = Uint8Array.from(value);
  }
  const { maxKeys } = options;
  return maxKeys < 1 || maxKeys > MAX_PAGE_KEYS ? `ERR COUNT must be from 1 to ${MAX_PAGE_KEYS}` : options;
}
