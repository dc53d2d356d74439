/**
 * Keeps a node's databases within their budgets (`docs/internals/eviction.md`). The evictor schedules the counting of
 * live bytes, the size reports to peers and the evictions, and throttles writes when eviction cannot keep up.
 *
 * 1. If no database has a budget or a policy, the evictor has no timer, sends no message, and is not called by reads or
 *    writes.
 * 2. Eviction normally runs in the time slices of background expiry. When it falls behind (`PoolEvictor.backlog`), it
 *    runs in every event-loop turn. When it falls further behind, the batches of the commit log are delayed too.
 * 3. Writes fail with OOM only if no key can be evicted.
 */
import { Refusal } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { partitionOf } from '@torc/base/position';
import type { Sibling } from '@torc/base/record/record';
import { runInBackground } from '@torc/storage/background-errors';
import type { EngineKey } from '@torc/storage/key';
import { SHARED_POOL } from '@torc/wire/peer/eviction-messages';
import { LiveBytesReporter } from '@torc/storage/live-bytes';
import type { EvictionParts } from './eviction-parts.ts';
import { BACKGROUND_SLICE_MS } from '../pacing/background-work-pacer.ts';
import type { WriteScope } from '../store/background-writer.ts';
import { sleep } from '../time/sleep.ts';
import { AccessSketch } from './access-sketch.ts';
import { type BudgetStatus, type EvictionStatus, evicts, evictsAnyKey, OVER_BUDGET, ranksByReads } from './budget.ts';
import { type BudgetReport, EvictionTotals, ledSizeOf } from './budget-report.ts';
import { DiskGuard } from './disk-guard.ts';
import { EvictionHorizons } from './eviction-horizons.ts';
import type { EvictionRing, SizeReport } from './eviction-ring.ts';
import type { EvictionSettings, SettingsChange } from './eviction-settings.ts';
import { PoolEvictor, type PoolEvictorDeps } from './pool-evictor.ts';
import { SizeCensus } from './size-census.ts';
import { type Pool, SizeLedger } from './size-ledger.ts';
import { unstoredBytesOf } from './unstored-bytes.ts';

/** The interval of the periodic work (`#tick`) while there are writes. */
const TICK_MS = 100;

/**
 * A member reports the sizes of all shards that it leads every `intervalMs`. Once nothing has changed for `activeMs`,
 * it does so only every `idleIntervalMs`.
 */
const FULL_REPORT = { intervalMs: 1000, activeMs: 3000, idleIntervalMs: 30_000 };

/** The exponential backoff after an eviction step that made no progress. */
const RETRY_MS = { first: 1, max: 500 };
/** Eviction pauses while a commit has been pending for longer than this, unless eviction is behind. */
const SLOW_COMMIT_MS = 250;

/** Writes are delayed above a backlog of `throttles`, and the delay reaches `MAX_DELAY_MS` at `stalls`. */
const BACKLOG = { throttles: 0.04, stalls: 0.08 };
/** The time per event-loop turn that eviction takes while it is behind. */
const CATCH_UP_SLICE_MS = 8;
const MAX_DELAY_MS = 500;

/** Eviction keeps a full cache above this fraction of its limit. */
const NEAR_LIMIT = 0.9;

/** The fraction of `--memory` for the `AccessSketch`. Published in `docs/reference/limits.md`. */
const SKETCH_SHARE = 1 / 32;
/** The half-life of a key's read count, as a multiple of the idle time at which keys are currently evicted. */
const HALF_LIFE_FACTOR = 8;

/** Size reports encode coldness as a fixed-point number with this scale. */
const COLDNESS_SCALE: number = 2 ** 16;

/**
 * After a change of the settings, the reply waits up to this long for the live bytes to be counted. In a small
 * database, the new budget then already applies to the client's next write.
 */
const COUNT_WAIT_MS = 1000;
const COUNT_POLL_MS = 2;

