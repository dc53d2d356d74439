/**
 * Logs changes in a node's state, such as unreachable members, a full disk, damage and write throttling. It polls the
 * statistics behind INFO and the metrics a few times per second, so the node itself needs no logging code. A state that
 * begins and ends between two polls is not logged.
 */
import { CLOCK_SKEW_WARNING_MS } from '@torc/base/clock-offset';
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { RingApi, RingStats } from '@torc/control/ring-api';
import type { NodeStats } from '@torc/node/node';
import { membershipChangeLogger } from './membership-change-logger.ts';
import { gossipLogger } from './gossip-logger.ts';
import { relayLogger } from './relay-logger.ts';
import { replicaMoveLogger } from './replica-move-logger.ts';
import type { NodeLog, RingStatsLogger } from './node-log.ts';
import { DebouncedCondition } from './debounced-condition.ts';

/**
 * Interval between polls of the node's state. It is short enough to detect every full disk and member outage, since
 * those states last at least a second.
 */
const POLL_MS = 250;

/**
 * While the ring is idle, its status is read only once in this many polls. Reading it is expensive when there are many
 * partitions.
 */
const IDLE_POLLS = 4;
/** The disk must have free space for this long before the recovery is logged. */
const DISK_RECOVERY_MS = 5000;
/** The event `cache-limited-by-disk` is logged again only after this long without that limit. */
const CACHE_LIMIT_MS = 600_000;
/**
 * The start of write throttling is logged once the storage engine's write pressure ratio reaches this value. The end of
 * throttling is logged after writes have been unthrottled for `UNTHROTTLED_MS`.
 */
const SLOWED_RATIO = 0.25;
const UNTHROTTLED_MS = 10_000;
/** A warning is logged if the node has not connected to all members within this time. */
const JOIN_MS = 10_000;
/**
 * The end of a clock skew is logged only after the clocks have agreed for this long, because a single slow reply can
 * hide the skew.
 */
const AGREE_MS = 30_000;
/**
 * A partition without a leader is logged after this long. Shorter periods are normal after a start or a leader failure.
 */
const LEADERLESS_MS = 3000;
/**
 * The event `sloppy-ended` reports that the node has stopped serving commands without a quorum. It is logged once no
 * such command has been served for this long.
 */
const SLOPPY_MS = 5000;

export interface NodeStatsSource {
  figures(): Pick<NodeStats, 'engine' | 'feedCuts' | 'cacheDiskLimitBytes'>;
  clockAheadMs(): number;
}

export type RingStateSource = Pick<
  RingApi,
  'figures' | 'isIdle' | 'isJoined' | 'actor' | 'recoveryStatus' | 'lostWrites' | 'uncertainWrites'
>;

export class NodeStateLogger {
  readonly #clock: Clock;
  readonly #log: NodeLog;
  readonly #node: NodeStatsSource;
  readonly #ring: RingStateSource | undefined;
  readonly #beganMs: number;
  #timer: Timer | undefined;
  #isJoined = false;
  /** The number of consecutive polls that found the ring idle. */
  #idlePolls = 0;
  #hasWarnedNotJoined = false;
  #savedKeys = { lost: 0, uncertain: 0 };
  #recoveryStatus: RingStats['recoveryStatus'] | undefined;
  readonly #rebuilding = new DebouncedCondition();
  readonly #leaderless = new DebouncedCondition();
  /** The start of the current leaderless period, or `undefined` if all partitions have leaders. */
  #leaderlessFromMs: number | undefined;
  /** Tracks when each member goes down and comes back. Members that have never been reached are not included. */
  readonly #peerOutages = new Map<number, DebouncedCondition>();
  readonly #ringLoggers: readonly RingStatsLogger[];
  readonly #full = new DebouncedCondition(DISK_RECOVERY_MS);
  readonly #cacheLimit = new DebouncedCondition(CACHE_LIMIT_MS);
  /** By database, the size of the feed's cuts that have been logged. */
  readonly #cutBytes = new Map<number, number>();
  readonly #throttled = new DebouncedCondition(UNTHROTTLED_MS);
  readonly #sloppy = new DebouncedCondition(SLOPPY_MS);
  #sloppyCommands = 0;
  #differences = 0;
  #damagedRanges = 0;
  readonly #setBack = new DebouncedCondition();
  /** Tracks when each member's clock skew begins and ends, by member name. */
  readonly #clockSkews = new Map<string, DebouncedCondition>();
  readonly #clocksAhead: ReadonlyMap<string, number>;

