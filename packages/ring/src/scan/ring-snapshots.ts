/**
 * Lists the keys of one partition from one snapshot, in pages (`docs/internals/scan.md`).
 *
 * 1. A page names the next one with a token, which is valid once, at the source that has the snapshot.
 * 2. A source that does not know a token begins a new snapshot, and says so. The reader then discards the keys that it
 *    has. So a request can be repeated at any source, and a failover only restarts the listing.
 * 3. A leader confirms each page in the term in which it has taken the snapshot.
 */
import { sleep } from '@torc/node/time/sleep';
import type { ListSnapshotReply } from '@torc/wire/peer/listing-messages';
import type { RejectedOutcome } from '../outcome.ts';
import { refusalReply, type ReplyBody } from '../peers/peer-request.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { PageDeps, PageSources, PositionsToRead } from './page-sources.ts';
import { SnapshotListing, type SnapshotRequest } from './snapshot-listing.ts';
import { NOT_HERE, SOURCE_WAIT_MS, SourceCheck } from './source-check.ts';

/** The first protocol that has `list-snapshot`. */
const MIN_PROTOCOL = 7;

/** Limits of the listings that wait for their readers. Published in `docs/reference/limits.md`. */
const MAX_LISTINGS = 256;
const IDLE_MS = 5000;

/** The time for which a reader waits while the source has `MAX_LISTINGS`. */
const MAX_WAIT_MS = 60_000;

const SEVERAL_PARTITIONS = refusalReply('no-index', 'the keys are in several partitions');
const TOO_MANY = refusalReply('rebuilding', 'too many commands are listing keys: try again');
const HAS_INTENT = refusalReply('too-busy', 'a key is locked by a command across slots whose outcome is in doubt');

export type SnapshotPageRequest = PositionsToRead &
  Pick<SnapshotRequest, 'closes' | 'inNameOrder' | 'pattern' | 'token'>;
export type SnapshotPage = Pick<ListSnapshotReply, 'isFirst' | 'keys' | 'next'>;

const NO_KEYS: SnapshotPage = { isFirst: true, keys: [], next: 0 };

type RingSnapshotsDeps = PageDeps & PickNodeDependencies<'random'>;

export class RingSnapshots {
  readonly #deps: RingSnapshotsDeps;
  readonly #sources: PageSources;
  /** The listings that wait for their readers, by the token of their next page. */
  readonly #waiting = new Map<number, { readonly listing: SnapshotListing; readonly sinceMs: number }>();

  constructor(deps: RingSnapshotsDeps, sources: PageSources) {
    this.#deps = deps;
    this.#sources = sources;
    sources.serve('list-snapshot', (ask, deadlineMs) => this.#serve(ask, deadlineMs));
    deps.peers.handlers.onRound(() => this.#closeIdle());
  }

  /**
   * The page is rejected as `unsupported` if the positions are in several partitions, if their source runs an older
   * release, or if it lacks the key index for name order.
   */
  async page(request: SnapshotPageRequest): Promise<SnapshotPage | RejectedOutcome> {
    const { closes, inNameOrder, pattern, token } = request;
    const awaitsIntents = request.level !== 'sloppy';
    const read = { ...request, minProtocol: MIN_PROTOCOL, maxWaitMs: MAX_WAIT_MS };
    const replies = await this.#sources.askAll(read, (share) => {
      return { kind: 'list-snapshot', ...share, inNameOrder, pattern, token, awaitsIntents, closes };
    });
    if ('outcome' in replies) return replies;
    if (replies.length > 1) return { outcome: 'rejected', code: 'unsupported', text: SEVERAL_PARTITIONS.text };
    return (replies[0] as ListSnapshotReply | undefined) ?? NO_KEYS;
  }

  async #serve(ask: SnapshotRequest, deadlineMs: number): Promise<ReplyBody> {
    const earlier = this.#waiting.get(ask.token)?.listing;
    this.#waiting.delete(ask.token);
    if (ask.closes) {
      earlier?.close();
      return { kind: 'listed-snapshot', ...NO_KEYS };
    }
    const listing = earlier ?? (await this.#open(ask));
    if (!(listing instanceof SnapshotListing)) return listing;
    const page = await listing.takePage(deadlineMs);
    if ('kind' in page) {
      listing.close();
      return page;
    }
    const next = page.isLast ? 0 : this.#newToken();
    if (!page.isLast) this.#waiting.set(next, { listing, sinceMs: this.#deps.clock.monotonicMs() });
    return { kind: 'listed-snapshot', isFirst: earlier === undefined, keys: page.keys, next };
  }

  async #open(ask: SnapshotRequest): Promise<SnapshotListing | ReplyBody> {
    const { node } = this.#deps;
    const check = new SourceCheck(this.#deps, ask);
    if (!check.isHere) return NOT_HERE;
    if (this.#waiting.size >= MAX_LISTINGS) return TOO_MANY;
    if (ask.awaitsIntents && !ask.fromAnyReplica && !(await this.#drainIntents(ask))) return HAS_INTENT;
    for (let flush; (flush = node.keyLocks.barrierOf(ask.bucket)) !== undefined;) await flush.waited;
    if (!check.begin()) return NOT_HERE;
    return check.partitions.length === 1 ? new SnapshotListing(this.#deps, ask, check) : SEVERAL_PARTITIONS;
  }

  /** A client may already have read a write that an intent's transaction has made in another partition. */
  async #drainIntents({ bucket, ranges }: SnapshotRequest): Promise<boolean> {
    const { clock, node } = this.#deps;
    const place = { bucket, position: ranges[0]?.from ?? 0 };
    if (!node.slotLocks.isSlotLocked(place)) return true;
    return (await Promise.race([node.slotLocks.drain(place), sleep(clock, SOURCE_WAIT_MS)])) === 'changed';
  }

  /** It is random, because a reader may present it to another source, or after a restart. */
  #newToken(): number {
    const { random } = this.#deps;
    return 1 + random.below(2 ** 20) * 2 ** 32 + random.uint32();
  }

  #closeIdle(): void {
    for (const [token, { listing, sinceMs }] of this.#waiting) {
      if (this.#deps.clock.monotonicMs() < sinceMs + IDLE_MS) return;
      this.#waiting.delete(token);
      listing.close();
    }
  }
}
