/** Checks that a database gets another layout, or is requested to, only if an operator has asked for that layout. */
import { shardingLayoutChangeRequestsOf } from '@torc/cluster/layout/change-state';
import { type ShardingLayout, shardingLayoutOf } from '@torc/cluster/topology/database-layout';
import type { Topology } from '@torc/cluster/topology/topology';

export class LayoutChecker {
  readonly #first: Topology;
  readonly #reportViolation: (what: string) => void;
  /** The databases whose other layout an operator has asked for, or that have been reported already. */
  readonly #exempt = new Set<number>();
  #isEnabled = false;

  constructor(first: Topology, reportViolation: (what: string) => void) {
    this.#first = first;
    this.#reportViolation = reportViolation;
  }

  /** The caller promises to pass every request of an operator to `noteRequest`. */
  enable(): void {
    this.#isEnabled = true;
  }

  /** Call before the request is sent. It may take effect even if it gets no answer. */
  noteRequest(db: number, layout: ShardingLayout): void {
    if (layout !== shardingLayoutOf(this.#first, db)) this.#exempt.add(db);
  }

  checkTopology(topology: Topology): void {
    if (!this.#isEnabled) return;
    const present = topology.buckets.map(({ db }) => ({ db, layout: shardingLayoutOf(topology, db) }));
    for (const { db, layout } of [...present, ...shardingLayoutChangeRequestsOf(topology)]) {
      if (this.#exempt.has(db) || layout === shardingLayoutOf(this.#first, db)) continue;
      this.#exempt.add(db);
      this.#reportViolation(`database ${db} becomes ${layout} in epoch ${topology.epoch}, but no operator has asked`);
    }
  }
}
