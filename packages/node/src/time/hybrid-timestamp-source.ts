/**
 * A hybrid logical clock that issues the timestamps ("stamps") of new writes. Timestamps increase strictly, even across
 * restarts.
 *
 * The clock keeps an upper bound on its timestamps on disk, called the *ceiling*. It never issues a timestamp above the
 * durable ceiling, and after a restart it continues above that ceiling. A timestamp is therefore never issued twice,
 * even if a client saw the write that carried it and a crash then lost that write.
 *
 * The ceiling is normally ahead of the wall clock, so right after a restart the timestamps are ahead too. In a ring
 * they must stay close to real time, because they order writes made on different sides of a network partition. A ring
 * member therefore sets its ceiling only slightly ahead, and waits at startup for the wall clock to catch up.
 */
import { MAX_STAMP, HYBRID_CLOCK_STAMPS_PER_MS, stampFromWallMs, wallMsFromStamp } from '@torc/base/record/dot';
import { Refusal } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';

/**
 * Maximum clock skew. A peer's timestamp that is further ahead of the wall clock does not advance this node's hybrid
 * logical clock.
 */
export const MAX_CLOCK_SKEW_MS = 60_000;

/**
 * A node may issue timestamps only up to a bound that it has saved to disk. These two constants say how far ahead of
 * the clock that bound is set, on a standalone node and on a ring member. The bound is raised when the clock has
 * covered half of that distance, which costs one commit log entry. If the clock passes the bound while the node is
 * idle, the next write needs an extra sync.
 */
const STANDALONE_AHEAD_STAMPS: number = 10_000 * HYBRID_CLOCK_STAMPS_PER_MS;
const MEMBER_AHEAD_STAMPS: number = 1000 * HYBRID_CLOCK_STAMPS_PER_MS;

/**
 * A node reserves timestamps ahead of its clock by saving an upper bound to disk. At least this fraction of the normal
 * reserve must remain before a command starts, so that the command's writes do not exhaust it.
 */
const MIN_AHEAD_SHARE = 0.1;

/**
 * This node saves an upper bound on the timestamps that it has received from peers. The bound is set this far above the
 * highest one, so that it rarely needs to be saved again.
 */
const PEER_AHEAD_STAMPS: number = 10_000 * HYBRID_CLOCK_STAMPS_PER_MS;

/**
 * When a peer's timestamp exceeds the upper bound on timestamps that this node has saved to disk, the new bound is set
 * this far above that timestamp.
 */
const COVERED_AHEAD_STAMPS: number = 100 * HYBRID_CLOCK_STAMPS_PER_MS;

/**
 * Ten years. A peer's timestamp that is further ahead is ignored, because adopting it could exhaust the range of
 * timestamps.
 */
const FURTHEST_MS = 3652 * 86_400_000;

/**
 * The value of `#raisingTo` while no upper bound is being saved. It is not 0, because V8 would then store that field as
 * a small integer, and would discard the compiled write path when the first timestamp is assigned to it.
 */
const NOT_RAISING: number = Number.NEGATIVE_INFINITY;

/** Durable storage for the ceiling: an upper bound on all timestamps that this node has issued. */
export interface TimestampUpperBoundStore {
  /** Saves the upper bound on timestamps and syncs it immediately. Returns false if it could not be written. */
  now(ceiling: number): boolean;
  /**
   * Saves the upper bound on timestamps with the next regular log sync. Then calls `settled` with whether the write
   * became durable.
   */
  later(ceiling: number, settled: (isDurable: boolean) => void): void;
  /** The upper bound on peers' timestamps that an earlier run of this node saved with `savePeerCeiling`, or 0. */
  readonly peerCeiling: number;
  /**
   * Saves an upper bound on the timestamps received from peers, with the next regular log sync. Then calls `settled`
   * with whether the write became durable.
   */
  savePeerCeiling(stamp: number, settled: (isDurable: boolean) => void): void;
}

/** The highest timestamp among the versions that a new write replaces. The new write's timestamp must exceed it. */
export interface HighestOverwrittenTimestamp {
  readonly highest: number;
}