export class Evictor {
  readonly settings: EvictionSettings;
  readonly horizons: EvictionHorizons;
  /** Whether any database has a budget or a policy. Commands check this before `requireRoom` and `noteRead`. */
  isActive = false;
  /** On a ring, passes a read to the key's leader, which chooses the keys to evict. */
  reportRead: ((db: number, bytes: Uint8Array, start: number, end: number) => void) | undefined;
  readonly #deps: EvictionParts;
  readonly #ledger = new SizeLedger();
  readonly #census: SizeCensus;
  readonly #disk: DiskGuard;
  readonly #ignoresExemptions: boolean;
  /** The last size report of each peer. Its shard sizes are kept in the ledger instead. */
  readonly #reports = new Map<number, Omit<SizeReport, 'shards'>>();
  /** Undefined on a standalone node. */
  #ring: EvictionRing | undefined;
  /** The value of `WriteScope.partitions` when the ledger's pools were last rebuilt. */
  #placement: object | undefined;
  #evictors: readonly PoolEvictor[] = [];
  #sketch: AccessSketch | undefined;
  /** The half-life of read counts, by database. Undefined for a database whose policy is neither LRU nor LFU. */
  #halfLivesMs: (number | undefined)[] = [];
  readonly #evicted = new EvictionTotals();
  #state: 'new' | 'open' | 'closed' = 'new';
  #isReviewDue = false;
  #timer: Timer | undefined;
  #stopWatchingWrites: (() => void) | undefined;
  #counting: Promise<void> | undefined;
  #evicting: Promise<void> | undefined;
  #fullReportMs: number = Number.NEGATIVE_INFINITY;
  #changedMs = 0;
  #behindSinceMs = Infinity;
  #wasFull = false;

  constructor(deps: EvictionParts, settings: EvictionSettings) {
    this.#deps = deps;
    this.settings = settings;
    this.horizons = new EvictionHorizons(deps, settings);
    this.#census = new SizeCensus(deps, this.#ledger, () => this.#state === 'closed');
    this.#disk = new DiskGuard(deps, () => this.#ring?.expediteDrops());
    this.#ignoresExemptions = deps.ports.probe.planted('database-without-policy-evicted');
    this.#ledger.onAttention = () => this.#reviewSoon();
    settings.onChange = () => this.#rearrange();
  }

  begin(): void {
    this.#state = 'open';
    this.#rearrange();
  }

  /** Call after `BackgroundWriter.enterRing`. */
  enterRing(ring: EvictionRing): void {
    this.#ring = ring;
    this.#rearrange();
  }

  /** See `EvictionHorizons.isLate`. */
  isLateHint(db: number, hint: Sibling): boolean | undefined {
    return this.horizons.isLate(db, hint, this.#ring);
  }

  status(): EvictionStatus {
    const { actor, buckets } = this.#deps;
    const { settings } = this;
    const liveBytesOf = (db: number | null): BudgetStatus['liveBytes'] => {
      const pool = this.#ledger.pools.find((one) => one.db === db);
      return pool === undefined ? null : Math.max(0, Math.round(pool.usages.get(actor)?.bytes ?? 0));
    };
    const caches = buckets.flatMap(({ db }) => {
      const budget = settings.cacheOf(db);
      return budget === undefined ? [] : [{ db, ...budget, liveBytes: liveBytesOf(db) }];
    });
    return {
      budgets: [{ db: null, ...settings.maxmemory, liveBytes: liveBytesOf(null) }, ...caches],
      databases: this.#ledger.databases.map((one) => ({ db: one.db, liveBytes: this.#ledger.bytesOn(actor, one) })),
      evictedKeys: this.#evicted.keys,
    };
  }

  /** Merges the settings of a majority of the ring into this node's. Resolves to false if too few have replied. */
  async readSettings(): Promise<boolean> {
    return (await this.#ring?.readSettings()) ?? true;
  }

  /**
   * The size to which this node's disk limits the caches, if they have reached it. Undefined if that is no surprise:
   * the limit is above their budgets, or they have none and the limit is above the size of a memtable.
   */
  get diskLimitBytes(): number | undefined {
    const { actor, engine } = this.#deps;
    const isLimited = this.#ledger.pools.some(({ budget, usages }) => {
      const { bytes = 0, limitBytes = Infinity } = usages.get(actor) ?? {};
      return (
        limitBytes < (budget.maxBytes || engine.parts.tables.options.memtableBytes) && bytes >= NEAR_LIMIT * limitBytes
      );
    });
    return isLimited && this.#disk.limitBytes < Infinity ? Math.floor(this.#disk.limitBytes) : undefined;
  }

