/**
 * Evicts keys from one pool (the databases that share a budget), in the shards that this node leads. `size-ledger.ts`
 * defines pools and shards, and `victim-sampler.ts` chooses the keys by their *coldness*.
 *
 * 1. Keys are evicted from a shard only while a member that has a replica of it is above its limit.
 * 2. The leaders with the coldest keys evict first. The others start only at `WARM_MARGIN` above the limit.
 * 3. A victim is checked again in the same synchronous step that deletes it. It is kept if it is locked, or has been
 *    written or read since it was sampled.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import { siblingCount, winningSiblingIsLive, winningSiblingStamp } from '@torc/base/record/encoded-record';
import type { CollectionId } from '@torc/collections/pages/page-store';
import { NEEDS_DISK_ERROR } from '@torc/storage/read/needs-disk';
import { RecordView } from '@torc/storage/read/record-view';
import type { EvictionParts } from './eviction-parts.ts';
import { keyRangeOfCollectionPages } from '../store/collections/page-key.ts';
import { RecordWalk } from '../store/record-walk.ts';
import { liveBytesAt } from './size-census.ts';
import type { Pool, Shard, SizeLedger, Usage } from './size-ledger.ts';
import { type SamplerDeps, type Victim, VictimSampler } from './victim-sampler.ts';
import { unstoredBytesOf } from './unstored-bytes.ts';

/** Once started, eviction continues until usage is this fraction below the limit, so that it works in batches. */
const HYSTERESIS = 1 / 256;
/** The fraction by which the limit may be exceeded before a leader with comparatively warm keys evicts too. */
const WARM_MARGIN = 0.03;

/** A leader's keys count as warm if their coldness is below this fraction of the highest that a peer reports. */
const COLD_SHARE = 0.75;

/** Above this `PoolEvictor.backlog`, eviction is behind, and runs in every event-loop turn. */
const BEHIND_BACKLOG = 0.01;

/**
 * The fraction of the sampled keys that is evicted. While eviction is behind, it rises from `usual` to `max` within
 * `risesInMs`, which trades accuracy for speed.
 */
const VICTIM_SHARE = { usual: 0.2, max: 0.6, risesInMs: 1000 };

/** After this many consecutive windows without an evictable key, the pool counts as exhausted. Sampling continues. */
const MAX_EMPTY_WINDOWS = 64;

/** The backlog is a fraction of at least this size, so that a few writes do not throttle a tiny budget. */
const MIN_LIMIT_BYTES: number = 1024 * 1024;

/** The maximum number of keys that one log entry evicts. */
const ENTRY_KEYS = 64;
/** The number of victims that are read together when they must be loaded from disk asynchronously. */
const LOADED_KEYS = 16;

/** For this long after sampling, a victim's blocks are assumed to be in the page cache. */
const CACHED_MS = 5000;

/** Measuring a collection's pages stops once they exceed the bytes that must be evicted by this much. */
const EXTRA_MEASURED_BYTES: number = 4 * 1024 * 1024;
/** The number of pages that are measured before yielding to the event loop. */
const PAUSE_EVERY = 512;

type EntryOutcome = 'done' | 'blocked' | 'needs-disk';

export interface PoolEvictorDeps extends SamplerDeps, Pick<EvictionParts, 'actor' | 'expirer'> {
  readonly ledger: SizeLedger;
  /** Like `BackgroundWriter.write`. It also returns false if the settings or the shard's term have changed. */
  write(pool: Pool, shard: Shard, work: () => void): boolean;
  onEvicted(victim: Victim, sizeBytes: number): void;
}

export class PoolEvictor {
  readonly pool: Pool;
  /** The coldness of this node's next victims. 0 if it has found no evictable key, and Infinity before sampling. */
  coldness: number = Infinity;
  /** The highest coldness that another leader has reported, or 0. */
  peerColdness = 0;
  /** The peers whose evictions would reduce the excess. If defined, only their reports count for `peerColdness`. */
  helpers: ReadonlySet<number | undefined> | undefined;
  /** How far eviction lags behind the writes: the excess above `#lowestExcess`, as a fraction of the limit. */
  backlog = 0;
  /** Whether the last step made no progress, for example because its victims were locked. */
  isBlocked = false;
  readonly #deps: PoolEvictorDeps;
  readonly #sampler: VictimSampler;
  readonly #view = new RecordView();
  /** The sampled keys that await eviction, with the coldest last. */
  #victims: Victim[] = [];
  #isEvicting = false;
  /** The baseline of `backlog`: the lowest excess over the limit since the backlog was last reset. */
  #lowestExcess = Infinity;
  #behindSinceMs = Infinity;

