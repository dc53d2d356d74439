/**
 * Tracks the live bytes of the databases that have a budget or a policy (`docs/internals/eviction.md#live-bytes`).
 *
 * 1. A *shard* is the part of a database in one partition. Its leader counts its size once per term (`size-census.ts`),
 *    and then adds the effect of every write. Other nodes use the size that the leader last reported.
 * 2. A *pool* is a set of databases that share a budget. A member's *usage* of a pool is the total size of the shards
 *    of which it has a replica. Every node can therefore compute the usage of all members.
 * 3. The pages of an evicted collection are subtracted at once, although the page collector frees them only later.
 */
import { partitionOf } from '@torc/base/position';
import { databaseOfBucket, isCollectionPageBucket, isDataBucket } from '@torc/storage/key';
import type { ShardSize } from '@torc/wire/peer/eviction-messages';
import { type Budget, evicts, isVolatile } from './budget.ts';
import type { WriteScope } from '../store/background-writer.ts';
import type { EvictionSettings } from './eviction-settings.ts';

export const POSITIONS: number = 2 ** 32;

/** A leader sends a report at once when its sizes have changed by this fraction of the lowest limit. */
const REPORT_SHARE = 1 / 200;
const MIN_REPORT_BYTES = 256;

export interface Usage {
  readonly actor: number;
  bytes: number;
  /** The budget, or less if the member's disk is too small for it. Infinity if there is no limit. */
  limitBytes: number;
}

export class Pool {
  /** Null for `maxmemory`. */
  readonly db: number | null;
  readonly budget: Budget;
  readonly isVolatile: boolean;
  /** Whether a write adds to a key's read count. */
  readonly countsWrites: boolean;
  readonly usages: Map<number, Usage> = new Map();
  /** The shards that this node leads. */
  led: readonly Shard[] = [];
  /** The live bytes and limit of each member that has a replica of a shard that this node leads. */
  ledUsages: readonly Usage[] = [];

  constructor(db: number | null, budget: Budget) {
    this.db = db;
    this.budget = budget;
    this.isVolatile = isVolatile(budget);
    this.countsWrites = budget.policy.endsWith('lfu');
  }

  usageOf(actor: number): Usage {
    return this.usages.getOrInsert(actor, { actor, bytes: 0, limitBytes: this.budget.maxBytes || Infinity });
  }

  /** Returns the usages whose limits this node enforces: `ledUsages`, and the usage of this node (`actor`) itself. */
  watchedBy(actor: number): readonly Usage[] {
    const own = this.usageOf(actor);
    return this.ledUsages.includes(own) ? this.ledUsages : [...this.ledUsages, own];
  }
}

export class Shard {
  readonly db: number;
  readonly index: number;
  /** The shard's ring positions: `from` is inclusive, and `to` exclusive. */
  readonly from: number;
  readonly to: number;
  partition = -1;
  usages: readonly Usage[] = [];
  bytes = 0;
  /** Whether `bytes` is based on a complete count, by this or an earlier leader. Otherwise it is an underestimate. */
  isKnown = false;
  isReported = false;
  /** The peer that last reported the size. */
  reporter: number | undefined;
  /** This node's term as the shard's leader, or `undefined`. The fields below are valid only while it is defined. */
  term: object | undefined;
  /** The positions below `countedTo` have been counted in this term. `countedBytes` is their current size. */
  countedTo = 0;
  countedBytes = 0;
  /**
   * The size of evicted collections' pages that are not freed yet. It is part of `countedBytes`, but not of `bytes`.
   */
  evictedPageBytes = 0;
  /** Whether the sampler's last full pass over the shard found no evictable key, and none has been written since. */
  isBarren = false;
  /** Whether the sampler's current pass has found an evictable key, or may have missed one. */
  hasCandidate = false;

  constructor(db: number, bits: number, index: number) {
    this.db = db;
    this.index = index;
    this.from = index * 2 ** (32 - bits);
    this.to = this.from + 2 ** (32 - bits);
  }
}

export interface MeteredDatabase {
  readonly db: number;
  readonly bits: number;
  readonly pool: Pool;
  readonly shards: readonly Shard[];
  /** Like `Pool.ledUsages`, for the shards of this database. */
  ledUsages: readonly Usage[];
}

export class SizeLedger {
  /** Called, possibly in the middle of a write, when a limit is exceeded or a report is due. */
  onAttention: () => void = () => {};
  pools: readonly Pool[] = [];
  databases: readonly MeteredDatabase[] = [];
  /** Indexed by database. */
  #byNumber: (MeteredDatabase | undefined)[] = [];
  #unreportedBytes = 0;
  #reportBytes = Infinity;

  of(db: number): MeteredDatabase | undefined {
    return this.#byNumber[db];
  }

