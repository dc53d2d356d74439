/**
 * Lets a ring purge the tombstones of a cache without waiting for every member
 * (`docs/internals/eviction.md#tombstones`). Each database has an *eviction horizon*: a timestamp up to which its
 * tombstones may be purged, even if older hints have not been delivered yet.
 *
 * 1. The horizon rises only under an `allkeys` policy, and only after evictions have written many tombstones.
 * 2. Compaction uses only a horizon that this node has stored durably.
 * 3. A hint that is older than the horizon is merged as a tombstone, as if it had been written and evicted at once. It
 *    therefore cannot resurrect a key whose tombstone has been purged.
 * 4. Rule 3 outlasts the policy, because the purged tombstones do not come back. The horizon then stays at least
 *    `LAG_MS` before the removal, and a hint's age is corrected for a slow clock. A later write is therefore kept.
 */
import { HYBRID_CLOCK_STAMPS_PER_MS, nodeOfDot } from '@torc/base/record/dot';
import { lastWriteWinsStamp, type Sibling } from '@torc/base/record/record';
import { runInBackground } from '@torc/storage/background-errors';
import { minGarbageBytesToReclaim } from '@torc/storage/background/space-budget';
import type { EvictionParts } from './eviction-parts.ts';
import { evictsAnyKey } from './budget.ts';
import { TOMBSTONE_BYTES } from './disk-guard.ts';
import type { EvictionRing } from './eviction-ring.ts';
import type { EvictionSettings } from './eviction-settings.ts';

/** How far the horizon stays behind the current time. Hints that arrive within this delay are merged normally. */
const LAG_MS = 5000;
const MIN_INTERVAL_MS = 2000;

/** The horizon rises once this node has written tombstones of this fraction of the live bytes. */
const TOMBSTONE_SHARE = 1 / 32;

type Deps = Pick<EvictionParts, 'ports' | 'clock' | 'engine' | 'recordStore' | 'backgroundWriter' | 'buckets'>;

export class EvictionHorizons {
  readonly #deps: Deps;
  readonly #settings: EvictionSettings;
  readonly #mergesLateHints: boolean;
  readonly #endsWithPolicy: boolean;
  /** The size of the tombstones that were noted since the horizon last rose, by database. */
  readonly #tombstoneBytes = new Map<number, number>();
  #raisedMs: number = Number.NEGATIVE_INFINITY;

  constructor(deps: Deps, settings: EvictionSettings) {
    this.#deps = deps;
    this.#settings = settings;
    this.#mergesLateHints = deps.ports.probe.planted('evicted-key-returns');
    this.#endsWithPolicy = deps.ports.probe.planted('horizon-ends-with-policy');
  }

  /** Whether a hint must be merged as a tombstone. Returns `undefined` while its author's clock is being measured. */
  isLate(db: number, hint: Sibling, ring: EvictionRing | undefined): boolean | undefined {
    const marginStamps = this.#settings.horizonOf(db) - lastWriteWinsStamp(hint);
    if (marginStamps < 0 || this.#mergesLateHints) return false;
    if (this.#isCache(db)) return true;
    if (this.#endsWithPolicy) return false;
    const lagMs = ring === undefined ? 0 : ring.clockLagMsOf(nodeOfDot(hint.dot));
    return lagMs === undefined ? undefined : lagMs * HYBRID_CLOCK_STAMPS_PER_MS <= marginStamps;
  }

  /** Returns the durable horizon of each database for compaction, or `undefined` if no database has one. */
  forPurging(): Record<number, number> | undefined {
    const horizons = this.#deps.buckets.map(
      ({ db }) => [db, this.#isCache(db) ? this.#settings.durableHorizonOf(db) : 0] as const,
    );
    return horizons.some(([, stamp]) => stamp > 0) ? Object.fromEntries(horizons) : undefined;
  }

  /**
   * Returns the databases whose tombstones may be purged ahead of the ring's horizon. Replicas purge at different
   * times, so comparisons must ignore these databases' tombstones.
   */
  purgingEarly(): number[] {
    return this.#deps.buckets.map(({ db }) => db).filter((db) => this.#mayRise(db) || this.#settings.horizonOf(db) > 0);
  }

  /** Call for an eviction, and for a deletion of a missing key, which a cache gets with most invalidations. */
  noteTombstone(db: number, keyBytes: number): void {
    this.#tombstoneBytes.set(db, (this.#tombstoneBytes.get(db) ?? 0) + TOMBSTONE_BYTES + keyBytes);
  }

  raiseIfDue(ring: EvictionRing, liveBytesOf: (db: number) => number): void {
    const { engine, ports } = this.#deps;
    const nowMs = ports.clock.monotonicMs();
    if (nowMs - this.#raisedMs < MIN_INTERVAL_MS) return;
    const minBytes = minGarbageBytesToReclaim(engine.parts.tables.options);
    const isDue = (db: number, bytes: number): boolean =>
      bytes >= Math.max(minBytes, TOMBSTONE_SHARE * liveBytesOf(db)) || ports.probe.cruel('horizon-rises-early');
    const due = [...this.#tombstoneBytes]
      .filter(([db, bytes]) => this.#mayRise(db) && isDue(db, bytes))
      .map(([db]) => db);
    if (due.length === 0) return;
    this.#raisedMs = nowMs;
    void runInBackground(ports.clock, this.#raise(due, ring));
  }

  /** Another member's clock must confirm the time, because a horizon in the future would discard every hint. */
  async #raise(databases: readonly number[], ring: EvictionRing): Promise<void> {
    const { backgroundWriter, clock, ports } = this.#deps;
    const confirmedMs = await backgroundWriter.scope.confirmTime(clock.wallMs());
    if (confirmedMs === 0) return;
    ports.probe.reached('eviction: horizon raised');
    for (const db of databases.filter((one) => this.#mayRise(one))) {
      this.#tombstoneBytes.delete(db);
      await this.#settings.raiseHorizon(db, confirmedMs - LAG_MS);
    }
    await ring.writeSettings();
  }

  /**
   * The horizon discards late hints, so it may rise only if the policy may evict any key, and the database keeps no
   * siblings.
   */
  #mayRise(db: number): boolean {
    return this.#isCache(db) && !this.#deps.recordStore.keepsSiblings(db);
  }

  #isCache(db: number): boolean {
    return evictsAnyKey(this.#settings.budgetOf(db));
  }
}