  budgetReport(): BudgetReport {
    const { actor, ports } = this.#deps;
    const { databases, pools } = this.#ledger;
    const budgets = pools.map((pool) => {
      const { limitBytes } = pool.usageOf(actor);
      return {
        db: pool.db,
        ...pool.budget,
        databases: databases.filter((one) => one.pool === pool).map(({ db }) => db),
        limitBytes: limitBytes === Infinity ? null : limitBytes,
        isEvicting: this.#evictors.some((one) => one.pool === pool && one.isEvicting),
      };
    });
    const sizes = databases.map(ledSizeOf);
    return { actor, timeMs: ports.clock.wallMs(), budgets, sizes, evictions: this.#evicted.list() };
  }

  /** Changes the settings of the whole ring. Resolves to an error message, or to `undefined` on success. */
  async change(change: SettingsChange): Promise<string | undefined> {
    const ring = this.#ring;
    const { clock } = this.#deps.ports;
    const hasMajority = await this.readSettings();
    // A change that cannot be stored still succeeds if it matches the settings, unless these may be out of date.
    const isRedundant = !this.settings.differsFrom(change) && (hasMajority || this.settings.isEmpty);
    if (isRedundant && (!hasMajority || this.#deps.engine.isFull)) return undefined;
    if (!hasMajority) return 'too few members can be reached: nothing was changed';
    await this.settings.change(change);
    if ((await ring?.writeSettings()) === false)
      return 'too few members have stored the change: it takes effect on the others when they can be reached';
    const isCounted = (): boolean => this.#ledger.pools.every(({ led }) => led.every(({ isKnown }) => isKnown));
    for (let ms = 0; ms < COUNT_WAIT_MS && !isCounted(); ms += COUNT_POLL_MS) await sleep(clock, COUNT_POLL_MS);
    return undefined;
  }

  /** Throws a `Refusal` if the database is above its budget, and no key can be evicted for it. */
  requireRoom(db: number): void {
    const database = this.#ledger.of(db);
    const maxBytes = database?.pool.budget.maxBytes ?? 0;
    if (database === undefined || maxBytes === 0 || database.pool.budget.policy.startsWith('allkeys')) return;
    if (!database.ledUsages.some(({ bytes }) => bytes > maxBytes)) return;
    if (!this.#canEvictFrom(database.pool))
      throw new Refusal('memory-full', OVER_BUDGET + this.#deps.advice.overBudget);
  }

  /**
   * Whether a value may be written without its leader, which cannot reject it later. This adds the node's undelivered
   * `hints` to the sizes that the leaders last reported.
   */
  hasRoomForHint(key: EngineKey, hasExpiry: boolean, hints: { liveBytesOf(db: number): number }): boolean {
    const database = this.#ledger.of(key.bucket);
    if (database === undefined) return true;
    const { bits, pool, shards } = database;
    if (pool.budget.maxBytes === 0 || evictsAnyKey(pool.budget) || (pool.isVolatile && hasExpiry)) return true;
    let roomBytes = pool.budget.maxBytes;
    for (const other of this.#ledger.databases) if (other.pool === pool) roomBytes -= hints.liveBytesOf(other.db);
    const usages = shards[partitionOf(key.position, bits)]?.usages ?? [];
    return usages.every(({ bytes }) => bytes <= roomBytes) || this.#canEvictFrom(pool);
  }

  /** Whether two databases count against the same budget, or both against none. */
  shareBudget(db: number, other: number): boolean {
    return this.#ledger.of(db)?.pool === this.#ledger.of(other)?.pool;
  }

  /** Records a client's read of a key, whether or not the key exists. */
  noteRead(db: number, bytes: Uint8Array, start: number, end: number): void {
    const halfLifeMs = this.#halfLivesMs[db];
    if (halfLifeMs !== undefined) this.#sketch?.add(db, bytes, start, end, this.#deps.clock.wallMs(), halfLifeMs);
  }

  /** Call after `noteRead` if this node may have served the read as a follower. */
  noteReplicaRead(db: number, bytes: Uint8Array, start: number, end: number): void {
    if (this.#halfLivesMs[db] !== undefined) this.reportRead?.(db, bytes, start, end);
  }

  /** Records a client's write of a key. Only LFU needs this: LRU takes the time of the last write from the record. */
  noteWrite(db: number, bytes: Uint8Array, start: number, end: number): void {
    if (this.#ledger.of(db)?.pool.countsWrites === true) this.noteRead(db, bytes, start, end);
  }

  /** Returns a key's read count and idle time on this node, or `undefined` unless its policy is LRU or LFU. */
  readsOf(db: number, key: Uint8Array): Pick<AccessSketch, 'reads' | 'idleMs'> | undefined {
    if (this.#halfLivesMs[db] === undefined) return undefined;
    this.#sketch?.find(db, key, 0, key.length, this.#deps.clock.wallMs());
    return this.#sketch;
  }

  /** Call when this node gains or loses a leadership, and when a peer connects, catches up or disconnects. */
  onRingChange(): void {
    // Send a full report at once. A returning peer may soon become a leader, and would evict based on outdated sizes.
    this.#fullReportMs = Number.NEGATIVE_INFINITY;
    this.#tickSoon(0);
  }

  /** Call in each round of gossip. */
  onRound(): void {
    if (!this.isActive) return;
    const nowMs = this.#deps.ports.clock.monotonicMs();
    if (this.#placement !== this.#scope.partitions) this.#changedMs = nowMs;
    const isIdle = nowMs - this.#changedMs > FULL_REPORT.activeMs;
    if (!isIdle || nowMs - this.#fullReportMs >= FULL_REPORT.idleIntervalMs) this.#tick();
  }

  /** Call when a log batch was rolled back. The ledger has already counted its writes, so it must count again. */
  onRefused(): void {
    this.#ledger.recountAll();
    this.#tickSoon();
  }

  /** See `SizeLedger.flushed`. */
  onFlush(db: number, position: number): void {
    if (!this.isActive) return;
    if (this.#placement === this.#scope.partitions) this.#ledger.followTerms(this.#scope);
    else this.#arrange();
    this.#ledger.flushed(db, position);
    this.#tickSoon(0);
  }

  receive(from: number, { shards, ...rest }: SizeReport): void {
    if (!this.isActive) return;
    this.#reports.set(from, rest);
    for (const size of shards) {
      const database = this.#ledger.of(size.db);
      const wasKnown = database?.shards[size.index]?.isKnown === true;
      if (this.#ledger.adopt(from, size) !== 0 && !wasKnown)
        this.#evictors.find(({ pool }) => pool === database?.pool)?.measureBacklog(true);
    }
    this.#reviewSoon();
  }

  /** Stops counting and evicting. Resolves when neither is reading a table any more. */
  async close(): Promise<void> {
    this.#state = 'closed';
    this.reportRead = undefined;
    this.#timer?.cancel();
    this.#deps.engine.extraDelayMs = 0;
    await Promise.all([this.#counting, this.#evicting]);
  }

  get #scope(): WriteScope {
    return this.#deps.backgroundWriter.scope;
  }

  #canEvictFrom(pool: Pool): boolean {
    const evictor = this.#evictors.find((one) => one.pool === pool);
    return evictor !== undefined && (evictor.peerColdness > 0 || !evictor.isExhausted);
  }

  /** Follows changes of placement and leadership, checks the disk, and starts any counting or report that is due. */
  #tick(): void {
    if (!this.isActive || this.#state !== 'open') return;
    const { actor, collector, engine, ports } = this.#deps;
    const [ledger, ring] = [this.#ledger, this.#ring];
    if (this.#placement === this.#scope.partitions) ledger.followTerms(this.#scope);
    else this.#arrange();
    // While the disk is full, compaction drops expired values without a write, so the ledger misses them.
    if (this.#wasFull && !engine.isFull) ledger.recountAll();
    this.#wasFull = engine.isFull;
    if (collector.isIdle) ledger.endDiscounts();
    const isKnown = ledger.databases.every(({ shards }) => shards.every((shard) => shard.isKnown));
    this.#disk.check(isKnown ? ledger.evictableBytesOn(actor) : undefined);
    for (const evictor of this.#evictors) {
      this.#updateHalfLives(evictor);
      evictor.helpers = ledger.leadersOfExcess(actor, evictor.pool);
    }
    if (this.#counting === undefined && this.#census.isDue) this.#counting = this.#inBackground(() => this.#count());
    this.#review();
    if (this.#disk.isCompacting || engine.isFull) this.#tickSoon();
    if (ring === undefined) return;
    this.horizons.raiseIfDue(ring, (db) => ledger.of(db)?.pool.usages.get(actor)?.bytes ?? 0);
    if (ports.clock.monotonicMs() - this.#fullReportMs >= FULL_REPORT.intervalMs) this.#report(true);
  }

  #rearrange(): void {
    if (this.#state !== 'open') return;
    this.#arrange();
    this.#tick();
    this.#tickSoon();
  }

  /** Rebuilds the pools and their evictors from the current settings and placement. */
  #arrange(): void {
    const { buckets, engine, random } = this.#deps;
    const ledger = this.#ledger;
    const numbers = buckets.map(({ db }) => db).sort((a, b) => a - b);
    const { maxmemory } = this.settings;
    ledger.arrange(
      numbers,
      this.#ignoresExemptions ? { maxmemory, cacheOf: () => undefined } : this.settings,
      this.#scope,
    );
    this.#placement = this.#scope.partitions;
    this.isActive = ledger.pools.length > 0;
    this.#stopWatchingWrites?.();
    this.#stopWatchingWrites = this.isActive ? engine.beforeBatch(() => this.#tickSoon()) : undefined;
    const reporter = this.isActive ? new LiveBytesReporter(ledger.resized.bind(ledger), unstoredBytesOf) : undefined;
    engine.setLiveBytesReporter(reporter);
    engine.extraDelayMs = 0;
    const deps = this.#poolEvictorDeps();
    this.#evictors = ledger.pools.filter(({ budget }) => evicts(budget)).map((pool) => new PoolEvictor(deps, pool));
    this.#disk.guard(ledger.databases.filter(({ pool }) => evicts(pool.budget)).map(({ db }) => db));
    this.#halfLivesMs = [];
    for (const { db, pool } of ledger.databases) if (ranksByReads(pool.budget)) this.#halfLivesMs[db] = Infinity;
    if (this.#halfLivesMs.length === 0) this.#sketch = undefined;
    else this.#sketch ??= new AccessSketch(SKETCH_SHARE * engine.parts.memoryBytes, random.uint32());
    engine.lendMemory(this.#sketch?.sizeBytes ?? 0);
  }

  #poolEvictorDeps(): PoolEvictorDeps {
    const { backgroundWriter, ports } = this.#deps;
    return {
      ...this.#deps,
      ledger: this.#ledger,
      sketch: () => this.#sketch,
      write: (pool, { partition, term }, work) => {
        const scope = this.#scope;
        const isCurrent = this.#placement === scope.partitions && this.#ledger.pools.includes(pool);
        const mayWrite =
          this.#state === 'open' && this.#ring?.hasSettings !== false && term === scope.termOf(partition);
        return isCurrent && mayWrite && backgroundWriter.write(partition, work);
      },
      onEvicted: (victim, sizeBytes) => {
        const { key, id } = victim;
        this.#evicted.add(victim, sizeBytes);
        this.horizons.noteTombstone(key.bucket, key.end - key.start);
        ports.probe.reached(id === undefined ? 'eviction: key evicted' : 'eviction: paged collection evicted');
      },
    };
  }

  /** Recomputes a pool's coldness, and from it the half-life of the read counts in its databases. */
  #updateHalfLives(evictor: PoolEvictor): void {
    evictor.measureColdness();
    for (const { db, pool } of this.#ledger.databases) {
      if (pool === evictor.pool && ranksByReads(pool.budget))
        this.#halfLivesMs[db] = HALF_LIFE_FACTOR * evictor.coldness || Infinity;
    }
  }

  #tickSoon(delayMs = TICK_MS): void {
    if (!this.isActive || this.#state !== 'open' || (this.#timer !== undefined && delayMs > 0)) return;
    this.#timer?.cancel();
    this.#timer = this.#deps.ports.clock.setTimer(delayMs, () => {
      this.#timer = undefined;
      this.#changedMs = this.#deps.ports.clock.monotonicMs();
      this.#tick();
    });
  }

  #reviewSoon(): void {
    if (this.#isReviewDue) return;
    this.#isReviewDue = true;
    this.#deps.ports.clock.onTurnEnd(() => {
      this.#isReviewDue = false;
      this.#review();
    });
  }

  /**
   * Recomputes the limits, the backlogs and the write delay, sends a report if one is due, and starts evicting if
   * needed. Pass `resetsBacklog` if sizes have changed for another reason than writes.
   */
  #review(resetsBacklog = false): void {
    if (!this.isActive || this.#state !== 'open') return;
    const diskLimitOf = (actor: number): number =>
      actor === this.#deps.actor ? this.#disk.limitBytes : (this.#reportOf(actor)?.diskLimitBytes ?? Infinity);
    this.#ledger.setLimits(this.#deps.actor, diskLimitOf);
    for (const evictor of this.#evictors) {
      evictor.peerColdness = this.#peerColdnessOf(evictor);
      // If no leader can evict anything, the backlog is reset, because it would otherwise delay writes forever.
      evictor.measureBacklog(resetsBacklog || (evictor.peerColdness === 0 && evictor.isExhausted));
    }
    this.#throttle();
    if (this.#ledger.isReportDue || resetsBacklog) this.#report(false);
    if (this.#evicting === undefined && this.#evictors.some((evictor) => evictor.checkDue()))
      this.#evicting = this.#inBackground(() => this.#evict());
  }

  #reportOf(actor: number): Omit<SizeReport, 'shards'> | undefined {
    return this.#ring?.isUp(actor) === true ? this.#reports.get(actor) : undefined;
  }

  /** Returns the highest coldness among the reachable peers whose evictions would reduce the pool's excess, or 0. */
  #peerColdnessOf({ helpers, pool: { db } }: PoolEvictor): number {
    let highest = 0;
    for (const actor of this.#reports.keys()) {
      if (helpers?.has(actor) === false) continue;
      const reported = this.#reportOf(actor)?.pools.find((pool) => pool.db === (db ?? SHARED_POOL));
      highest = Math.max(highest, (reported?.coldness ?? 0) / COLDNESS_SCALE);
    }
    return highest;
  }

  /**
   * Sets the delay of log batches from the backlog and the disk pressure. The delay never exceeds the time for which
   * the pressure has lasted, so a brief spike, such as one large value, causes only a short delay.
   */
  #throttle(): void {
    const { engine, ports } = this.#deps;
    const nowMs = ports.clock.monotonicMs();
    const shrinking = this.#evictors.filter((evictor) => evictor.isBehind && evictor.canShrink);
    const backlog = Math.max(0, ...shrinking.map((evictor) => evictor.backlog));
    const pressure = Math.max(
      this.#disk.pressure,
      (backlog - BACKLOG.throttles) / (BACKLOG.stalls - BACKLOG.throttles),
    );
    this.#behindSinceMs = pressure > 0 ? Math.min(this.#behindSinceMs, nowMs) : Infinity;
    const delayMs = Math.min(MAX_DELAY_MS * Math.min(pressure, 1) ** 2, 1 + nowMs - this.#behindSinceMs);
    engine.extraDelayMs = pressure > 0 ? delayMs : 0;
    if (pressure > 0) this.#tickSoon();
  }

  #report(isFull: boolean): void {
    const shards = this.#ledger.takeSizes(isFull);
    const ring = this.#ring;
    if (ring === undefined) return;
    if (isFull) this.#fullReportMs = this.#deps.ports.clock.monotonicMs();
    const pools = this.#evictors.map((evictor) => {
      const { coldness, pool } = evictor;
      const scaled = coldness === Infinity ? 1 : Math.max(1, toSafeInteger(coldness * COLDNESS_SCALE));
      return { db: pool.db ?? SHARED_POOL, coldness: evictor.isExhausted ? 0 : scaled };
    });
    ring.send({ diskLimitBytes: toSafeInteger(this.#disk.limitBytes), pools, shards });
  }

  /** Starts `work` in a microtask, so that the caller has stored the promise before `work` can clear that field. */
  #inBackground(work: () => Promise<void>): Promise<void> {
    return runInBackground(this.#deps.ports.clock, Promise.resolve().then(work));
  }

  async #count(): Promise<void> {
    try {
      await this.#census.run(this.#deps.actor, () => this.#review(true));
    } finally {
      this.#counting = undefined;
      this.#tickSoon();
    }
  }

  async #evict(): Promise<void> {
    const { pacer, ports } = this.#deps;
    let [beganMs, retryMs, turn] = [ports.clock.monotonicMs(), RETRY_MS.first, 0];
    try {
      for (let due = this.#due(); due.length > 0; due = this.#due()) {
        const evictor = due[(turn += 1) % due.length] as PoolEvictor;
        const [hadSampled, wasExhausted] = [evictor.coldness !== Infinity, evictor.isExhausted];
        const hasProgressed = !this.#mustWait(evictor) && (await evictor.step());
        evictor.isBlocked = !hasProgressed;
        if (hadSampled !== (evictor.coldness !== Infinity) || wasExhausted !== evictor.isExhausted) this.#report(false);
        const pause = hasProgressed ? this.#pace(beganMs, due) : sleep(ports.clock, retryMs);
        retryMs = hasProgressed ? RETRY_MS.first : Math.min(2 * retryMs, RETRY_MS.max);
        if (pause === undefined) continue;
        await pause;
        beganMs = ports.clock.monotonicMs();
      }
      pacer.worked('expiry', beganMs);
    } finally {
      this.#evicting = undefined;
      this.#tickSoon();
    }
  }

  #due(): PoolEvictor[] {
    this.#review();
    return this.#state === 'open' ? this.#evictors.filter((evictor) => evictor.checkDue()) : [];
  }

  /**
   * Whether eviction must pause for a slow commit or for a flush. A full disk allows no flush, so eviction then
   * continues up to the memtables' hard limit.
   */
  #mustWait({ isBehind }: PoolEvictor): boolean {
    const { engine, pacer, ports } = this.#deps;
    if (!isBehind && ports.clock.monotonicMs() - pacer.committingSinceMs > SLOW_COMMIT_MS) return true;
    return engine.isFull ? engine.isOverHardLimit : engine.isMemoryFull;
  }

  /** If the time slice is used up, returns a promise that resolves when the next one begins. */
  #pace(beganMs: number, due: readonly PoolEvictor[]): Promise<void> | undefined {
    const { engine, pacer, ports } = this.#deps;
    const isBehind = due.some((evictor) => evictor.isBehind);
    const usedMs = ports.clock.monotonicMs() - beganMs;
    if (usedMs < (isBehind ? CATCH_UP_SLICE_MS : BACKGROUND_SLICE_MS) && !ports.probe.cruel('eviction-pauses'))
      return undefined;
    if (isBehind) return engine.pause();
    pacer.worked('expiry', beganMs);
    return pacer.slice('expiry');
  }
}

function toSafeInteger(value: number): number {
  return Math.min(Math.round(value), Number.MAX_SAFE_INTEGER);
}