  get isReportDue(): boolean {
    return Math.abs(this.#unreportedBytes) >= this.#reportBytes;
  }

  /** Rebuilds the pools after a change of settings or placement. A shard keeps its size if its range is unchanged. */
  arrange(
    numbers: readonly number[],
    settings: Pick<EvictionSettings, 'maxmemory' | 'cacheOf'>,
    scope: WriteScope,
  ): void {
    const shared = new Pool(null, settings.maxmemory);
    const old = this.#byNumber;
    this.#byNumber = [];
    this.databases = numbers.flatMap((db) => {
      const own = settings.cacheOf(db);
      const pool = own === undefined ? shared : new Pool(db, own);
      if (pool.budget.maxBytes === 0 && !evicts(pool.budget)) return [];
      const bits = scope.partitions.bitsOfDatabase(db);
      const kept = old[db]?.bits === bits ? old[db].shards : undefined;
      const shards = kept ?? Array.from({ length: 2 ** bits }, (_, index) => new Shard(db, bits, index));
      for (const shard of shards) place(shard, pool, scope);
      return [(this.#byNumber[db] = { db, bits, pool, shards, ledUsages: [] })];
    });
    this.pools = [...new Set(this.databases.map(({ pool }) => pool))];
    this.followTerms(scope);
    this.#listLed();
  }

  /** Updates which shards this node leads. A shard whose term has changed must be counted again. */
  followTerms(scope: WriteScope): void {
    let hasChanged = false;
    for (const { shards } of this.databases) {
      for (const shard of shards) {
        if (shard.term === scope.termOf(shard.partition)) continue;
        shard.term = scope.termOf(shard.partition);
        restartCount(shard);
        hasChanged = true;
      }
    }
    if (hasChanged) this.#listLed();
  }

  /** Restarts all counts. Call it when records have changed without a call of `resized`, as in a rollback. */
  recountAll(): void {
    for (const { led } of this.pools) for (const shard of led) restartCount(shard);
  }

  /** Call when this node has flushed the shard at this position. Hidden records count as freed at once. */
  flushed(db: number, position: number): void {
    const database = this.#byNumber[db];
    const shard = database?.shards[partitionOf(position, database.bits)];
    if (shard?.term === undefined) return;
    // A step of the census may still be reading a snapshot from before the flush. Restarting the count discards it.
    restartCount(shard);
    shard.isKnown = true;
    this.add(shard, -shard.bytes);
  }

  /** Applies the effect of one write. This is the listener of the engine's `LiveBytesReporter`. */
  resized(bucket: number, position: number, deltaBytes: number, hasExpiry: boolean): void {
    const database = this.#byNumber[databaseOfBucket(bucket)];
    const shard = database?.shards[partitionOf(position, database.bits)];
    if (database === undefined || shard?.term === undefined || !isDataBucket(bucket)) return;
    if (position < shard.countedTo) shard.countedBytes += deltaBytes;
    if (hasExpiry || (deltaBytes > 0 && !database.pool.isVolatile)) {
      shard.isBarren = false;
      shard.hasCandidate = true;
    }
    if (deltaBytes >= 0 || shard.evictedPageBytes === 0 || !isCollectionPageBucket(bucket))
      return this.add(shard, deltaBytes);
    // A page was freed. If it belonged to an evicted collection, `discountPages` has already subtracted it.
    const settledBytes = Math.min(shard.evictedPageBytes, -deltaBytes);
    shard.evictedPageBytes -= settledBytes;
    this.add(shard, deltaBytes + settledBytes);
  }

  /** Changes the size of a shard that this node leads. */
  add(shard: Shard, deltaBytes: number): void {
    let isOver = false;
    shard.bytes += deltaBytes;
    shard.isReported = false;
    for (const usage of shard.usages) {
      usage.bytes += deltaBytes;
      if (usage.bytes > usage.limitBytes) isOver = true;
    }
    this.#unreportedBytes += deltaBytes;
    if (isOver || this.isReportDue) this.onAttention();
  }

  /** Subtracts the pages of a collection whose head has just been evicted, before the page collector frees them. */
  discountPages(shard: Shard, pageBytes: number): void {
    shard.evictedPageBytes += pageBytes;
    this.add(shard, -pageBytes);
  }

  /**
   * Reverts the remaining discounts. Call it while the page collector is idle: the pages of all evicted collections
   * have then been freed, so any remainder would hide live data.
   */
  endDiscounts(): void {
    for (const { led } of this.pools) {
      for (const shard of led) {
        if (shard.evictedPageBytes > 0) this.discountPages(shard, -shard.evictedPageBytes);
      }
    }
  }

  /** Returns the sizes of the shards that this node leads: all, or those that have changed since the last call. */
  takeSizes(all: boolean): ShardSize[] {
    const sizes: ShardSize[] = [];
    this.#unreportedBytes = 0;
    for (const shard of this.pools.flatMap(({ led }) => led)) {
      if (shard.isReported && !all) continue;
      const { db, index, isKnown } = shard;
      shard.isReported = true;
      sizes.push({ db, bits: this.of(db)?.bits ?? 0, index, bytes: Math.max(0, Math.round(shard.bytes)), isKnown });
    }
    return sizes;
  }

  /** Applies a size that a peer has reported, and returns the difference. A size for another layout is ignored. */
  adopt(from: number, { db, bits, index, bytes, isKnown }: ShardSize): number {
    const shard = this.of(db)?.bits === bits ? this.of(db)?.shards[index] : undefined;
    if (shard === undefined || shard.term !== undefined) return 0;
    shard.reporter = from;
    // A leader that is still counting underestimates, so its report must not lower a known size.
    const deltaBytes = isKnown || !shard.isKnown ? bytes - shard.bytes : Math.max(0, bytes - shard.bytes);
    shard.isKnown ||= isKnown;
    shard.bytes += deltaBytes;
    for (const usage of shard.usages) usage.bytes += deltaBytes;
    return deltaBytes;
  }

  /**
   * Finds the members in `pool.watchedBy(actor)` that are above their limits, and returns the peers that lead a shard
   * stored on one of them. Only those peers' evictions reduce the excess. Returns `undefined` if there is no excess.
   */
  leadersOfExcess(actor: number, pool: Pool): ReadonlySet<number | undefined> | undefined {
    const over = new Set(pool.watchedBy(actor).filter(({ bytes, limitBytes }) => bytes > limitBytes));
    if (over.size === 0) return undefined;
    const leaders = new Set<number | undefined>();
    for (const { shards } of this.databases.filter((database) => database.pool === pool)) {
      for (const { bytes, reporter, term, usages } of shards)
        if (term === undefined && bytes > 0 && usages.some((usage) => over.has(usage))) leaders.add(reporter);
    }
    return leaders;
  }

  /** The live bytes of a database on one member. */
  bytesOn(actor: number, { shards, pool }: MeteredDatabase): number {
    const usage = pool.usages.get(actor);
    const held = shards.filter(({ usages }) => usage !== undefined && usages.includes(usage));
    return Math.max(0, Math.round(held.reduce((sum, { bytes }) => sum + bytes, 0)));
  }

  /** The live bytes on one member in all pools that have an eviction policy. */
  evictableBytesOn(actor: number): number {
    return this.pools.reduce((sum, pool) => sum + (evicts(pool.budget) ? (pool.usages.get(actor)?.bytes ?? 0) : 0), 0);
  }

  /**
   * Sets each limit to the lower of the pool's budget and its part of the member's disk. If the disk cannot hold all
   * evictable data, it is divided in proportion to the pools' current sizes.
   */
  setLimits(actor: number, diskLimitOf: (actor: number) => number): void {
    let lowestBytes = Infinity;
    for (const pool of this.pools) {
      const { budget } = pool;
      for (const usage of pool.watchedBy(actor)) {
        const diskBytes = evicts(budget) ? diskLimitOf(usage.actor) : Infinity;
        const usedBytes = this.evictableBytesOn(usage.actor);
        const shareBytes =
          usedBytes > diskBytes ? (usage.bytes * diskBytes) / usedBytes : usage.bytes + diskBytes - usedBytes;
        usage.limitBytes = Math.min(budget.maxBytes || Infinity, shareBytes);
        lowestBytes = Math.min(lowestBytes, usage.limitBytes);
      }
    }
    this.#reportBytes = Math.max(MIN_REPORT_BYTES, lowestBytes * REPORT_SHARE);
  }

  #listLed(): void {
    for (const pool of this.pools) pool.led = [];
    for (const database of this.databases) {
      const led = database.shards.filter(({ term }) => term !== undefined);
      database.ledUsages = usagesOf(led);
      database.pool.led = [...database.pool.led, ...led];
    }
    for (const pool of this.pools) pool.ledUsages = usagesOf(pool.led);
  }
}

function place(shard: Shard, pool: Pool, { partitions }: WriteScope): void {
  shard.partition = partitions.at(shard.db, shard.from) as number;
  shard.usages = partitions.replicasOf(shard.partition).map((actor) => pool.usageOf(actor));
  for (const usage of shard.usages) usage.bytes += shard.bytes;
  // The policy may have changed, and with it the set of evictable keys.
  shard.isBarren = false;
  shard.hasCandidate = true;
}

function restartCount(shard: Shard): void {
  shard.countedTo = shard.from;
  shard.countedBytes = 0;
  shard.evictedPageBytes = 0;
  shard.isBarren = false;
  shard.hasCandidate = true;
}

function usagesOf(shards: readonly Shard[]): Usage[] {
  return [...new Set(shards.flatMap(({ usages }) => usages))];
}
