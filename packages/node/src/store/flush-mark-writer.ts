/**
 * Flushes a database's part of a partition by writing flush marks (`docs/internals/flushes.md`). Locks, budgets,
 * blocked clients, feeds and tracking normally learn of each deleted key. No key is written here, so they are told
 * directly.
 *
 * 1. The marks' stamp exceeds the stamps of all stored records, and is below those of all later writes on any node
 *    that has a mark. A record is therefore hidden if and only if it was stored before the flush.
 * 2. No lock or intent outlasts the marks, so no later write continues a value or a collection from before them.
 */
import { SLOT_GROUP_BITS } from '@torc/base/position';
import { POSITIONS_PER_SLOT_GROUP, type SlotGroupRange } from '@torc/storage/flush-marks/mark';
import type { NodeParts } from '../node-parts.ts';

type Deps = Pick<
  NodeParts,
  | 'backgroundWriter'
  | 'engine'
  | 'evictor'
  | 'feeds'
  | 'keyChanges'
  | 'keyLocks'
  | 'ports'
  | 'recordStore'
  | 'stamps'
  | 'waiters'
>;

export class FlushMarkWriter {
  readonly #deps: Deps;
  #isResetDue = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** False on a ring with more partitions than slot groups. */
  get isAllowed(): boolean {
    return this.#deps.backgroundWriter.scope.partitions.bits <= SLOT_GROUP_BITS;
  }

  /**
   * Call it as the leader of the partition, which is undefined on a standalone node. If it throws a `KeyConflict` or a
   * `Refusal`, nothing was deleted.
   */
  write(groups: SlotGroupRange, partition: number | undefined): void {
    const { engine, evictor, feeds, keyLocks, ports, recordStore, waiters } = this.#deps;
    const place = { bucket: groups.db, position: groups.first * POSITIONS_PER_SLOT_GROUP };
    if (!ports.probe.planted('flush-marks-ignore-intents')) recordStore.slotLocks.requireFlushable(place);
    const stamp = this.#nextStamp();
    recordStore.running.requireRoom(0);
    engine.flushMarks.write(groups, stamp);
    ports.probe.reached('flush: marks written');
    for (const lock of keyLocks.all)
      if (lock.partition === partition && lock.mayCoverDatabase(groups.db)) lock.close('outdated');
    evictor.onFlush(groups.db, place.position);
    if (!ports.probe.planted('feed-omits-flush')) feeds.writer.noteAll(groups.db, place.position);
    waiters.examineAll(groups.db);
  }

  /** Resets the tracking clients once for all partitions that the current event flushes. */
  resetTrackingSoon(): void {
    if (this.#isResetDue) return;
    this.#isResetDue = true;
    void Promise.resolve().then(() => {
      this.#isResetDue = false;
      this.#deps.keyChanges.reset('flush');
    });
  }

  #nextStamp(): number {
    const { engine, stamps } = this.#deps;
    const seen = { highest: stamps.highest };
    // The clock has seen the stamps of all records, except those that arrived as whole tables.
    for (const { meta } of engine.parts.manifest.contents.tables.values())
      seen.highest = Math.max(seen.highest, meta.highStamp);
    stamps.prepare(seen);
    return stamps.next(seen);
  }
}
