/**
 * The hints that a leader has received, and has had no time to merge. The holders' windows limit their number. Holders
 * and partitions take turns, so that all their waiting commands see progress.
 */
import type { Hint } from '../replication/messages.ts';
import { requestIdText } from '../replication/request-log.ts';

interface Lane {
  readonly holder: number;
  /** Keyed by id, because a holder sends its hints again after a timeout. Never empty. */
  readonly hints: Map<string, Hint>;
}

export class MergeQueue {
  readonly #lanes = new Map<string, Lane>();

  get isEmpty(): boolean {
    return this.#lanes.size === 0;
  }

  add(holder: number, hint: Hint): void {
    const name = `${holder} ${hint.partition}`;
    const lane = this.#lanes.get(name) ?? { holder, hints: new Map() };
    lane.hints.set(requestIdText(hint.id), hint);
    this.#lanes.set(name, lane);
  }

  /** Passes hints to `merge` for as long as `hasTime` returns true, but at least one. */
  drain(merge: (holder: number, hint: Hint) => void, hasTime: () => boolean): void {
    for (const [name, lane] of this.#lanes) {
      const [id, hint] = lane.hints.entries().next().value as [string, Hint];
      lane.hints.delete(id);
      this.#lanes.delete(name);
      if (lane.hints.size > 0) this.#lanes.set(name, lane);
      merge(lane.holder, hint);
      if (!hasTime()) return;
    }
  }

  clear(): void {
    this.#lanes.clear();
  }
}
