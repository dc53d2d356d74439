/**
 * Scans keys across the ring, one page at a time (`docs/internals/scan.md`).
 *
 * A page is collected in rounds. Each round queries the leaders of the next few partitions in parallel, with one
 * request per leader. Each leader reports the cursor at which it stopped, and the round keeps only the keys below the
 * lowest of those cursors.
 *
 * The cursor is the entire state of a scan, so any node can serve any page.
 */
import type { Level } from '@torc/base/consistency-level';
import type { ValueType } from '@torc/base/record/value-type';
import { sleep } from '@torc/node/time/sleep';
import { EngineKey } from '@torc/storage/key';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import { rejectedOutcome, type RejectedOutcome } from '../outcome.ts';
import { withSloppyAdvice } from '../routing/request-failures.ts';
import {
  Cursors,
  CURSORS_PER_RING_POSITION,
  END_CURSOR,
  firstCursorAtRingPosition,
  isLocalCursor,
  LAST_POSITION,
} from '@torc/node/store/scan-cursor';
import { KEY_SCAN_PAGE_BYTES, type KeyScanDeps, listKeys } from './key-lister.ts';
import { type PageDeps, type PageSources, type PositionsToRead, RETRY_MS, type Share } from './page-sources.ts';
import { TagReadAhead } from './tag-read-ahead.ts';

/**
 * The number of partitions queried in each successive round of a scan call. The first round is small because one
 * partition usually fills the page. Later rounds grow quickly, so that a nearly empty database needs few of them. These
 * limits are published in `docs/reference/limits.md`.
 */
const ROUND_PARTITIONS = [1, 16, 256, 1024, 1024, 1024, 1024];
const MIN_KEYS = 32;
const TIMED_OUT = rejectedOutcome('timed-out', 'the deadline has passed');

export interface ScanPageRequest extends Omit<PositionsToRead, 'from'> {
  /** The cursor returned with the previous page, or 0 to start a scan. */
  readonly cursor: number;
  /** The approximate number of keys to return. */
  readonly count: number;
  /** The write level of a flush. The scan fails if it can never be met. */
  readonly writeLevel?: Level | undefined;
  /** Filters keys by the type of their value. */
  readonly type?: ValueType | undefined;
  /** Whether the scan fails rather than repeat keys. */
  readonly isExact?: boolean | undefined;
}

export interface ScannedKeys {
  readonly outcome: 'scanned';
  /** The cursor of the next page, below 2^53, or 0 if the scan is complete. */
  readonly cursor: number;
  /** The page's keys, ordered by ring position. The list may be empty even if the scan is not complete. */
  readonly keys: readonly Uint8Array[];
  /** The reason why the page ends early. It is `timed-out` if its last round had less than half of the time. */
  readonly failure?: RejectedOutcome;
}

interface Page {
  readonly keys: readonly Uint8Array[];
  /**
   * The cursor from which the scan continues. The page has no gaps: it lists every key from its start up to this
   * cursor.
   */
  readonly next: number;
  /** A failure that a retry would not fix. */
  readonly failure?: RejectedOutcome | undefined;
  /** Whether a source returned no page. */
  readonly lacksSource?: boolean;
}

export class RingScan {
  readonly #deps: KeyScanDeps & PageDeps;
  readonly #sources: PageSources;

