/** TORC.FEED: starts, stops and reads the change feed of the selected database (`docs/using/change-feed.md`). */
import { STREAM } from '@torc/base/record/value-type';
import type { FeedEdit } from '@torc/wire/peer/feed-messages';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { CommandAborted } from '../errors.ts';
import { defineAsyncCommandHandlers } from '../keys/walk.ts';
import { renderError, renderRejectedRequest, type ReplyRenderer } from '../render.ts';
import type { ContainerCommandRow } from '../table/row.ts';
import { blockMsOf, readOnce, takeCursor } from './feed-read.ts';
import { readFeedStatus } from './feed-shares.ts';
import { WaitingReader } from './waiting-reader.ts';

const DEFAULT_KEEP_SECONDS = 86_400;
const MAX_KEEP_SECONDS: number = 366 * 86_400;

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
      summary:
        "Returns the feed's state, retention and size, the age of its oldest entry, and how far its slowest reader was behind in the last minute.",
      ...defineAsyncCommandHandlers(info),
    },
    cursor: {
      summary: 'Returns a cursor for the present. READ must use the same PREFIX and LABEL, if either is given.',
      syntax: '[PREFIX prefix] [LABEL label]',
      ...defineAsyncCommandHandlers((call) => takeCursor(call).catch(renderAbort)),
    },
    read: {
      summary:
        'Returns the next cursor, 1 if that is current and otherwise 0, and pairs of an event and a key. BLOCK waits this many ms for a change, or with 0 for ever.',
      complexity: 'O(P + N) with P partitions and N changes in the page, including those without the prefix',
      syntax: 'cursor [PREFIX prefix] [LABEL label] [COUNT count:integer] [BLOCK milliseconds:integer]',
      blocking: { type: STREAM, timeoutMs: blockMsOf, watch: (...args) => new WaitingReader(...args) },
      ...defineAsyncCommandHandlers((call) => readOnce(call).catch(renderAbort)),
    },
  },
};

async function start(call: Call): Promise<ReplyRenderer> {
  const { args } = call;
  if (args.count !== 2 && (args.count !== 4 || !call.isWord(2, 'keep'))) return renderError(SYNTAX_ERROR);
  const keepSeconds = args.count === 2 ? undefined : (call.integer(3) ?? 0);
  if (keepSeconds !== undefined && (keepSeconds < 1 || keepSeconds > MAX_KEEP_SECONDS))
    return renderError(`ERR KEEP must be from 1 to ${MAX_KEEP_SECONDS} seconds`);
  if (keepSeconds !== undefined) return edit(call, { action: 'start', keepSeconds });
  const status = await readFeedStatus(call, call.db);
  if ('outcome' in status) return renderRejectedRequest(status);
  return edit(call, { action: 'start', keepSeconds: status.keepSeconds || DEFAULT_KEEP_SECONDS });
}

async function edit({ db, node, ringHost }: Call, wanted: FeedEdit): Promise<ReplyRenderer> {
  const failed = await (ringHost === undefined ? node.feeds.editAll(db, wanted) : ringHost.ring.editFeed(db, wanted));
  if (failed === undefined) return (reply) => reply.ok();
  return renderRejectedRequest({
    code: failed.code,
    text: `${failed.text}; some partitions may have changed: repeat it`,
  });
}

async function info(call: Call): Promise<ReplyRenderer> {
  const status = await readFeedStatus(call, call.db);
  if ('outcome' in status) return renderRejectedRequest(status);
  const { state, keepSeconds, sizeBytes, ageSeconds, lagSeconds } = status;
  return (reply) =>
    reply.value({
      state,
      'keep-seconds': keepSeconds,
      bytes: sizeBytes,
      'age-seconds': ageSeconds,
      'lag-seconds': lagSeconds,
    });
}

function renderAbort(error: unknown): ReplyRenderer {
  if (!(error instanceof CommandAborted)) throw error;
  return renderError(error.message);
}
