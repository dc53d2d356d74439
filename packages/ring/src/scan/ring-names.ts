/**
 * Lists keys across the ring in name order, one page at a time (`docs/internals/key-index.md`).
 *
 * Every source lists the range for its positions, and reports the last name that it examined. A page keeps only the
 * keys up to the first of those names, because a source that stopped there may have more. The next page starts after a
 * name, so any node can serve it, in any layout.
 */
import type { ValueType } from '@torc/base/record/value-type';
import {
  NAME_PAGE_BYTES,
  NAME_PAGE_ENTRIES,
  type NamePage,
  namePageCollector,
  type NameWalkFailure,
} from '@torc/node/store/name-walk';
import { compareKeys } from '@torc/storage/key';
import type { NameRange } from '@torc/storage/key-index/name-range';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import type { ListNamesReply } from '@torc/wire/peer/listing-messages';
import type { PeerRefusalCode } from '@torc/wire/peer/messages';
import type { RejectedOutcome } from '../outcome.ts';
import { refusalReply, type ReplyBody, type RequestBody } from '../peers/peer-request.ts';
import type { PageDeps, PageSources, PositionsToRead } from './page-sources.ts';
import { loadAndDeleteExpiredKey, NOT_HERE, SOURCE_WAIT_MS, SourceCheck } from './source-check.ts';

/** Each source is asked for twice its share of a page, and for at least this many keys. */
const MIN_KEYS = 32;

/** Minimum interval at which a node tells the others that it uses a database's index. */
const ANNOUNCE_MS = 60_000;

const REFUSAL_CODES: Readonly<Record<NameWalkFailure['failure'], PeerRefusalCode>> = {
  'no-index': 'no-index',
  building: 'rebuilding',
  refused: 'not-replica',
};

export interface NamePageRequest extends PositionsToRead {
  readonly range: NameRange;
  /** The maximum number of keys. */
  readonly count: number;
  readonly type?: ValueType | undefined;
  /**
   * If set, the sources start an index that they need, and with any value but 0 the page waits for it until its
   * deadline. Otherwise the page is rejected as `unsupported`.
   */
  readonly indexWaitMs?: number | undefined;
}

export class RingNames {
  readonly #deps: PageDeps;
  readonly #sources: PageSources;
  readonly #announcedMs = new Map<number, number>();
  readonly #bugs: Readonly<Record<'passesSlowest' | 'listsForeign' | 'checksEarly', boolean>>;

  constructor(deps: PageDeps, sources: PageSources) {
    const { node, peers } = deps;
    this.#deps = deps;
    this.#sources = sources;
    this.#bugs = {
      passesSlowest: node.probe.planted('range-passes-slowest-source'),
      listsForeign: node.probe.planted('range-lists-foreign-keys'),
      checksEarly: node.probe.planted('range-checks-before-waiting'),
    };
    sources.serve('list-names', (ask, deadlineMs) => this.#serve(ask, deadlineMs));
    peers.handlers.onMessage('index-keys', (_from, { bucket }) => {
      if (node.buckets.some(({ db }) => db === bucket)) node.engine.parts.keyIndex.start(bucket);
    });
  }

  async page(request: NamePageRequest): Promise<NamePage | RejectedOutcome> {
    const { count, range, type } = request;
    const indexWaitMs = request.indexWaitMs && SOURCE_WAIT_MS;
    const isOnePosition = request.from !== undefined && request.from === request.to;
    if (indexWaitMs !== undefined && !isOnePosition) this.#announce(request.bucket);
    const maxWaitMs = indexWaitMs === 0 ? 0 : undefined;
    const replies = await this.#sources.askAll({ ...request, maxWaitMs }, (share, sources) => {
      const limit = Math.min(Math.max(MIN_KEYS, Math.ceil((2 * count) / sources)), count, PEER_LIMITS.pageEntries);
      return { kind: 'list-names', ...share, ...range, indexWaitMs, limit, type };
    });
    if ('outcome' in replies) return replies;
    const pages = (replies as readonly ListNamesReply[]).map(({ keys, last }) => ({ keys, last }));
    return mergeNamePages(pages, range.isReverse, count, this.#bugs.passesSlowest);
  }

  #announce(bucket: number): void {
    const { clock, node, peers, ring, stamps } = this.#deps;
    if (clock.monotonicMs() < (this.#announcedMs.get(bucket) ?? -Infinity) + ANNOUNCE_MS) return;
    this.#announcedMs.set(bucket, clock.monotonicMs());
    node.engine.parts.keyIndex.start(bucket);
    const message = { kind: 'index-keys', stamp: stamps.last, bucket } as const;
    for (const actor of ring.others) peers.send(actor, message);
  }

  async #serve(ask: Extract<RequestBody, { kind: 'list-names' }>, deadlineMs: number): Promise<ReplyBody> {
    const { bucket: db, from, to, isReverse } = ask;
    const check = new SourceCheck(this.#deps, ask);
    if (!check.isHere) return NOT_HERE;
    const keys: Uint8Array[] = [];
    const end = await this.#deps.node.names(
      {
        db,
        positions: this.#bugs.listsForeign ? [{ from: 0, to: 0xffffffff }] : ask.ranges,
        range: { from, to, isReverse },
        type: ask.type as ValueType | undefined,
        indexWaitMs: ask.indexWaitMs,
        maxEntries: NAME_PAGE_ENTRIES,
        mayRead: () => check.begin() || this.#bugs.checksEarly,
        onExpired: ask.fromAnyReplica ? undefined : (key) => loadAndDeleteExpiredKey(this.#deps, key),
      },
      namePageCollector(keys, ask.limit),
    );
    if ('failure' in end) return refusalReply(REFUSAL_CODES[end.failure], end.text);
    const isConfirmed = (this.#bugs.checksEarly && check.terms === undefined) || (await check.confirm(deadlineMs));
    return isConfirmed ? { kind: 'listed-names', keys, last: end.last } : NOT_HERE;
  }
}

/** `ignoresStops` enables a planted bug. */
function mergeNamePages(
  pages: readonly NamePage[],
  isReverse: boolean,
  count: number,
  ignoresStops: boolean,
): NamePage {
  const compare = (a: Uint8Array, b: Uint8Array): number => (isReverse ? compareKeys(b, a) : compareKeys(a, b));
  const stops = pages.flatMap(({ keys, last }) => (ignoresStops ? keys.at(-1) : last) ?? []).sort(compare);
  const stop = ignoresStops ? stops.at(-1) : stops[0];
  // The sort finds the sorted runs, and only merges them.
  const all = pages
    .flatMap((page) => page.keys.filter((key) => stop === undefined || compare(key, stop) <= 0))
    .sort(compare);
  let bytes = 0;
  const size = all.findIndex((key, at) => at >= count || (bytes += key.length) - key.length >= NAME_PAGE_BYTES);
  return size < 0 ? { keys: all, last: stop } : { keys: all.slice(0, size), last: all[size - 1] };
}