  constructor(deps: PageDeps, sources: PageSources) {
    const tags = new TagReadAhead();
    this.#deps = { ...deps, tags, cursors: new Cursors(deps.ring.topology.clusterId) };
    this.#sources = sources;
    for (const kind of ['list-keys', 'list-typed-keys'] as const)
      sources.serve(kind, (ask, deadlineMs) => listKeys(this.#deps, ask, deadlineMs));
    deps.peers.handlers.onRound(() => tags.dropIdle(deps.clock.monotonicMs()));
  }

  async page(operation: ScanPageRequest): Promise<ScannedKeys | RejectedOutcome> {
    let { cursor } = operation;
    if (!Number.isSafeInteger(cursor) || cursor < 0) return rejectedOutcome('bad-cursor', 'invalid scan cursor');
    const position = Math.floor(cursor / CURSORS_PER_RING_POSITION);
    if (isLocalCursor(cursor)) {
      if (operation.isExact === true) return rejectedOutcome('bad-cursor', 'the scan cursor has expired: start again');
      return this.page({ ...operation, cursor: firstCursorAtRingPosition(position) });
    }
    const impossible = this.#sources.impossibility(operation.bucket, position, operation.writeLevel ?? operation.level);
    if (impossible !== undefined) return impossible;
    const count = Math.min(Math.max(Math.floor(operation.count), 1), PEER_LIMITS.pageEntries);
    const keys: Uint8Array[] = [];
    const { clock } = this.#deps;
    const halfwayMs = (clock.monotonicMs() + operation.deadlineMs) / 2;
    for (const partitions of ROUND_PARTITIONS) {
      const isLate = clock.monotonicMs() > halfwayMs;
      const page = await this.#advance({ ...operation, cursor, count: count - keys.length }, partitions);
      if ('outcome' in page) {
        if (cursor === operation.cursor) return page;
        // Return the keys found so far. The caller will get the failure when it requests the next page.
        return { outcome: 'scanned', cursor, keys, failure: isLate ? TIMED_OUT : page };
      }
      keys.push(...page.keys);
      cursor = page.next;
      const bytes = keys.reduce((sum, key) => sum + key.length, 0);
      if (cursor === END_CURSOR || keys.length >= count || bytes >= KEY_SCAN_PAGE_BYTES / 2) break;
      if (page.lacksSource === true && !isLate && clock.monotonicMs() >= operation.deadlineMs)
        return { outcome: 'scanned', cursor, keys, failure: noLeaderRejection(operation.level) };
    }
    return { outcome: 'scanned', cursor: cursor % END_CURSOR, keys };
  }

  /** Queries the next partitions for keys, and retries until the scan has advanced past its cursor or has failed. */
  async #advance(operation: ScanPageRequest, partitions: number): Promise<Page | RejectedOutcome> {
    const { clock, peers } = this.#deps;
    if (clock.monotonicMs() >= operation.deadlineMs) return TIMED_OUT;
    for (let attempt = 0; clock.monotonicMs() < operation.deadlineMs; attempt += 1) {
      if (peers.isClosed) return rejectedOutcome('stopped', 'the node is stopping');
      // After two failed attempts, query only the partition at the cursor, so that a later partition without a leader
      // cannot block the scan's progress.
      const page = await this.#round(operation, attempt < 2 ? partitions : 1, attempt);
      if (page.next > operation.cursor) return page;
      if (page.failure !== undefined) return page.failure;
      if (attempt > 0) await sleep(clock, RETRY_MS);
    }
    return noLeaderRejection(operation.level);
  }

  async #round(operation: ScanPageRequest, partitions: number, attempt: number): Promise<Page> {
    const { bucket, count, cursor, to: last = LAST_POSITION } = operation;
    const { cursors } = this.#deps;
    const from = Math.floor(cursor / CURSORS_PER_RING_POSITION);
    const { shares, next: after } = this.#sources.sharesOf({ ...operation, from }, attempt, partitions);
    const limit = Math.max(MIN_KEYS, Math.ceil(count / shares.length));
    const pages = await Promise.all(shares.map((share) => this.#list(share, limit, operation)));
    const end = after > last ? END_CURSOR : firstCursorAtRingPosition(after);
    const next = Math.min(end, ...pages.map((page) => page.next));
    if (pages.length === 1) return { ...(pages[0] as Page), next };
    const keys = pages
      .flatMap((page) => page.keys.map((key) => new EngineKey().pointAt(bucket, key, 0, key.length)))
      .filter((key) => cursors.of(key) < next)
      .sort((a, b) => a.position - b.position);
    return {
      keys: keys.map(({ bytes }) => bytes),
      next,
      failure: pages[0]?.failure,
      lacksSource: pages.some((page) => page.lacksSource),
    };
  }

  /** If the node does not reply, the result is an empty page that ends where it began. */
  async #list({ actor, ...share }: Share, limit: number, { cursor, type, deadlineMs }: ScanPageRequest): Promise<Page> {
    const first = firstCursorAtRingPosition(share.ranges[0]?.from ?? 0);
    const ask = { kind: 'list-keys', ...share, place: Math.max(0, cursor - first), limit } as const;
    const typed = type === undefined ? ask : ({ ...ask, kind: 'list-typed-keys', type } as const);
    const answer = await this.#sources.ask(actor, typed, deadlineMs);
    if (answer?.kind === 'listed-keys') return { keys: answer.keys, next: answer.next || END_CURSOR };
    const isDamaged = answer?.kind === 'refused' && answer.code === 'damaged';
    return {
      keys: [],
      next: first + ask.place,
      failure: isDamaged ? rejectedOutcome('damaged', answer.text) : undefined,
      lacksSource: true,
    };
  }
}

function noLeaderRejection(level: Level): RejectedOutcome {
  const why = 'a partition could not be scanned: no leader answered before the deadline';
  return rejectedOutcome('unavailable', withSloppyAdvice(why, level));
}
