/**
 * Decides which tombstones a member may purge (`docs/internals/deletes.md`). Each member gossips two timestamps for
 * this purpose, `oldestStamp` and `horizon`. Both count as 0 for a member from which no gossip has arrived.
 *
 * 1. `oldestStamp` is a promise: the member will never send a leader a write with an older timestamp. The minimum of
 *    `oldestStamp` over all members is called the *horizon*. Leaders pass the horizon to their followers in appends, so
 *    each replica has its own value. A leader rejects a hinted write that is older than its replica's horizon.
 * 2. The promise holds across restarts. A node saves an upper bound on its timestamps to disk, and keeps `oldestStamp`
 *    below that bound. After a restart, it issues only timestamps above the bound.
 * 3. If the disk is restored from an older copy, the saved bound is lost. New timestamps are then only known to be as
 *    high as the wall clock. To allow for this, `oldestStamp` stays one tombstone grace period behind the wall clock.
 * 4. The `horizon` that a member gossips is the lowest horizon among its replicas. A tombstone is purged once it is
 *    older than every member's `horizon`. All replicas have received the tombstone by then, so a read that merges
 *    replicas cannot resurrect the deleted value.
 */
import { assert } from '@torc/base/assert';
import { Refusal } from '@torc/base/errors';
import { HYBRID_CLOCK_STAMPS_PER_MS, stampFromWallMs, wallMsFromStamp } from '@torc/base/record/dot';
import type { GossipedMemberStatus } from '@torc/cluster/gossip/messages';
import type { Leadership } from '@torc/cluster/leadership';
import type { TombstonePurgeRule } from '@torc/storage/compaction/purge-rule';
import { runInBackground } from '@torc/storage/background-errors';
import type { EngineKey } from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import type { RingPurges } from '@torc/node/store/purged-tombstones';
import { persistExpiryClock } from '@torc/node/time/expiry-clock';

/**
 * Minimum and maximum interval between updates of the cutoff time for purging tombstones. Within these bounds, the
 * interval is a tenth of the tombstone grace period. Each update costs a few disk syncs.
 */
const STEP_MS = { min: 500, max: 60_000 };

export type TombstoneHorizonGossip = Pick<GossipedMemberStatus, 'oldestStamp' | 'horizon'>;

export interface TombstoneHorizonDeps {
  readonly node: Pick<
    NodeParts,
    'backgroundWriter' | 'clock' | 'engine' | 'evictor' | 'ports' | 'recordStore' | 'stamps'
  >;
  readonly graceMs: number;
  eraseForgottenHints(): void;
  /**
   * Returns the replication protocol instance, or `undefined` until this node has verified that its disk is current and
   * has loaded its partitions.
   */
  leadership(): Leadership | undefined;
  /**
   * Returns the timestamp of the oldest write that this node has forwarded to a leader and has not yet answered to its
   * client.
   */
  oldestUnanswered(): number;
  /**
   * Whether this node has dropped replicas that must still be compared with their leaders. After a purge, a lost write
   * would look like a deleted one.
   */
  hasUncheckedReplicas?(): boolean;
  /** The timestamps for tombstone purging that each other member last gossiped. */
  others(): readonly (TombstoneHorizonGossip | undefined)[];
}

export class TombstoneHorizon implements RingPurges {
  readonly #deps: TombstoneHorizonDeps;
  readonly #stepMs: number;
  readonly #purgesByAge: boolean;
  #steppedMs: number;
  #facts: TombstoneHorizonGossip = { oldestStamp: 0, horizon: 0 };
  /**
   * The cutoff timestamp for purging tombstones that all local replicas have stored durably. None of them accepts a
   * hinted write that is older.
   */
  #durable = 0;
  /** For each term that this node leads, the results of `inheritedStampOf` by database. */
  #inherited = new WeakMap<object, Map<number, number>>();
  #inheritedInLayout: object | undefined;

