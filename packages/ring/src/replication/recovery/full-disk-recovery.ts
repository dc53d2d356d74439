/**
 * Brings a follower with a full disk back once its replicas would fit (`docs/internals/failover.md`).
 *
 * - `waiting`: its leaders send it no records, so its reserve stays free.
 * - `trying`: it catches up as usual, because the missed deletes may free enough. It waits again when room gets short.
 * - `rebuilding`: waiting has stopped freeing space. It deletes the replicas that their leaders have released.
 */
import { DISK_FULL_FLAG, NO_ROOM_FLAG, WANTS_REBUILD_FLAG } from '@torc/cluster/replication/messages';
import type { ReplicaMaintenance } from '@torc/cluster/replication/replica-maintenance';
import { runInBackground } from '@torc/storage/background-errors';
import { freeDiskBytes } from '@torc/storage/background/space-budget';
import { RESERVE_MARGIN } from '@torc/storage/maintenance/full-disk';
import type { PickNodeDependencies } from '../../shared-parts.ts';
import type { EngineReplicaStore } from '../engine-replica-store.ts';
import type { Partitions } from '../partitions.ts';

const REVIEW_MS = 50;
const ESTIMATE_MS = 2000;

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

export interface FullDiskRecoveryDeps extends PickNodeDependencies<'clock' | 'engine' | 'probe'> {
  partitions(): Partitions;
  readonly store: Pick<EngineReplicaStore, 'clear' | 'commit' | 'isClearing'>;
}

export class FullDiskRecovery {
  /** Resolves to the space that this node's replicas would take if they were up to date, if that is known. */
  estimateBytes = (): Promise<number | undefined> => Promise.resolve(undefined);
  readonly #deps: FullDiskRecoveryDeps;
  #phase: Phase = 'idle';
  #reviewMs = 0;
  #estimateMs = 0;
  #estimatedBytes: number | undefined;
  /** The room when it last grew noticeably, or when the phase began. */
  #progress = { roomBytes: 0, atMs: 0 };
  /** The partitions that the current rebuild has cleared. */
  readonly #cleared = new Set<number>();
  #lastRebuild: { readonly estimatedBytes: number; readonly delayMs: number; readonly atMs: number } | undefined;

  constructor(deps: FullDiskRecoveryDeps) {
    this.#deps = deps;
  }

  get isRebuilding(): boolean {
    return this.#phase === 'rebuilding';
  }

  /** Returns the flags that this node reports to its leaders. It pauses a catch-up that has used up its room. */
  condition(): number {
    if (!this.#deps.engine.isFull) return this.#deps.store.isClearing() ? NO_ROOM_FLAG : 0;
    if (this.#deps.probe.planted('full-follower-takes-appends')) return DISK_FULL_FLAG;
    if (this.#phase === 'trying' && !this.#hasRoom(ROOM.pauses)) this.#enter('waiting', this.#deps.clock.monotonicMs());
    if (this.#phase === 'trying') return DISK_FULL_FLAG;
    return DISK_FULL_FLAG | NO_ROOM_FLAG | (this.isRebuilding ? WANTS_REBUILD_FLAG : 0);
  }

  tick(maintenance: ReplicaMaintenance, nowMs: number): void {
    const { clock, engine } = this.#deps;
    if (nowMs < this.#reviewMs) return;
    this.#reviewMs = nowMs + REVIEW_MS;
    if (!engine.isFull) return this.#onRoom(maintenance, nowMs);
    if (this.#phase === 'idle') this.#enter('waiting', nowMs);
    if (nowMs >= this.#estimateMs) void runInBackground(clock, this.#estimate());
    const [roomBytes, reserveBytes] = [this.#roomBytes(), engine.parts.reserve.wantedBytes];
    if (roomBytes > this.#progress.roomBytes + STALL.share * reserveBytes) this.#progress = { roomBytes, atMs: nowMs };
    const stalledMs = nowMs - this.#progress.atMs;
    if (this.#phase === 'rebuilding') {
      this.#clearReleased(maintenance);
      if (this.#deps.store.isClearing()) this.#progress.atMs = nowMs;
      else if (stalledMs >= STALL.rebuildsMs) this.#enter('waiting', nowMs);
    } else if (this.#phase === 'trying') {
      if (!this.#fits()) this.#enter('waiting', nowMs);
    } else if (stalledMs >= STALL.triesMs && this.#fits()) {
      if (this.#hasRoom(ROOM.begins)) this.#enter('trying', nowMs);
      else if (stalledMs >= STALL.rebuildsMs) this.#rebuildIfDue(nowMs);
    }
  }

  #onRoom(maintenance: ReplicaMaintenance, nowMs: number): void {
    if (this.#phase !== 'idle') this.#enter('idle', nowMs);
    this.#estimatedBytes = undefined;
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
    this.#estimatedBytes = await this.estimateBytes();
    this.#estimateMs = this.#deps.clock.monotonicMs() + ESTIMATE_MS;
  }

  #hasRoom(shareOfReserve: number): boolean {
    return this.#roomBytes() >= shareOfReserve * this.#deps.engine.parts.reserve.wantedBytes;
  }

  #roomBytes(): number {
    const { parts, reclaimer } = this.#deps.engine;
    return freeDiskBytes(parts.tables.disk) - reclaimer.unflushedBytes();
  }

  /** Whether the engine would accept writes again if it stored only the current records. */
  #fits(): boolean {
    const { parts, reclaimer } = this.#deps.engine;
    const availableBytes = freeDiskBytes(parts.tables.disk) + parts.versionSet.liveBytes + reclaimer.logFileBytes();
    return (this.#estimatedBytes ?? Infinity) + RESERVE_MARGIN * parts.reserve.wantedBytes <= availableBytes;
  }

  #rebuildIfDue(nowMs: number): void {
    const [last, estimatedBytes = 0] = [this.#lastRebuild, this.#estimatedBytes];
    const isRepeated = last !== undefined && estimatedBytes >= RETRY.share * last.estimatedBytes;
    if (isRepeated && nowMs < last.atMs + last.delayMs) return;
    const delayMs = isRepeated ? Math.min(2 * last.delayMs, RETRY.maxMs) : RETRY.firstMs;
    this.#lastRebuild = { estimatedBytes, delayMs, atMs: nowMs };
    this.#enter('rebuilding', nowMs);
  }

  /** A replica is cleared only while it has a leader. Without one, its records may be all that `torc recover` has. */
  #clearReleased(maintenance: ReplicaMaintenance): void {
    const { probe, store } = this.#deps;
    const released = [...this.#deps.partitions().all()]
      .map(({ partition }) => partition)
      .filter((one) => maintenance.stateOf(one) === 'behind' && maintenance.firstAppendOfCopy(one) !== undefined)
      .filter((one) => !this.#cleared.has(one));
    if (released.length === 0) return;
    for (const partition of released) maintenance.discard(partition);
    if (!store.commit()) return;
    for (const partition of released) this.#cleared.add(partition);
    store.clear(released);
    probe.reached('full follower: replicas cleared');
  }
}
