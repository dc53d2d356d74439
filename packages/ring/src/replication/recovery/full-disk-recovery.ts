/**
 * Brings a follower with a full disk back once its replicas would fit (`docs/internals/failover.md`).
 *
 * - `waiting`: its leaders send it no records, so its reserve stays free.
 * - `trying`: it catches up as usual, because the missed deletes may free enough. It waits again when room gets short.
 * - `rebuilding`: waiting has stopped freeing space. It deletes the replicas that their leaders have released.
 */
import { DiskError } from '@torc/base/errors';
import { DISK_FULL_FLAG, NO_COPY_FLAG, NO_ROOM_FLAG, WANTS_REBUILD_FLAG } from '@torc/cluster/replication/messages';
import type { ReplicaMaintenance } from '@torc/cluster/replication/replica-maintenance';
import { runInBackground } from '@torc/storage/background-errors';
import { freeDiskBytes } from '@torc/storage/background/space-budget';
import { RESERVE_MARGIN } from '@torc/storage/maintenance/full-disk';
import type { PickNodeDependencies } from '../../shared-parts.ts';
import type { EngineReplicaStore } from '../engine-replica-store.ts';
import type { Partitions } from '../partitions.ts';

const REVIEW_MS = 50;
const ESTIMATE_MS = 2000;

/**
 * Even if the next flush does not fit, a catch-up may take this share of the free space, so that deletes can commit.
 */
const SMALL_COPY_SHARE = 1 / 2;

/** After a write did not fit, a catch-up waits this long, which is enough for a rebuild to begin. */
const REFUSED_MS = 15_000;

/** A catch-up begins and pauses when the free space beyond the next flush is this fraction of the reserve. */
const ROOM = { begins: 1 / 2, pauses: 1 / 4 };

/**
 * Flushes and compactions have stalled while they free less than `share` of the reserve. A catch-up is tried after a
 * stall of `triesMs`, and a rebuild after one of `rebuildsMs`.
 */
const STALL = { share: 1 / 16, triesMs: 3000, rebuildsMs: 10_000 };

/**
 * If a rebuild was in vain, the estimate was too low. The next one waits twice as long each time, unless the estimate
 * falls to `share` of what it was.
 */
const RETRY = { firstMs: 30_000, maxMs: 3_600_000, share: 3 / 4 };

type Phase = 'idle' | 'waiting' | 'trying' | 'rebuilding';

interface Rebuild {
  readonly atMs: number;
  readonly estimatedBytes: number;
  /** The time for which it must not be repeated. */
  readonly delayMs: number;
}

export interface FullDiskRecoveryDeps extends PickNodeDependencies<'clock' | 'engine' | 'peers' | 'probe' | 'ring'> {
  partitions(): Partitions;
  readonly store: Pick<EngineReplicaStore, 'clear' | 'commit' | 'isClearing'>;
}

export class FullDiskRecovery {
  /** Resolves to the space that this node's replicas would take if they were up to date, if that is known. */
  estimateBytes = (): Promise<number | undefined> => Promise.resolve(undefined);
  readonly #deps: FullDiskRecoveryDeps;
  readonly #isDisabled: boolean;
  #phase: Phase = 'idle';
  #reviewMs = 0;
  #estimateMs = 0;
  #estimatedBytes = 0;
  /** The space that would be left with up-to-date replicas and no reserve, if that is known. */
  #spareBytes: number | undefined;
  #refused = { count: 0, untilMs: 0 };
  /** The room when it last grew noticeably, or when the phase began. */
  #progress = { roomBytes: 0, atMs: 0 };
  /** The partitions that the current rebuild has cleared. */
  readonly #cleared = new Set<number>();
  #lastRebuild: Rebuild | undefined;

  constructor(deps: FullDiskRecoveryDeps) {
    this.#deps = deps;
    this.#isDisabled = deps.probe.planted('full-follower-takes-appends');
  }

  get isRebuilding(): boolean {
    return this.#phase === 'rebuilding';
  }

