/**
 * This node's durable record of the switches by which databases change their layout (`docs/internals/databases.md`).
 *
 * 1. Once the node has frozen for an attempt, it stays frozen until it uses a topology without that attempt, even if it
 *    restarts.
 * 2. After a switch, the database's records are in no log of their new partitions, so no catch-up would restore them. A
 *    disk may keep its replicas only if it froze for that switch, and has dropped no damaged block since.
 */
import type { ShardingLayoutSwitchAttempt } from '@torc/cluster/layout/change-state';
import type { Engine } from '@torc/storage/engine';
import { STATE_SHARDING_LAYOUT_SWITCH_PROGRESS } from '@torc/storage/state-variable-ids';

/** The stored value is `PHASES` times the attempt's epoch, plus its phase. It never decreases. */
const PHASES = 4;
const [FROZEN, SPOILED, APPLIED] = [0, 1, 2];

export class PersistedShardingLayoutSwitchState {
  readonly #engine: Engine;
  /** Unlike the engine's state, this is restored if a full disk rolls its log batch back. */
  #value: number;

  constructor(engine: Engine) {
    this.#engine = engine;
    this.#value = engine.state(STATE_SHARDING_LAYOUT_SWITCH_PROGRESS);
  }

  /** Syncs the log. Returns false if the disk is full. */
  freeze({ epoch }: ShardingLayoutSwitchAttempt): boolean {
    const value = Math.max(this.#value, PHASES * epoch + FROZEN);
    if (!this.#engine.setState(STATE_SHARDING_LAYOUT_SWITCH_PROGRESS, value)) return false;
    this.#value = value;
    return true;
  }

  isFrozenFor({ epoch }: ShardingLayoutSwitchAttempt): boolean {
    return Math.floor(this.#value / PHASES) === epoch;
  }

  /** Call before records are lost to damage. The note is written with the open log batch. */
  markDamaged(): void {
    if (this.#value > 0 && this.#value % PHASES === FROZEN) this.#setLater(this.#value + SPOILED);
  }

  /**
   * Notes a completed switch with the open log batch. Returns false if the local replicas may lack records of its
   * database. The caller must then discard them in the same batch.
   */
  apply({ epoch }: ShardingLayoutSwitchAttempt): boolean {
    if (this.#value >= PHASES * epoch + APPLIED) return true;
    const isIntact = this.#value === PHASES * epoch + FROZEN;
    this.#setLater(PHASES * epoch + APPLIED);
    return isIntact;
  }

  #setLater(value: number): void {
    const before = this.#value;
    this.#value = value;
    this.#engine.setStatesLater([[STATE_SHARDING_LAYOUT_SWITCH_PROGRESS, value]], (isDurable) => {
      if (!isDurable) this.#value = Math.min(this.#value, before);
    });
  }
}