export class HybridTimestampSource {
  readonly #clock: Clock;
  readonly #store: TimestampUpperBoundStore;
  /**
   * Enables a deliberate bug, which the simulator's checkers are expected to detect. With the bug, timestamps follow
   * the wall clock even if it is behind earlier timestamps.
   */
  readonly #isWallOnly: boolean;
  readonly #turnEnded = (): void => {
    this.#wallIsKnown = false;
  };
  /**
   * Whether this clock advances to every timestamp received from a peer, even one that is far ahead of the wall clock.
   */
  #adoptsAll = false;
  /**
   * The highest timestamp issued or adopted. It is initialized to a number, because V8 allocates on each store to a
   * field that has ever held another type.
   */
  #last = 0;
  #ceiling = 0;
  #aheadStamps = STANDALONE_AHEAD_STAMPS;
  /**
   * The clock periodically saves an upper bound on its timestamps to disk. This is the highest bound that is currently
   * being saved, or `NOT_RAISING`.
   */
  #raisingTo = NOT_RAISING;
  /**
   * The highest timestamp from a peer that this clock did not advance to, because it was too far ahead of the wall
   * clock.
   */
  #highestFromPeers = 0;
  /**
   * The value last saved to disk as an upper bound on the timestamps received from peers. It is the highest such
   * timestamp (`#highestFromPeers`) plus a margin, so that it rarely needs to be saved again.
   */
  #peerCeiling = 0;
  /**
   * The lowest logical clock timestamp in the current wall-clock millisecond. The wall clock is read once per
   * event-loop turn.
   */
  #wallStamp = 0;
  #wallIsKnown = false;

  /** `ceiling` is the last durable upper bound on issued timestamps, or 0 on a new disk. */
  constructor(clock: Clock, ceiling: number, store: TimestampUpperBoundStore, isWallOnly = false) {
    this.#isWallOnly = isWallOnly;
    this.#clock = clock;
    this.#store = store;
    this.#ceiling = ceiling;
    this.#highestFromPeers = store.peerCeiling;
    this.#peerCeiling = store.peerCeiling;
    this.#last = Math.max(ceiling, stampFromWallMs(clock.wallMs()));
  }

  /**
   * Called when the node becomes a ring member. It then reserves timestamps less far ahead of the wall clock, which
   * shortens the wait after a restart.
   */
  enterRing(): void {
    this.#aheadStamps = MEMBER_AHEAD_STAMPS;
  }

  /**
   * How long to wait at startup for the wall clock to catch up with this logical clock. A restart moves the logical
   * clock ahead by at most the interval for which timestamps are reserved on disk, so the wait is capped at that
   * interval. A larger gap has another cause, such as a wall clock that was set back.
   */
  get startDelayMs(): number {
    const leadMs = wallMsFromStamp(this.#last) - this.#clock.wallMs();
    return Math.min(Math.max(leadMs, 0), this.#aheadStamps / HYBRID_CLOCK_STAMPS_PER_MS);
  }

  /** The highest stamp issued or adopted so far. */
  get last(): number {
    return this.#last;
  }

  /**
   * The highest timestamp known to this node, including those that were too far ahead to adopt. It is sent to a peer
   * that has lost its disk, so that the peer does not reissue timestamps.
   */
  get highest(): number {
    return Math.max(this.#last, this.#highestFromPeers);
  }

  /**
   * Raises the upper bound on timestamps that is saved on disk, before the clock reaches that bound. Call it before a
   * command that writes, so that the command does not have to stop midway for a sync. While the bound is still far
   * enough ahead of the clock, the sync is asynchronous and a full disk is ignored.
   */
  refresh(): void {
    if (!this.#wallIsKnown) this.#readWall();
    const nearStamp = this.#ceiling - this.#aheadStamps / 2;
    if (this.#last >= nearStamp || this.#wallStamp > nearStamp) this.#raiseCeiling();
  }

  #raiseCeiling(): void {
    const next = this.#following(0);
    const ceiling = Math.min(next + this.#aheadStamps, MAX_STAMP);
    if (next + MIN_AHEAD_SHARE * this.#aheadStamps > this.#ceiling) {
      if (this.#store.now(ceiling)) this.#ceiling = ceiling;
      return;
    }
    if (this.#raisingTo === NOT_RAISING) this.#raiseLater(ceiling);
  }

  /**
   * Advances the clock to a peer's timestamp, like `adopt`, and also saves an upper bound on it in the current log
   * batch. Once that batch is durable, the clock stays above `stamp` after a restart.
   *
   * Duplicate detection depends on this. A replica forgets the ids of executed requests when it restarts, so it uses
   * the clock to tell which retried commands may have run before the restart.
   */
  cover(stamp: number, skewMs: number): void {
    this.adopt(stamp, skewMs);
    if (this.#last <= this.#ceiling || this.#last <= this.#raisingTo) return;
    try {
      this.#raiseLater(Math.min(this.#last + COVERED_AHEAD_STAMPS, MAX_STAMP));
    } catch (error) {
      // Ignore a `Refusal`, which means that the commit log did not accept the new upper bound on timestamps. The log
      // will then also refuse the writes that carry this timestamp, so the bound is not needed.
      if (!(error instanceof Refusal)) throw error;
    }
  }

  #raiseLater(ceiling: number): void {
    this.#raisingTo = ceiling;
    this.#store.later(ceiling, (isDurable) => {
      if (this.#raisingTo === ceiling) this.#raisingTo = NOT_RAISING;
      if (isDurable) this.#ceiling = Math.max(this.#ceiling, ceiling);
    });
  }

  /**
   * Ensures that the next timestamp above `seen` does not exceed the upper bound on timestamps that is saved on disk.
   * Returns true if a higher bound had to be synced. Anything that the caller read from the storage engine before that
   * sync may no longer be valid.
   */
  prepare(seen: HighestOverwrittenTimestamp): boolean {
    const next = this.#following(seen.highest);
    if (next <= this.#ceiling) return false;
    const ceiling = Math.min(next + this.#aheadStamps, MAX_STAMP);
    if (next >= MAX_STAMP || !this.#store.now(ceiling)) {
      throw new Refusal(
        'disk-full',
        'the disk is full, so the node cannot reserve write timestamps: nothing was written',
      );
    }
    this.#ceiling = ceiling;
    return true;
  }

  /**
   * Ensures that the next `count` timestamps above `seen` do not exceed the upper bound saved on disk, by syncing a
   * higher bound if necessary. The timestamps must be issued in this event-loop turn.
   */
  reserve(seen: HighestOverwrittenTimestamp, count: number): void {
    this.prepare({ highest: this.#following(seen.highest) + count });
  }

  /**
   * Ensures that timestamps issued after a restart will exceed all those issued so far, by syncing a higher upper bound
   * to disk if necessary. Returns false if the disk is full.
   */
  secure(): boolean {
    const next = this.#following(0);
    if (next <= this.#ceiling) return true;
    const ceiling = Math.min(next + this.#aheadStamps, MAX_STAMP);
    if (!this.#store.now(ceiling)) return false;
    this.#ceiling = ceiling;
    return true;
  }

  /**
   * Issues a timestamp above `seen.highest` and above all earlier timestamps. The caller must first call `prepare` in
   * the same event-loop turn, which ensures that the timestamp cannot be issued again after a restart.
   */
  next(seen: HighestOverwrittenTimestamp): number {
    this.#last = this.#following(seen.highest);
    return this.#last;
  }

  /**
   * Advances the clock, and returns a timestamp above all known timestamps and above the result of the previous call.
   * The result may be used to rank a write among other writes, but never as a write's unique id.
   */
  advance(): number {
    this.#last = this.#following(0);
    if (this.#highestFromPeers >= this.#last) this.#highestFromPeers += 1;
    return this.highest + 1;
  }

  /**
   * Adopts a peer's stamp, unless it is more than `skewMs` ahead of the wall clock, in which case the peer's clock is
   * assumed to be wrong.
   */
  adopt(stamp: number, skewMs: number): void {
    if (stamp <= this.#last) return;
    const wallMs = this.#clock.wallMs();
    if (stamp > stampFromWallMs(wallMs + FURTHEST_MS)) return;
    if (this.#adoptsAll || stamp <= stampFromWallMs(wallMs + skewMs)) this.#last = stamp;
    // The timestamp is too far ahead to adopt, but record it. This node's wall clock may be the wrong one, or this node
    // may have issued the timestamp itself before losing its disk.
    else if (stamp > this.#highestFromPeers) this.#recordPeerStamp(stamp);
  }

  /** Makes all later timestamps exceed `stamp`, however far ahead it is. */
  exceed(stamp: number): void {
    this.#last = Math.max(this.#last, stamp);
  }

  /**
   * Sets whether this clock advances to every timestamp received from a peer, however far ahead of the wall clock it
   * is.
   *
   * This is needed while a replica is being rebuilt. A new write must get a higher timestamp than the key's newest
   * version. During a rebuild, the write may reach only replicas that lack that version, so its timestamp cannot be
   * looked up. Keeping the clock above every received timestamp ensures that the write still wins.
   */
  setAdoptsAll(doesSo: boolean): void {
    this.#adoptsAll = doesSo;
    if (doesSo) this.#last = Math.max(this.#last, Math.min(this.#highestFromPeers, MAX_STAMP - 1));
  }

  /**
   * Durably records a peer's timestamp that was too far ahead to adopt. If that peer later loses its disk, it needs the
   * value back to avoid reissuing timestamps, even if this node has restarted in between.
   */
  #recordPeerStamp(stamp: number): void {
    this.#highestFromPeers = stamp;
    if (stamp <= this.#peerCeiling) return;
    this.#peerCeiling = Math.min(stamp + PEER_AHEAD_STAMPS, MAX_STAMP);
    this.#store.savePeerCeiling(this.#peerCeiling, (isDurable) => {
      // If the save failed because the disk was full, reset the saved bound, so that the next timestamp from a peer
      // triggers another attempt.
      if (!isDurable) this.#peerCeiling = 0;
    });
  }

  /**
   * Advances the clock to `ms` milliseconds beyond the highest known timestamp. Peers' timestamps count even if they
   * were too far ahead for the clock to adopt.
   *
   * A node that has lost its disk calls this to avoid reissuing its old timestamps. That works provided that the node
   * never issued a timestamp more than `ms` ahead of the ones that its peers received.
   */
  skipAhead(ms: number): void {
    this.#last = Math.min(this.#following(this.#highestFromPeers) + ms * HYBRID_CLOCK_STAMPS_PER_MS, MAX_STAMP - 1);
  }

  #following(above: number): number {
    if (!this.#wallIsKnown) this.#readWall();
    if (this.#isWallOnly) return this.#wallStamp + ((this.#last + 1) % HYBRID_CLOCK_STAMPS_PER_MS);
    const before = above > this.#last ? above : this.#last;
    return before < this.#wallStamp ? this.#wallStamp : before + 1;
  }

  #readWall(): void {
    this.#wallStamp = stampFromWallMs(this.#clock.wallMs());
    this.#wallIsKnown = true;
    this.#clock.onTurnEnd(this.#turnEnded);
  }
}
