/**
 * Finds the queued hints that a newer one supersedes. Merging only the newer one gives the same record, so a backlog of
 * writes to busy keys costs a leader one merge for each key. Several nodes can accept hints faster than it merges them.
 */
import { vectorCoversDot } from '@torc/base/record/version-vector';
import type { HintedVersions, ReplicaStore } from '../replication/changes.ts';
import type { Hint } from '../replication/messages.ts';

export type HintDecoder = Pick<ReplicaStore, 'keyOfHint' | 'versionsOfHint'>;

export interface QueuedHint {
  readonly id: string;
  readonly hint: Hint;
  /** Undefined unless the hint is linked. */
  key: string | undefined;
  /** Decoded only if the key has another hint. */
  versions: HintedVersions | undefined;
  /** A hint that supersedes this one, or another holder's copy of it. It may have left the queue. */
  successor: QueuedHint | undefined;
}

/** Bounds the comparisons for a hint. One that is no longer compared is merged on its own. */
const MAX_CONCURRENT_HINTS = 64;

/** Larger hints are not linked, because decoding them would prolong a turn that has no time left. */
const MAX_LINKED_BYTES = 4096;

export class HintSuccessors {
  readonly #decoder: HintDecoder;
  /** By key, the queued hints that have no successor. */
  readonly #newest = new Map<string, QueuedHint[]>();

  constructor(decoder: HintDecoder) {
    this.#decoder = decoder;
  }

  /** Links a hint with the other queued hints of its key. */
  link(added: QueuedHint): void {
    if (added.hint.changes.length > MAX_LINKED_BYTES) return;
    added.key = this.#decoder.keyOfHint(added.hint);
    const others = this.#newest.get(added.key) ?? [];
    added.successor = others.find((other) => other.id === added.id || this.#supersedes(other, added));
    if (added.successor !== undefined) return;
    for (const other of others) if (this.#supersedes(added, other)) other.successor = added;
    const concurrent = others.filter(({ successor }) => successor === undefined);
    this.#newest.set(added.key, [...concurrent.slice(1 - MAX_CONCURRENT_HINTS), added]);
  }

  /** Forgets a hint that leaves the queue, and returns the newest hint that includes it, which may be itself. */
  take(taken: QueuedHint): Hint {
    if (taken.key === undefined) return taken.hint;
    const others = this.#newest.get(taken.key)?.filter((other) => other !== taken) ?? [];
    if (others.length === 0) this.#newest.delete(taken.key);
    else this.#newest.set(taken.key, others);
    let newest = taken;
    while (newest.successor !== undefined) newest = newest.successor;
    // Shorten the chain for the hints that follow.
    for (let passed = taken; passed !== newest;) {
      const next = passed.successor as QueuedHint;
      passed.successor = newest;
      passed = next;
    }
    return newest.hint;
  }

  clear(): void {
    this.#newest.clear();
  }

  /** Whether `a` has seen every write that `b` has, and `b` none of the versions in `a`. */
  #supersedes(a: QueuedHint, b: QueuedHint): boolean {
    const newer = (a.versions ??= this.#decoder.versionsOfHint(a.hint));
    const older = (b.versions ??= this.#decoder.versionsOfHint(b.hint));
    if (newer.dots.some((dot) => vectorCoversDot(older.vector, dot))) return false;
    return older.vector.every(({ actor, since, upto }) =>
      newer.vector.some((interval) => interval.actor === actor && interval.since <= since && interval.upto >= upto),
    );
  }
}