  constructor(deps: TombstoneHorizonDeps) {
    const { engine, ports } = deps.node;
    this.#deps = deps;
    this.#stepMs = Math.min(Math.max(deps.graceMs / 10, STEP_MS.min), STEP_MS.max);
    this.#purgesByAge = ports.probe.planted('tombstone-purged-by-age');
    this.#steppedMs = ports.clock.monotonicMs();
    engine.setPurgeRule(() => this.#forgetRule());
    deps.node.recordStore.purged.ring = this;
  }

  /** The horizon when the term first needed it. Later purges of the leader's records are its own, which it knows. */
  inheritedStampOf(key: EngineKey): number {
    const { scope } = this.#deps.node.backgroundWriter;
    const partition = scope.partitions.at(key.bucket, key.position);
    const term = partition === undefined ? undefined : scope.termOf(partition);
    if (term === undefined) return this.#horizonOf(key);
    // A change of the layout brings records from other leaders without a new term.
    if (this.#inheritedInLayout !== scope.partitions) this.#inherited = new WeakMap();
    this.#inheritedInLayout = scope.partitions;
    const stamps = this.#inherited.getOrInsertComputed(term, () => new Map());
    return stamps.getOrInsertComputed(key.bucket, () => this.#horizonOf(key));
  }

  /** Every member's clock was a grace period beyond its `oldestStamp` when it announced that. */
  floorOfLaterWrites(key: EngineKey): number {
    const { graceMs, node } = this.#deps;
    const oldestStamp = Math.min(this.#facts.oldestStamp, this.#lowest('oldestStamp'));
    const everywhere = Math.min(oldestStamp + graceMs * HYBRID_CLOCK_STAMPS_PER_MS, node.stamps.last);
    return Math.max(everywhere, this.#horizonOf(key));
  }

  /** No replica has purged a later tombstone of the key. */
  #horizonOf({ bucket, position }: EngineKey): number {
    const { backgroundWriter, evictor } = this.#deps.node;
    const partition = backgroundWriter.scope.partitions.at(bucket, position);
    const horizon = partition === undefined ? 0 : (this.#deps.leadership()?.horizonOf(partition) ?? 0);
    return Math.max(horizon, evictor.settings.horizonOf(bucket));
  }

  /** Compactions drop tombstones whose timestamps are below this value. */
  get purgesBelow(): number {
    if (this.#purgesByAge) return this.#stampBeforeGrace();
    return Math.min(this.#deps.leadership()?.lowestHorizon ?? 0, this.#lowest('horizon'));
  }

  /**
   * The cutoff for purging tombstones as a wall-clock time, in ms since 1970. Older tombstones may be purged. 0 means
   * that none may.
   */
  get purgesBeforeMs(): number {
    const stamp = Math.min(this.purgesBelow, this.#deps.node.stamps.last);
    return stamp === 0 ? 0 : wallMsFromStamp(stamp);
  }

  /**
   * Returns the timestamps that this node gossips to agree on purging tombstones. Call once in each round of gossip.
   */
  facts(): TombstoneHorizonGossip {
    const nowMs = this.#deps.node.ports.clock.monotonicMs();
    const leadership = this.#deps.leadership();
    if (leadership !== undefined && nowMs - this.#steppedMs >= this.#stepMs) {
      this.#steppedMs = nowMs;
      this.#step(leadership);
    }
    return this.#facts;
  }

  #step(leadership: Leadership): void {
    const { engine, ports, stamps } = this.#deps.node;
    stamps.advance();
    const max = Math.min(stamps.last, this.#stampBeforeGrace(), this.#deps.oldestUnanswered());
    const oldestStamp = this.#secureStamps() ? leadership.hints.smallestStamp(max) : this.#facts.oldestStamp;
    assert(oldestStamp <= stamps.last, 'a member promises no stamp that it has not reached');
    leadership.observeSmallest(this.#lowest('oldestStamp'));
    const limit = this.#deps.hasUncheckedReplicas?.() === true ? this.#facts.horizon : Number.MAX_SAFE_INTEGER;
    this.#facts = { oldestStamp, horizon: Math.min(leadership.lowestHorizon, limit) };
    if (this.purgesBelow > this.#durable) void runInBackground(ports.clock, engine.compact());
  }

  #secureStamps(): boolean {
    try {
      // A forgotten hint must not return after a crash once the tombstones that cover it may be purged.
      this.#deps.eraseForgottenHints();
      return this.#deps.node.stamps.secure();
    } catch (error) {
      // A `Refusal` means that the commit log no longer accepts writes, so the upper bound on this node's timestamps
      // cannot be saved. Return false. The node then keeps gossiping its previous cutoff for purging tombstones.
      if (!(error instanceof Refusal)) throw error;
      return false;
    }
  }

  #stampBeforeGrace(): number {
    const { graceMs, node } = this.#deps;
    return stampFromWallMs(Math.max(node.ports.clock.wallMs() - graceMs, 0));
  }

  #lowest(fact: keyof TombstoneHorizonGossip): number {
    return Math.min(...this.#deps.others().map((facts) => facts?.[fact] ?? 0));
  }

  /**
   * Returns the rule that tells a compaction which tombstones it may purge.
   *
   * The rule never lets a compaction drop expired values. Followers update their key counts only from the leader's log
   * entries, so a follower's count would be wrong if its own compaction dropped a value.
   *
   * Tombstones are purged only below a cutoff timestamp that is already durable. Hinted writes older than the cutoff
   * must be rejected even after a restart, because such a write could resurrect a key whose tombstone has been purged.
   */
  async #forgetRule(): Promise<TombstonePurgeRule> {
    const { clock, engine, evictor, ports, stamps } = this.#deps.node;
    const wanted = Math.min(this.purgesBelow, stamps.last);
    if (wanted > this.#durable) {
      if (await persistExpiryClock(engine, clock.wallMs())) this.#durable = Math.min(wanted, this.purgesBelow);
    }
    const below = Math.min(this.#durable, this.purgesBelow);
    if (below > 0) ports.probe.reached('horizon: tombstones may go');
    return { horizon: Math.max(below - 1, 0), wallMs: 0, databaseHorizons: evictor.horizons.forPurging() };
  }
}
