/**
 * Lets WATCH notice that an absent key was created and deleted again, although a compaction has purged its tombstone.
 *
 * 1. WATCH gives a key without a value a version that all later writes exceed (`floorOfLaterWrites`).
 * 2. A key without a record counts as deleted at the latest purged stamp of its database (`latestStampOf`).
 * 3. The purge of another key's later tombstone therefore fails the transaction too. To make that rare, a standalone
 *    node keeps such tombstones for a minute after a WATCH. A ring keeps them for its grace period anyway.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import type { HybridTimestampSource } from '../time/hybrid-timestamp-source.ts';

const HOLD_MS = 60_000;

/** All WATCH commands within this time share one hold. */
const SHARED_HOLD_MS = 10_000;

/** What a member knows about the purges and writes of the other members. */
export interface RingPurges {
  /** The latest stamp that another leader of the key's partition may have purged. */
  inheritedStampOf(key: EngineKey): number;
  /** A stamp that all later writes of the key exceed, on every member. */
  floorOfLaterWrites(key: EngineKey): number;
}

interface PurgedTombstonesDeps {
  readonly engine: Engine;
  readonly stamps: HybridTimestampSource;
  readonly monotonicClock: Pick<Clock, 'monotonicMs'>;
  readonly probe: TestInstrumentationProbe;
}

export class PurgedTombstones {
  /** The source of other members' purges and clocks. Undefined on a standalone node. */
  ring: RingPurges | undefined;
  readonly #deps: PurgedTombstonesDeps;
  readonly #forgetsPurges: boolean;
  /** Oldest first. */
  #holds: { readonly stamp: number; readonly beganMs: number }[] = [];

  constructor(deps: PurgedTombstonesDeps) {
    this.#deps = deps;
    this.#forgetsPurges = deps.probe.planted('watch-forgets-purged-tombstone');
  }

  latestStampOf(key: EngineKey): number {
    if (this.#forgetsPurges) return 0;
    const purgedHere = this.#deps.engine.parts.compactor.purgedStamps.get(key.bucket) ?? 0;
    return Math.max(purgedHere, this.ring?.inheritedStampOf(key) ?? 0);
  }

  floorOfLaterWrites(key: EngineKey): number {
    const { monotonicClock, stamps } = this.#deps;
    if (this.ring !== undefined) {
      const floor = this.ring.floorOfLaterWrites(key);
      stamps.exceed(floor);
      return floor;
    }
    const nowMs = monotonicClock.monotonicMs();
    if (nowMs - (this.#holds.at(-1)?.beganMs ?? -Infinity) >= SHARED_HOLD_MS)
      this.#holds = [...this.#currentHolds(), { stamp: stamps.last, beganMs: nowMs }];
    return stamps.last;
  }

  /** The stamp up to which a standalone node may purge. A full disk overrides the holds. */
  standaloneHorizon(): number {
    const { engine, stamps } = this.#deps;
    return (engine.isFull ? undefined : this.#currentHolds()[0]?.stamp) ?? stamps.last;
  }

  #currentHolds(): { readonly stamp: number; readonly beganMs: number }[] {
    const nowMs = this.#deps.monotonicClock.monotonicMs();
    return this.#holds.filter(({ beganMs }) => nowMs - beganMs < HOLD_MS + SHARED_HOLD_MS);
  }
}
