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
import { isQuorumMet } from '@torc/cluster/quorum/requirements';
import type { PlacedReplica } from '@torc/cluster/topology/topology';
import { EngineKey } from '@torc/storage/key';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import type { RingPositionRange } from '@torc/wire/peer/messages';
import { sleep } from '@torc/node/time/sleep';
import { sortedByDistance } from '../hints/replica-selector.ts';
import { unknownBucketRejection, rejectedOutcome, type RejectedOutcome } from '../outcome.ts';
import type { ReplyBody, NoReplyReason } from '../peers/peer-request.ts';
import type { Peers } from '../peers/peers.ts';
import { canElectLeader, reachableReplicas } from '../peers/reachable.ts';
import {
  END_CURSOR,
  firstCursorAtRingPosition,
  lastRingPositionInPartition,
  CURSORS_PER_RING_POSITION,
  isLocalCursor,
  LAST_POSITION,
} from './cursor.ts';
import {
  confirmPartitionsHaveLeaders,
  listKeys,
  KEY_SCAN_PAGE_BYTES,
  type ListKeysRequest,
  type KeyScanDeps,
} from './key-lister.ts';

/**
 * The number of partitions queried in each successive round of a scan call. The first round is small because one
 * partition usually fills the page. Later rounds grow quickly, so that a nearly empty database needs few of them. These
 * limits are published in `docs/reference/limits.md`.
 */
const ROUND_PARTITIONS = [1, 16, 256, 1024, 1024, 1024, 1024];
const MIN_KEYS = 32;

/** Interval at which a pending request checks that its node is still up. */
const WATCH_MS = 250;
const RETRY_MS = 10;

/** Placeholder node id for when no known node can serve the request. */
const NO_NODE = 0;

export interface ScanPageRequest {
  readonly bucket: number;
  /** The cursor returned with the previous page, or 0 to start a scan. */
  readonly cursor: number;
  /** The ring position with which the scan ends. Default: the last. */
  readonly to?: number | undefined;
  /** The approximate number of keys to return. */
  readonly count: number;
  readonly level: Level;
  /** The write level of a flush. The scan fails if it can never be met. */
  readonly writeLevel?: Level | undefined;
  /** Filters keys by ring position. It must return the same result for all positions of a partition. */
  readonly isWanted?: ((position: number) => boolean) | undefined;
  /** Filters keys by the type of their value. */
  readonly type?: ValueType | undefined;
  /** Whether the scan fails rather than repeat keys. */
  readonly isExact?: boolean | undefined;
  readonly deadlineMs: number;
}

export interface ScannedKeys {
  readonly outcome: 'scanned';
  /** The cursor of the next page, below 2^53, or 0 if the scan is complete. */
  readonly cursor: number;
  /** The page's keys, ordered by ring position. The list may be empty even if the scan is not complete. */
  readonly keys: readonly Uint8Array[];
}

interface Source {
  readonly actor: number;
  readonly fromAnyReplica: boolean;
}

interface Page {
  readonly keys: readonly Uint8Array[];
  /**
   * The cursor from which the scan continues. The page has no gaps: it lists every key from its start up to this
   * cursor.
   */
  readonly next: number;
  /** Whether some node's reply ended before the last of the partitions queried in this scan round. */
  readonly isCut?: boolean;
  /** A failure that a retry would not fix. */
  readonly failure?: RejectedOutcome | undefined;
}

export class RingScan {
  readonly #deps: KeyScanDeps & { readonly peers: Peers };

  constructor(deps: KeyScanDeps & { readonly peers: Peers }) {
    this.#deps = deps;
    deps.peers.handlers.onRequest('list-keys', (_from, request, deadlineMs) => listKeys(deps, request, deadlineMs));
    deps.peers.handlers.onRequest('list-typed-keys', (_from, request, deadlineMs) =>
      listKeys(deps, request, deadlineMs),
    );
  }