  constructor(deps: PoolEvictorDeps, pool: Pool) {
    this.#deps = deps;
    this.#sampler = new VictimSampler(deps, pool.budget);
    this.pool = pool;
  }

  /** Whether this node leads no evictable key, or has found none in the last `MAX_EMPTY_WINDOWS` windows. */
  get isExhausted(): boolean {
    const { isVolatile, led } = this.pool;
    if (isVolatile && !this.#deps.engine.parts.expiries.isDue(Number.MAX_SAFE_INTEGER)) return true;
    return this.#sampler.emptyWindows >= MAX_EMPTY_WINDOWS || !led.some(mayHaveCandidates);
  }

  get isEvicting(): boolean {
    return this.#isEvicting;
  }

  get isBehind(): boolean {
    return this.backlog > BEHIND_BACKLOG;
  }

  /** Whether this node or a peer has keys that it can evict. Writes are throttled only in that case. */
  get canShrink(): boolean {
    return this.peerColdness > 0 || (!this.isBlocked && !this.isExhausted);
  }

  /** Decides whether `step` has work. Once eviction has started, it continues to `HYSTERESIS` below the limit. */
  checkDue(): boolean {
    this.#isEvicting = this.#dueShards().length > 0;
    // Forget samples that found nothing to evict. By the time the pool is full again, it may hold evictable keys, and
    // the old counts would reject writes with OOM.
    if (!this.#isEvicting && this.pool.ledUsages.every(({ bytes, limitBytes }) => bytes <= limitBytes))
      this.#sampler.resetWindowCounts();
    return this.#isEvicting;
  }

  /** Updates `backlog`. With `resetsBacklog`, the current excess was not caused by writes, and becomes the baseline. */
  measureBacklog(resetsBacklog: boolean): void {
    const shareOf = ({ bytes, limitBytes }: Usage): number =>
      bytes > limitBytes ? (bytes - limitBytes) / Math.max(limitBytes, MIN_LIMIT_BYTES) : 0;
    // Include this node's own usage even if it leads nothing. Followers must delay their batches too, because two of
    // them can commit a write without waiting for the leader's disk.
    const excess = Math.max(...this.pool.watchedBy(this.#deps.actor).map(shareOf));
    this.#lowestExcess = resetsBacklog ? excess : Math.min(this.#lowestExcess, excess);
    this.backlog = excess - this.#lowestExcess;
    this.#behindSinceMs = this.isBehind
      ? Math.min(this.#behindSinceMs, this.#deps.ports.clock.monotonicMs())
      : Infinity;
  }

  /** Recomputes `coldness`, which grows as the sampled keys age. */
  measureColdness(): void {
    const { budget, led } = this.pool;
    if (!this.#sampler.isWarm) return;
    // Random policies do not rank keys, so the leader with the most data evicts first.
    if (budget.policy.endsWith('random')) this.coldness = led.reduce((sum, { bytes }) => sum + bytes, 0) / 1024;
    else this.coldness = this.#sampler.cutoff(VICTIM_SHARE.usual);
  }

  /** Evicts the next victims, or samples a window if there are none. Resolves to false if it made no progress. */
  async step(): Promise<boolean> {
    const victim = this.#victims.at(-1);
    if (victim === undefined) return this.#sample();
    if (victim.id !== undefined) victim.pageBytes ??= await this.#measurePages(victim.shard, victim.id);
    const { clock, engine } = this.#deps;
    const evict = (): EntryOutcome => this.#evictFrom(victim.shard, ENTRY_KEYS);
    // Recently sampled blocks are in the page cache, so a blocking read is fast even on a slow disk.
    const mayBlock = clock.wallMs() - victim.sampledMs < CACHED_MS && !engine.parts.dropping.any;
    const outcome = mayBlock ? engine.withLoaded(evict) : evict();
    if (outcome !== 'needs-disk') return outcome === 'done';
    const next = this.#victims.slice(-LOADED_KEYS);
    try {
      await engine.load(
        next.map(({ key }) => key),
        this.#view,
      );
    } catch (error) {
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
      this.#victims.length -= next.length;
      return false;
    }
    return engine.withLoaded(() => this.#evictFrom(victim.shard, LOADED_KEYS)) === 'done';
  }

  async #sample(): Promise<boolean> {
    const sampler = this.#sampler;
    const { usual, max, risesInMs } = VICTIM_SHARE;
    const behindMs = Math.max(0, this.#deps.ports.clock.monotonicMs() - this.#behindSinceMs);
    const share = usual + (max - usual) * Math.min(1, behindMs / risesInMs);
    this.#victims = (await sampler.sample(this.#dueShards(), share, this.isBehind)).reverse();
    if (this.coldness === Infinity) this.measureColdness();
    return sampler.fruitlessWindows < MAX_EMPTY_WINDOWS;
  }

  #dueShards(): Shard[] {
    if (!this.pool.ledUsages.some((usage) => this.#excessBytes(usage) > 0)) return [];
    return this.pool.led.filter((shard) => mayHaveCandidates(shard) && this.#neededBytes(shard) > 0);
  }

  #neededBytes({ usages }: Shard): number {
    let bytes = 0;
    for (const usage of usages) bytes = Math.max(bytes, this.#excessBytes(usage));
    return bytes;
  }

  #excessBytes({ bytes, limitBytes }: Usage): number {
    const margin = this.coldness >= COLD_SHARE * this.peerColdness ? 0 : WARM_MARGIN;
    return bytes - limitBytes * (1 + margin - (this.#isEvicting ? HYSTERESIS : 0));
  }

  /** Evicts up to `maxKeys` of the next victims in one log entry. Stops at a victim from another shard. */
  #evictFrom(shard: Shard, maxKeys: number): EntryOutcome {
    const victims = this.#victims;
    let isBlocked = false;
    const evictSome = (): void => {
      for (let left = maxKeys, victim = victims.at(-1); left > 0; left -= 1, victim = victims.at(-1)) {
        if (victim?.shard !== shard || victim.pageBytes === undefined || this.#neededBytes(shard) <= 0) return;
        if (!this.#evict(victim)) isBlocked = true;
        victims.pop();
      }
    };
    const count = victims.length;
    try {
      if (this.#neededBytes(shard) > 0 && !this.#deps.write(this.pool, shard, evictSome)) isBlocked = true;
    } catch (error) {
      if (error === NEEDS_DISK_ERROR) return 'needs-disk';
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
      victims.pop();
      return 'blocked';
    }
    if (victims.length === count) this.#victims = victims.filter((victim) => victim.shard !== shard);
    return isBlocked ? 'blocked' : 'done';
  }

  /**
   * Evicts a victim, unless it has been written or read since it was sampled. Returns false only if the key is locked.
   * Throws `NEEDS_DISK_ERROR`, or a `Refusal` if the write is rejected.
   */
  #evict(victim: Victim): boolean {
    const { clock, engine, expirer, ledger, recordStore } = this.#deps;
    const { key, shard, stamp, pageBytes = 0 } = victim;
    const view = this.#view;
    // Reserving a stamp can roll writes back, so it comes before the check.
    recordStore.writer.reserveStamps({ logBytes: 0, highest: stamp }, 1);
    const isUnchanged = engine.readForWrite(key, view) && winningSiblingStamp(view.bytes, view.start) === stamp;
    if (!isUnchanged || !winningSiblingIsLive(view.bytes, view.start, clock.wallMs())) return true;
    if (siblingCount(view.bytes, view.start) !== victim.siblings || this.#sampler.wasRead(victim)) return true;
    const recordBytes = key.end - key.start + view.end - view.start + unstoredBytesOf(view.bytes, view.start);
    if (!expirer.evict(key)) return false;
    if (pageBytes > 0) ledger.discountPages(shard, pageBytes);
    this.#deps.onEvicted(victim, recordBytes + pageBytes);
    return true;
  }

  async #measurePages(shard: Shard, id: CollectionId): Promise<number> {
    const { engine } = this.#deps;
    const maxBytes = this.#neededBytes(shard) + EXTRA_MEASURED_BYTES;
    const snapshot = engine.snapshots.takeUncommitted();
    const walk = new RecordWalk(
      engine,
      snapshot,
      keyRangeOfCollectionPages(shard.db, id),
      engine.parts.blocks.uncached,
    );
    let [bytes, records] = [0, 0];
    try {
      for (let more = await walk.begin(); more && bytes < maxBytes; more = walk.nextNow() ?? (await walk.next())) {
        bytes += liveBytesAt(walk);
        records += 1;
        if (records % PAUSE_EVERY === 0) await engine.pause();
      }
    } catch (error) {
      // A damaged collection can be evicted too.
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
    } finally {
      snapshot.close();
    }
    return bytes;
  }
}

function mayHaveCandidates({ bytes, isBarren }: Shard): boolean {
  return bytes > 0 && !isBarren;
}