  /** `clocksAhead` maps member names to how far their clocks are ahead, in ms. */
  constructor(
    clock: Clock,
    log: NodeLog,
    node: NodeStatsSource,
    ring: RingStateSource | undefined,
    clocksAhead: ReadonlyMap<string, number> = new Map(),
  ) {
    this.#clocksAhead = clocksAhead;
    this.#clock = clock;
    this.#log = log;
    this.#ringLoggers = [gossipLogger(log), relayLogger(log), replicaMoveLogger(log), membershipChangeLogger(log)];
    this.#node = node;
    this.#ring = ring;
    this.#beganMs = clock.monotonicMs();
  }

  begin(): void {
    this.poll();
    this.#timer = this.#clock.setTimer(POLL_MS, () => this.begin());
  }

  /** Polls immediately. Also called when the state is known to have changed. */
  poll(): void {
    const figures = this.#node.figures();
    this.#pollEngine(figures.engine);
    this.#pollSpaceGuards(figures);
    this.#pollClocks(this.#node.clockAheadMs());
    if (this.#ring === undefined) return;
    this.#idlePolls = this.#isJoined && this.#ring.isIdle ? this.#idlePolls + 1 : 0;
    if (this.#idlePolls === 0 || this.#idlePolls % IDLE_POLLS === 1) this.#pollRing(this.#ring);
  }

  close(): void {
    this.#timer?.cancel();
  }

  #pollEngine({ diskFull, diskLimit, damagedRanges, pressure, frozenMemtables, runs }: NodeStats['engine']): void {
    const nowMs = this.#clock.monotonicMs();
    const full = this.#full.update(diskFull, nowMs);
    if (full === 'began') this.#log.emit('disk-full', { cause: diskLimit });
    else if (full !== undefined) this.#log.emit('disk-has-room', { fullMs: full });
    if (damagedRanges > this.#damagedRanges) this.#log.emit('damage-found', { ranges: damagedRanges });
    this.#damagedRanges = damagedRanges;
    const slowed = this.#throttled.update(this.#throttled.isActive ? pressure > 0 : pressure >= SLOWED_RATIO, nowMs);
    if (slowed === 'began') {
      this.#log.emit('writes-slowed', { pressure: Number(pressure.toFixed(2)), frozenMemtables, runs });
    } else if (slowed !== undefined) this.#log.emit('writes-free', { slowedMs: slowed });
  }

  #pollSpaceGuards({ feedCuts, cacheDiskLimitBytes: limitBytes }: ReturnType<NodeStatsSource['figures']>): void {
    for (const { db, beforeMs, totalBytes } of feedCuts) {
      const bytes = totalBytes - (this.#cutBytes.get(db) ?? 0);
      if (bytes > 0) this.#log.emit('feed-shortened', { db, bytes, beforeMs });
      this.#cutBytes.set(db, totalBytes);
    }
    if (this.#cacheLimit.update(limitBytes !== undefined, this.#clock.monotonicMs()) === 'began')
      this.#log.emit('cache-limited-by-disk', { limitBytes: limitBytes ?? 0 });
  }

  #pollClocks(aheadMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    const back = this.#setBack.update(aheadMs >= CLOCK_SKEW_WARNING_MS, nowMs);
    if (back === 'began') this.#log.emit('clock-set-back', { aheadMs });
    else if (back !== undefined) this.#log.emit('clock-caught-up', { aheadForMs: back });
    for (const [peer, peerAheadMs] of this.#clocksAhead) {
      const transition = this.#clockSkews.getOrInsertComputed(peer, () => new DebouncedCondition(AGREE_MS));
      const apart = transition.update(Math.abs(peerAheadMs) >= CLOCK_SKEW_WARNING_MS, nowMs);
      if (apart === 'began') this.#log.emit('clock-differs', { peer, aheadMs: peerAheadMs });
      else if (apart !== undefined) this.#log.emit('clock-agrees', { peer, differedMs: apart });
    }
  }

  #pollRing(ring: RingStateSource): void {
    const stats = ring.figures();
    const { comparisons, leaders, members, links, recoveryStatus } = stats;
    const open = new Set(links.filter(({ isOpen }) => isOpen).map(({ actor }) => actor));
    for (const actor of open) if (!this.#peerOutages.has(actor)) this.#peerOutages.set(actor, new DebouncedCondition());
    for (const { actor, node, isUp } of members) if (actor !== ring.actor) this.#pollPeer(actor, node, isUp);
    for (const logChanges of this.#ringLoggers) logChanges(stats, this.#clock.monotonicMs());
    if (this.#recoveryStatus !== undefined && recoveryStatus !== this.#recoveryStatus) {
      this.#log.emit('standing-changed', { from: this.#recoveryStatus, to: recoveryStatus });
    }
    this.#recoveryStatus = recoveryStatus;
    this.#pollSavedWrites(ring);
    this.#pollLeaders(leaders.leaderless);
    this.#pollSloppy(leaders);
    this.#pollComparisons(comparisons, members);
    this.#pollReplicas(members.find(({ actor }) => actor === ring.actor)?.fillingSeats ?? 0);
    this.#pollJoining(ring, () =>
      members.filter(({ actor }) => actor !== ring.actor && !open.has(actor)).map(({ node }) => node),
    );
  }

  #pollSloppy({ hints, sloppyCommands }: RingStats['leaders']): void {
    const transition = this.#sloppy.update(sloppyCommands > this.#sloppyCommands, this.#clock.monotonicMs());
    this.#sloppyCommands = sloppyCommands;
    if (transition === 'began') this.#log.emit('sloppy-began', {});
    else if (transition !== undefined) this.#log.emit('sloppy-ended', { tookMs: transition, hints });
  }

  #pollComparisons({ differs, last }: RingStats['comparisons'], members: RingStats['members']): void {
    if (last === undefined || differs === this.#differences) return;
    const { follower, leaves, partition } = last;
    const peer = members.find(({ actor }) => actor === follower)?.node ?? String(follower);
    this.#log.emit('replicas-differ', { comparisons: differs - this.#differences, peer, partition, leaves });
    this.#differences = differs;
  }

  #pollReplicas(rebuilding: number): void {
    const transition = this.#rebuilding.update(rebuilding > 0, this.#clock.monotonicMs());
    if (transition === 'began') this.#log.emit('seats-filling', { seats: rebuilding });
    else if (transition !== undefined) this.#log.emit('seats-filled', { tookMs: transition });
  }