  async page(operation: ScanPageRequest): Promise<ScannedKeys | RejectedOutcome> {
    let { cursor } = operation;
    if (!Number.isSafeInteger(cursor) || cursor < 0) return rejectedOutcome('bad-cursor', 'invalid scan cursor');
    const { leaders, peers, router } = this.#deps;
    const position = Math.floor(cursor / CURSORS_PER_RING_POSITION);
    // Release 0.5 ends its pages anywhere.
    if (isLocalCursor(cursor) && peers.protocols.allHave(6)) {
      if (operation.isExact === true) return rejectedOutcome('bad-cursor', 'the scan cursor has expired: start again');
      return this.page({ ...operation, cursor: firstCursorAtRingPosition(position) });
    }
    const partition = leaders.partitions.at(operation.bucket, position);
    if (partition === undefined) return unknownBucketRejection(operation.bucket);
    const impossible = router.routes.impossible(partition, operation.writeLevel ?? operation.level);
    if (impossible !== undefined) return impossible;
    const count = Math.min(Math.max(Math.floor(operation.count), 1), PEER_LIMITS.pageEntries);
    const keys: Uint8Array[] = [];
    for (const partitions of ROUND_PARTITIONS) {
      const page = await this.#advance({ ...operation, cursor, count: count - keys.length }, partitions);
      if ('outcome' in page) {
        if (cursor === operation.cursor) return page;
        // Return the keys found so far. The caller will get the failure when it requests the next page.
        break;
      }
      keys.push(...page.keys);
      cursor = page.next;
      const bytes = keys.reduce((sum, key) => sum + key.length, 0);
      if (
        cursor === END_CURSOR ||
        (page.isCut === true && keys.length >= count / 2) ||
        keys.length >= count ||
        bytes >= KEY_SCAN_PAGE_BYTES / 2
      )
        break;
    }
    return { outcome: 'scanned', cursor: cursor % END_CURSOR, keys };
  }