  /** Returns the flags that this node reports to its leaders. It pauses a catch-up that has used up its room. */
  condition(): number {
    if (!this.#deps.engine.isFull) return this.#deps.store.isClearing() ? NO_ROOM_FLAG : 0;
    if (this.#isDisabled) return DISK_FULL_FLAG;
    const [nowMs, { refusedBatches }] = [this.#deps.clock.monotonicMs(), this.#deps.engine];
    if (refusedBatches > this.#refused.count) this.#refused = { count: refusedBatches, untilMs: nowMs + REFUSED_MS };
    if (this.#phase === 'trying' && !this.#mayCatchUp(ROOM.pauses, nowMs)) this.#enter('waiting', nowMs);
    if (this.#phase === 'trying') return DISK_FULL_FLAG;
    const takesCopy = (this.#spareBytes ?? 0) >= 0 && this.#mayCatchUp(ROOM.pauses, nowMs);
    return (
      DISK_FULL_FLAG | NO_ROOM_FLAG | (takesCopy ? 0 : NO_COPY_FLAG) | (this.isRebuilding ? WANTS_REBUILD_FLAG : 0)
    );
  }

  /** Whether records of this size fit into the log and then into a table. If not, the catch-up pauses. */
  admitsCopy(bytes: number): boolean {
    const { clock, engine } = this.#deps;
    if (2 * bytes <= Math.max(this.#roomBytes(), SMALL_COPY_SHARE * freeDiskBytes(engine.parts.tables.disk)))
      return true;
    this.#refused.untilMs = clock.monotonicMs() + REFUSED_MS;
    return this.#isDisabled;
  }

  tick(maintenance: ReplicaMaintenance, nowMs: number): void {
    const { clock, engine } = this.#deps;
    if (nowMs < this.#reviewMs || this.#isDisabled) return;
    this.#reviewMs = nowMs + REVIEW_MS;
    if (!engine.isFull) return this.#onRoom(maintenance, nowMs);
    if (this.#phase === 'idle') this.#enter('waiting', nowMs);
    if (nowMs >= this.#estimateMs) void runInBackground(clock, this.#estimate());
    const [roomBytes, reserveBytes] = [this.#roomBytes(), engine.parts.reserve.wantedBytes];
    if (roomBytes > this.#progress.roomBytes + STALL.share * reserveBytes) this.#progress = { roomBytes, atMs: nowMs };
    const stalledMs = nowMs - this.#progress.atMs;
    // The engine accepts writes again only with this much space.
    const fits = (this.#spareBytes ?? -1) >= RESERVE_MARGIN * reserveBytes;
    if (this.#phase === 'rebuilding') {
      this.#clearReleased(maintenance, nowMs);
      if (this.#deps.store.isClearing()) this.#progress.atMs = nowMs;
      else if (stalledMs >= STALL.rebuildsMs) this.#enter('waiting', nowMs);
    } else if (this.#phase === 'trying') {
      if (!fits) this.#enter('waiting', nowMs);
    } else if (stalledMs >= STALL.triesMs && fits) {
      if (this.#mayCatchUp(ROOM.begins, nowMs)) this.#enter('trying', nowMs);
      else if (stalledMs >= STALL.rebuildsMs && this.#mayRebuild(nowMs)) this.#enter('rebuilding', nowMs);
    }
  }

  #onRoom(maintenance: ReplicaMaintenance, nowMs: number): void {
    if (this.#phase !== 'idle') this.#enter('idle', nowMs);
    this.#spareBytes = undefined;
    if (this.#lastRebuild !== undefined && maintenance.areAllWhole) this.#lastRebuild = undefined;
  }

  #enter(phase: Phase, nowMs: number): void {
    this.#phase = phase;
    this.#cleared.clear();
    this.#deps.engine.parts.reserve.setLastPartShared(phase === 'rebuilding');
    this.#progress = { roomBytes: this.#roomBytes(), atMs: nowMs };
    if (phase === 'trying') this.#deps.probe.reached('full follower: tries to catch up');
  }

  async #estimate(): Promise<void> {
    this.#estimateMs = Number.POSITIVE_INFINITY;
    const estimatedBytes = await this.estimateBytes();
    this.#estimateMs = this.#deps.clock.monotonicMs() + ESTIMATE_MS;
    if (estimatedBytes === undefined) return;
    const { parts, reclaimer } = this.#deps.engine;
    try {
      const usableBytes = freeDiskBytes(parts.tables.disk) + parts.versionSet.liveBytes + reclaimer.logFileBytes();
      [this.#estimatedBytes, this.#spareBytes] = [estimatedBytes, usableBytes - estimatedBytes];
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
  }

  #mayCatchUp(shareOfReserve: number, nowMs: number): boolean {
    if (nowMs < this.#refused.untilMs) return false;
    return this.#roomBytes() >= shareOfReserve * this.#deps.engine.parts.reserve.wantedBytes;
  }

  #roomBytes(): number {
    const { parts, reclaimer } = this.#deps.engine;
    return freeDiskBytes(parts.tables.disk) - reclaimer.unflushedBytes();
  }

  #mayRebuild(nowMs: number): boolean {
    const last = this.#vainRebuild();
    if (last !== undefined && nowMs < last.atMs + last.delayMs) return false;
    // Without a majority of others, no leader would release a replica, and elections would use up the last space.
    const [{ peers, ring }, partitions] = [this.#deps, this.#deps.partitions()];
    const isUp = (node: number): boolean => node !== ring.actor && peers.isConnected(node) && !peers.isDown(node);
    return [...partitions.all()]
      .map(({ partition }) => partitions.countedOf(partition))
      .some((nodes) => nodes.includes(ring.actor) && 2 * nodes.filter(isUp).length > nodes.length);
  }

  /** The last rebuild, unless the estimate has fallen since. */
  #vainRebuild(): Rebuild | undefined {
    const last = this.#lastRebuild;
    return last !== undefined && this.#estimatedBytes >= RETRY.share * last.estimatedBytes ? last : undefined;
  }

  /** A replica is cleared only while it has a leader. Without one, its records may be all that `torc recover` has. */
  #clearReleased(maintenance: ReplicaMaintenance, nowMs: number): void {
    const { probe, store } = this.#deps;
    const released = [...this.#deps.partitions().all()]
      .map(({ partition }) => partition)
      .filter((one) => maintenance.stateOf(one) === 'behind' && maintenance.firstAppendOfCopy(one) !== undefined)
      .filter((one) => !this.#cleared.has(one));
    if (released.length === 0) return;
    for (const partition of released) maintenance.discard(partition);
    if (!store.commit()) return;
    if (this.#cleared.size === 0) {
      const delayMs = Math.min(2 * (this.#vainRebuild()?.delayMs ?? RETRY.firstMs / 2), RETRY.maxMs);
      this.#lastRebuild = { estimatedBytes: this.#estimatedBytes, delayMs, atMs: nowMs };
    }
    for (const partition of released) this.#cleared.add(partition);
    store.clear(released);
    probe.reached('full follower: replicas cleared');
  }
}