  #pollLeaders(partitions: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#leaderlessFromMs = partitions === 0 ? undefined : (this.#leaderlessFromMs ?? nowMs);
    const isLasting = this.#leaderlessFromMs !== undefined && nowMs - this.#leaderlessFromMs >= LEADERLESS_MS;
    const transition = this.#leaderless.update(isLasting, nowMs);
    if (transition === 'began') this.#log.emit('no-leader', { partitions });
    else if (transition !== undefined) this.#log.emit('leaders-found', { tookMs: transition });
  }

  #pollSavedWrites({ lostWrites: { saved: lost }, uncertainWrites: { saved: uncertain } }: RingStateSource): void {
    if (lost !== undefined && lost.keys > this.#savedKeys.lost)
      this.#log.emit('lost-writes-saved', { keys: lost.keys, file: lost.file });
    if (uncertain !== undefined && uncertain.keys > this.#savedKeys.uncertain)
      this.#log.emit('uncertain-writes-saved', { keys: uncertain.keys, file: uncertain.file });
    this.#savedKeys = { lost: lost?.keys ?? 0, uncertain: uncertain?.keys ?? 0 };
  }

  /** Logs when a peer goes down or comes back. A peer that has never been reached is not logged as down. */
  #pollPeer(actor: number, peer: string, isUp: boolean): void {
    const down = this.#peerOutages.get(actor)?.update(!isUp, this.#clock.monotonicMs());
    if (down === 'began') this.#log.emit('peer-lost', { peer });
    else if (down !== undefined) this.#log.emit('peer-back', { peer, downMs: down });
  }

  #pollJoining(ring: RingStateSource, missing: () => readonly string[]): void {
    if (this.#isJoined) return;
    const tookMs = Math.round(this.#clock.monotonicMs() - this.#beganMs);
    if (ring.isJoined) {
      this.#isJoined = true;
      this.#log.emit('joined', { members: ring.figures().members.length, tookMs });
    } else if (!this.#hasWarnedNotJoined && tookMs >= JOIN_MS) {
      this.#hasWarnedNotJoined = true;
      this.#log.emit('not-joined', { missing: missing().join(), standing: ring.recoveryStatus, waitedMs: tookMs });
    }
  }
}
