/** Edits and reads a database's change feed through the leaders of its partitions (`docs/internals/change-feed.md`). */
import { SLOT_GROUP_BITS, slotGroupOf } from '@torc/base/position';
import { MIN_PROTOCOL } from '@torc/base/protocol';
import { POSITIONS_PER_SLOT_GROUP, slotGroupsOfPart } from '@torc/storage/flush-marks/mark';
import { runInBackground } from '@torc/storage/background-errors';
import type { FeedEdit, FeedQuery, FeedShare, ReadFeedReply } from '@torc/wire/peer/feed-messages';
import { awaitFormats } from '../membership/agreed-formats.ts';
import { type RejectedOutcome, rejectedOutcome } from '../outcome.ts';
import { refusalReply, type ReplyBody, type RequestBody } from '../peers/peer-request.ts';
import type { PageDeps, PageSources } from '../scan/page-sources.ts';
import { type AskedPositions, NOT_HERE, SourceCheck } from '../scan/source-check.ts';
import { FeedRenewal } from './feed-renewal.ts';

const PROTOCOL_OF_LAGS = 7;

const RENEWING = 'the feed is being restarted after a loss of writes: try again';

/** The timeout of a request to shorten a feed. The guard repeats a request that has failed. */
const SHORTEN_WITHIN_MS = 2000;

export class RingFeeds {
  readonly #deps: PageDeps;
  readonly #sources: PageSources;
  readonly #renewal: FeedRenewal;

  constructor(deps: PageDeps, sources: PageSources) {
    this.#deps = deps;
    this.#sources = sources;
    this.#renewal = new FeedRenewal(deps, (db, deadlineMs) =>
      this.edit(db, { action: 'renew', keepSeconds: 0 }, deadlineMs),
    );
    deps.node.feeds.spaceGuard.cut = (db, beforeMs) => {
      const keepSeconds = Math.max(1, Math.ceil((deps.node.wallMs() - beforeMs) / 1000));
      const exact = deps.peers.protocols.anyKnownToLack(7) ? {} : { beforeMs };
      const deadlineMs = deps.clock.monotonicMs() + SHORTEN_WITHIN_MS;
      void runInBackground(deps.clock, this.edit(db, { action: 'shorten', keepSeconds, ...exact }, deadlineMs));
    };
    sources.serve('edit-feed', (ask, deadlineMs) => this.#serveEdit(ask, deadlineMs));
    sources.serve('read-feed', (ask, deadlineMs) => this.#serveRead(ask, deadlineMs));
  }

  /** After a rejection, some partitions may have the edit. It can be repeated. */
  async edit(bucket: number, edit: FeedEdit, deadlineMs: number): Promise<RejectedOutcome | undefined> {
    if (this.#deps.leaders.partitions.bits > SLOT_GROUP_BITS)
      return rejectedOutcome(
        'unsupported',
        `a ring with more than ${2 ** SLOT_GROUP_BITS} partitions cannot have a feed`,
      );
    // A member of release 0.5, which a member of 0.6 accepts as a peer, would not maintain the feed.
    const obstacle = edit.action === 'start' ? await awaitFormats(this.#deps, MIN_PROTOCOL) : undefined;
    if (obstacle !== undefined)
      return rejectedOutcome('unavailable', `this ring cannot have a feed yet, because ${obstacle}`);
    const positions = edit.action === 'renew' ? { to: POSITIONS_PER_SLOT_GROUP - 1 } : {};
    const read = { bucket, ...positions, level: 'strict', deadlineMs } as const;
    const replies = await this.#sources.askAll(read, (share) => ({ kind: 'edit-feed', ...share, ...edit }));
    return 'outcome' in replies ? replies : undefined;
  }

  /** Resolves to the shares of all leaders, or to those of some if they have something to tell a reader. */
  async read(bucket: number, query: FeedQuery, deadlineMs: number): Promise<readonly FeedShare[] | RejectedOutcome> {
    if (this.#renewal.isDue(bucket)) return rejectedOutcome('unavailable', RENEWING);
    const { after, prefix, maxKeys, maxBytes } = query;
    const suffices = (replies: readonly ReplyBody[]): boolean =>
      after !== undefined &&
      (replies as readonly ReadFeedReply[]).some(
        ({ changes, isCurrent, isOvertaken, logs, totals }) =>
          changes.length > 0 || !isCurrent || isOvertaken || totals.runningLogs < logs,
      );
    const replies = await this.#sources.askAll({ bucket, level: 'strict', deadlineMs, suffices }, (share, sources) => ({
      kind: 'read-feed',
      ...share,
      after: after?.filter(({ group }) => covers(share, group)),
      prefix,
      maxKeys: Math.ceil(maxKeys / sources),
      maxBytes: Math.ceil(maxBytes / sources),
    }));
    return replies as readonly ReadFeedReply[] | RejectedOutcome;
  }

  async #serveEdit(ask: Extract<RequestBody, { kind: 'edit-feed' }>, deadlineMs: number): Promise<ReplyBody> {
    const { leaders, node } = this.#deps;
    const check = new SourceCheck(this.#deps, ask);
    if (!check.begin()) return NOT_HERE;
    for (const partition of check.partitions) {
      const { bits, index } = leaders.partitions.shareOf(partition);
      const work = (): void => node.feeds.edit(slotGroupsOfPart(ask.bucket, bits, index), ask);
      if (!node.backgroundWriter.write(partition, work)) return NOT_HERE;
    }
    return (await check.confirm(deadlineMs)) ? { kind: 'feed-edited' } : NOT_HERE;
  }

  async #serveRead(ask: Extract<RequestBody, { kind: 'read-feed' }>, deadlineMs: number): Promise<ReplyBody> {
    const { node, peers } = this.#deps;
    const check = new SourceCheck(this.#deps, ask);
    if (!check.begin()) return NOT_HERE;
    if (this.#renewal.isDue(ask.bucket)) return refusalReply('rebuilding', RENEWING);
    const share = await node.whileOpen(node.feeds.read(ask.bucket, ask.ranges, ask));
    const isError = share.isOvertaken || share.totals.runningLogs < share.logs;
    const skipsCheck = node.probe.planted(isError ? 'feed-deposed-leader-resyncs' : 'feed-read-before-commit');
    const hasLag = ask.after === undefined && peers.protocols.allHave(PROTOCOL_OF_LAGS);
    const lag = hasLag && { foundChecks: 0, ...share, lagSeconds: node.feeds.lagSeconds(ask.bucket) };
    return skipsCheck || (await check.confirm(deadlineMs)) ? { kind: 'feed-share', ...(lag || share) } : NOT_HERE;
  }
}

function covers({ ranges }: AskedPositions, group: number): boolean {
  return ranges.some(({ from, to }) => group >= slotGroupOf(from) && group <= slotGroupOf(to));
}