  /** Queries the next partitions for keys, and retries until the scan has advanced past its cursor or has failed. */
  async #advance(operation: ScanPageRequest, partitions: number): Promise<Page | RejectedOutcome> {
    const { clock, peers } = this.#deps;
    if (clock.monotonicMs() >= operation.deadlineMs) return rejectedOutcome('timed-out', 'the deadline has passed');
    for (let attempt = 0; clock.monotonicMs() < operation.deadlineMs; attempt += 1) {
      if (peers.isClosed) return rejectedOutcome('stopped', 'the node is stopping');
      // After two failed attempts, query only the partition at the cursor, so that a later partition without a leader
      // cannot block the scan's progress.
      const page = await this.#round(operation, attempt < 2 ? partitions : 1, attempt);
      if (page.next > operation.cursor) return page;
      if (page.failure !== undefined) return page.failure;
      if (attempt > 0) await sleep(clock, RETRY_MS);
    }
    return rejectedOutcome('unavailable', 'a partition could not be scanned: no leader answered before the deadline');
  }

  async #round(operation: ScanPageRequest, partitions: number, attempt: number): Promise<Page> {
    const { bucket, count, cursor, isWanted, to: last = LAST_POSITION } = operation;
    const { cursors, leaders } = this.#deps;
    const shares = new Map<string, Source & { readonly ranges: RingPositionRange[] }>();
    let from = Math.floor(cursor / CURSORS_PER_RING_POSITION);
    for (let left = partitions; left > 0 && from <= last; left -= 1) {
      const to = Math.min(lastRingPositionInPartition(from, leaders.partitions.bitsOfDatabase(bucket)), last);
      if (isWanted?.(from) !== false) {
        const source = this.#sourceOf(operation, from, attempt);
        const name = `${source.actor} ${source.fromAnyReplica}`;
        const share = shares.get(name) ?? { ...source, ranges: [] };
        shares.set(name, share);
        const adjoining = share.ranges.at(-1)?.to === from - 1 ? share.ranges.pop() : undefined;
        share.ranges.push({ from: adjoining?.from ?? from, to });
      }
      from = to + 1;
    }
    const limit = Math.max(MIN_KEYS, Math.ceil(count / shares.size));
    const pages = await Promise.all(
      [...shares.values()].map(({ actor, fromAnyReplica, ranges }) => {
        const place = Math.max(0, cursor - firstCursorAtRingPosition(ranges[0]?.from ?? 0));
        return this.#listOfType(actor, { kind: 'list-keys', bucket, fromAnyReplica, place, limit, ranges }, operation);
      }),
    );
    const end = from > last ? END_CURSOR : firstCursorAtRingPosition(from);
    const next = Math.min(end, ...pages.map((page) => page.next));
    const keys = pages
      .flatMap((page) => page.keys.map((key) => new EngineKey().pointAt(bucket, key, 0, key.length)))
      .filter((key) => cursors.of(key) < next)
      .sort((a, b) => a.position - b.position);
    return {
      keys: keys.map(({ bytes }) => bytes),
      next,
      isCut: next < end,
      failure: pages[0]?.failure,
    };
  }

  /**
   * Chooses the node to query for a partition's keys. This is normally the leader. If the consistency level allows any
   * replica, it is the nearest one, which may be this node, and a different one on each retry.
   */
  #sourceOf({ bucket, level }: ScanPageRequest, position: number, attempt: number): Source {
    const { leaders, ring, router } = this.#deps;
    const partition = leaders.partitions.at(bucket, position) ?? 0;
    const replicas = ring.locateAt(bucket, position)?.placement.replicas ?? [];
    const fromAnyReplica = this.#allowsAnyReplica(level, partition, replicas);
    if (!fromAnyReplica) return { actor: router.routes.to(partition) ?? NO_NODE, fromAnyReplica };
    const others = sortedByDistance(ring, reachableReplicas(this.#deps, replicas)).filter((one) => one !== ring.actor);
    const candidates = leaders.hasCompleteReplica(partition) ? [ring.actor, ...others] : others;
    return { actor: candidates[attempt % candidates.length] ?? NO_NODE, fromAnyReplica };
  }

  #allowsAnyReplica(level: Level, partition: number, replicas: readonly PlacedReplica[]): boolean {
    const { leaders, router } = this.#deps;
    const demand = router.routes.demandOf(partition, level);
    const leaderless = 'impossible' in demand ? undefined : demand.leaderless;
    if (leaderless === undefined) return false;
    const isOne = leaderless.count === 1 && !leaderless.isFallback;
    // If this node holds undelivered writes (hints) for the partition, scan the leader instead of any replica. Hints
    // are delivered to the leader, so a scan of another replica could miss those writes.
    const isHinted = leaders.hints.has(partition) && router.routes.to(partition) !== undefined;
    if (canElectLeader(this.#deps, replicas)) return isOne && !isHinted;
    if (isOne) return true;
    if (router.withoutMajority === 'refuse') return false;
    return leaderless.isSloppy || isQuorumMet(leaderless, reachableReplicas(this.#deps, replicas));
  }

  #listOfType(actor: number, ask: ListKeysRequest, operation: ScanPageRequest): Promise<Page> {
    const { type, deadlineMs } = operation;
    return this.#list(actor, type === undefined ? ask : { ...ask, kind: 'list-typed-keys', type }, deadlineMs);
  }

  /** If the node does not reply, the result is an empty page that ends where it began. */
  async #list(actor: number, ask: ListKeysRequest, deadlineMs: number): Promise<Page> {
    const answer = await this.#ask(actor, ask, deadlineMs);
    const none = { keys: [], next: firstCursorAtRingPosition(ask.ranges[0]?.from ?? 0) + ask.place };
    if (typeof answer !== 'string') {
      if (answer.kind === 'listed-keys') return { keys: answer.keys, next: answer.next || END_CURSOR };
      const isDamaged = answer.kind === 'refused' && answer.code === 'damaged';
      if (isDamaged) return { ...none, failure: rejectedOutcome('damaged', answer.text) };
    }
    const soonMs = Math.min(deadlineMs, this.#deps.clock.monotonicMs() + WATCH_MS);
    if (!ask.fromAnyReplica) await confirmPartitionsHaveLeaders(this.#deps, ask, soonMs);
    return none;
  }

  /**
   * Requests a page of keys from a node. The reply can be slow if very many keys share one Redis hash tag. This
   * therefore waits until the scan's deadline, and gives up earlier only if a member goes down in the meantime.
   */
  async #ask(actor: number, ask: ListKeysRequest, deadlineMs: number): Promise<ReplyBody | NoReplyReason> {
    const { clock, peers, ring } = this.#deps;
    const downCount = (): number =>
      ring.topology.members.filter((member) => member.actor !== ring.actor && peers.isDown(member.actor)).length;
    if (actor === NO_NODE || (actor !== ring.actor && peers.isDown(actor))) return 'unreachable';
    const before = downCount();
    const asked = this.#send(actor, ask, deadlineMs);
    while (downCount() <= before) {
      const answer = await Promise.race([asked, sleep(clock, WATCH_MS)]);
      if (answer !== undefined) return answer;
    }
    return 'lost';
  }

  async #send(actor: number, ask: ListKeysRequest, deadlineMs: number): Promise<ReplyBody | NoReplyReason> {
    const { leaders, peers, ring } = this.#deps;
    // Deliver this node's hinted writes first, so that the scan sees them. `confirmPartitionsHaveLeaders` achieves that
    // by sending each leader an empty read, because a node always delivers its earlier hints before it sends a command.
    if (!ask.fromAnyReplica && leaders.hintCount > 0) await confirmPartitionsHaveLeaders(this.#deps, ask, deadlineMs);
    return actor === ring.actor ? listKeys(this.#deps, ask, deadlineMs) : peers.ask(actor, ask, deadlineMs);
  }
}
