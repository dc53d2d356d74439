/**
 * A small model of a few replicas that store a single key, using the production code for records. It is small enough to
 * try thousands of random interleavings. Each versioning rule can be disabled (`InjectedVersioningBugs`), to
 * demonstrate that the rule is necessary. The model has three kinds of step:
 *
 * - `write`: a client writes at a replica. The write has no causal context, an empty one, or one that was read from
 *   some replica.
 * - `deliver`: one replica sends its record to another.
 * - `forget`: a replica restarts with no data or with an older copy. Version vectors here hold intervals of timestamps,
 *   and the replica starts a new interval for its later writes.
 */
import { unionVectors, type VersionVector } from '@torc/base/record/version-vector';
import { mergeRecords } from '@torc/base/record/merge';
import type { TorcRecord } from '@torc/base/record/record';
import { recordAfterWrite } from '@torc/base/record/write';
import { CausalHistory, type SeenWriteIds } from '../checkers/causal-history.ts';
import type { SimRandom } from '../random.ts';

/** Switches that each break one rule. With all of them false, the model behaves like Torc. */
export interface InjectedVersioningBugs {
  /**
   * Version vectors normally hold, for each node, an interval of timestamps that have been seen. With this bug they
   * hold a single counter per node, which claims that all earlier writes of that node have been seen.
   */
  readonly plainCounters?: boolean;
  /**
   * With this bug, a replica sends its peers only the newest version of the key, but with a version vector that also
   * covers the concurrent versions that it left out.
   */
  readonly deltas?: boolean;
  /**
   * Version vectors hold, for each node, an interval of timestamps that have been seen. With this bug, a replica that
   * lost data extends its old interval instead of starting a new one. It thereby claims to have seen the writes that it
   * lost.
   */
  readonly keepFloor?: boolean;
}

export interface OneKeyVersioningModelOptions {
  readonly replicas: number;
  readonly steps: number;
  readonly broken?: InjectedVersioningBugs;
}

interface Replica {
  readonly actor: number;
  record: TorcRecord | undefined;
  /**
   * The writes that the replica has really seen. The model tracks this set itself, independently of the version vector
   * in `record`.
   */
  seen: SeenWriteIds;
  lineageFloor: number;
  /** The replica's state in an old backup of its disk, which it may be restored from. */
  copy: { readonly record: TorcRecord | undefined; readonly seen: SeenWriteIds };
}

const NOTHING: SeenWriteIds = new Set();

export class OneKeyVersioningModel {
  readonly history: CausalHistory = new CausalHistory();
  readonly #random: SimRandom;
  readonly #options: OneKeyVersioningModelOptions;
  readonly #broken: InjectedVersioningBugs;
  readonly #replicas: Replica[];
  #stamp = 0;

  constructor(random: SimRandom, options: OneKeyVersioningModelOptions) {
    this.#random = random;
    this.#options = options;
    this.#broken = options.broken ?? {};
    this.#replicas = Array.from({ length: options.replicas }, (_, at) => ({
      actor: at + 1,
      record: undefined,
      seen: NOTHING,
      lineageFloor: 0,
      copy: { record: undefined, seen: NOTHING },
    }));
  }

  /** Runs the random steps, replicates every record to every replica, and returns the causality violations found. */
  run(): readonly string[] {
    for (let step = 0; step < this.#options.steps; step += 1) this.#step();
    this.#spread();
    for (const replica of this.#replicas) {
      this.history.check(`replica ${replica.actor}`, replica.seen, replica.record?.siblings ?? []);
    }
    return this.history.violations;
  }

  #step(): void {
    const kind = this.#random.below(10);
    const copied = this.#random.pick(this.#replicas);
    if (this.#random.below(8) === 0) copied.copy = { record: copied.record, seen: copied.seen };
    if (kind < 5) this.#write(this.#random.pick(this.#replicas), this.#random.pick(this.#replicas));
    else if (kind < 9) this.#deliver(this.#random.pick(this.#replicas), this.#random.pick(this.#replicas));
    else this.#forget(this.#random.pick(this.#replicas));
  }

  #write(at: Replica, readFrom: Replica): void {
    this.#stamp += 1;
    const dot = { actor: at.actor, stamp: this.#stamp };
    const kind = this.#random.pick(['blind', 'read', 'nothing'] as const);
    // In a blind write, the client supplies no causal context, and the replica uses that of its own record. The write
    // therefore counts as having seen every write that the replica has seen.
    const context = kind === 'read' ? (readFrom.record?.vector ?? []) : [];
    const seen = kind === 'blind' ? at.seen : kind === 'read' ? readFrom.seen : NOTHING;
    this.history.wrote(dot, seen);
    const floor = this.#broken.plainCounters === true ? 0 : at.lineageFloor;
    const options = kind === 'blind' ? { lineageFloor: floor } : { lineageFloor: floor, context };
    const record = recordAfterWrite(at.record, { value: new Uint8Array(0) }, dot, options);
    at.record = this.#broken.plainCounters === true ? { ...record, vector: asCounters(record.vector) } : record;
    at.seen = new Set([...at.seen, ...this.history.closure([`${dot.actor}@${dot.stamp}`])]);
  }

  #deliver(from: Replica, to: Replica): void {
    if (from === to || from.record === undefined) return;
    const carried = this.#broken.deltas === true ? newestOnly(from.record) : from.record;
    to.record = to.record === undefined ? carried : mergeRecords(to.record, carried);
    to.seen = new Set([...to.seen, ...from.seen]);
  }

  #forget(replica: Replica): void {
    const { record, seen } = replica.copy;
    replica.record = record;
    replica.seen = seen;
    if (this.#broken.keepFloor !== true) replica.lineageFloor = this.#stamp + 1;
  }

  /**
   * Sends each replica's record to every other replica, in two rounds, so that every replica gets every surviving
   * version.
   */
  #spread(): void {
    for (let round = 0; round < 2; round += 1) {
      for (const from of this.#replicas) for (const to of this.#replicas) this.#deliver(from, to);
    }
  }
}

/** Converts a version vector of intervals into one with a plain counter per node. */
function asCounters(vector: VersionVector): VersionVector {
  return vector.reduce<VersionVector>((union, { actor, upto }) => unionVectors(union, [{ actor, since: 1, upto }]), []);
}

function newestOnly(record: TorcRecord): TorcRecord {
  const newest = record.siblings.reduce((a, b) => (b.dot.stamp > a.dot.stamp ? b : a));
  return { vector: record.vector, siblings: [newest] };
}
