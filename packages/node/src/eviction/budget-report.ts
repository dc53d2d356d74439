/**
 * A node's account of its budgets and evictions, from which a bulk load learns whether its keys were kept. A node
 * reports only the shards that it leads, whose sizes it knows exactly, so the reports of all members must be added up.
 * The field names appear in JSON output, and must not change.
 */
import { wallMsFromStamp } from '@torc/base/record/dot';
import type { Budget } from './budget.ts';
import type { MeteredDatabase, Shard } from './size-ledger.ts';
import type { Victim } from './victim-sampler.ts';

/** A figure for each member that has a replica, by its actor id. */
export type ByReplica = Record<number, number>;

export interface BudgetReport {
  readonly actor: number;
  /** The time of the clock from which this node takes the timestamps of writes. */
  readonly timeMs: number;
  readonly budgets: readonly ReportedBudget[];
  readonly sizes: readonly LedSize[];
  /** The totals since this node started. */
  readonly evictions: readonly EvictionTotal[];
}

export interface ReportedBudget extends Budget {
  /** Null for `maxmemory`. */
  readonly db: number | null;
  readonly databases: readonly number[];
  /** The budget, or less if this node's disk is too small for it. Null if there is no limit. */
  readonly limitBytes: number | null;
  readonly isEvicting: boolean;
}

/** The part of a database that the reporting node leads. A share is a fraction of all ring positions. */
export interface LedSize {
  readonly db: number;
  /** The fraction of all ring positions for which this node has counted the live bytes. */
  readonly countedShare: number;
  readonly shares: ByReplica;
  readonly liveBytes: ByReplica;
}

export interface EvictionTotal {
  readonly db: number;
  keys: number;
  /** The latest time at which one of the evicted keys had been written. */
  newestWriteMs: number;
  /** It may omit most of a huge collection, whose pages are measured only as far as needed. */
  readonly bytes: ByReplica;
}

export class EvictionTotals {
  readonly #byDatabase = new Map<number, EvictionTotal>();

  get keys(): number {
    return [...this.#byDatabase.values()].reduce((sum, { keys }) => sum + keys, 0);
  }

  add({ shard, stamp }: Victim, sizeBytes: number): void {
    const total = this.#byDatabase.getOrInsert(shard.db, { db: shard.db, keys: 0, newestWriteMs: 0, bytes: {} });
    total.keys += 1;
    total.newestWriteMs = Math.max(total.newestWriteMs, wallMsFromStamp(stamp));
    addToReplicas(total.bytes, shard, sizeBytes);
  }

  list(): EvictionTotal[] {
    return [...this.#byDatabase.values()].map((total) => ({ ...total, bytes: { ...total.bytes } }));
  }
}

export function ledSizeOf({ db, shards }: MeteredDatabase): LedSize {
  const size = { db, countedShare: 0, shares: {}, liveBytes: {} };
  for (const shard of shards.filter(({ term }) => term !== undefined)) {
    if (shard.countedTo === shard.to) size.countedShare += 1 / shards.length;
    addToReplicas(size.shares, shard, 1 / shards.length);
    addToReplicas(size.liveBytes, shard, Math.round(shard.bytes));
  }
  return size;
}

function addToReplicas(figures: ByReplica, { usages }: Shard, amount: number): void {
  for (const { actor } of usages) figures[actor] = (figures[actor] ?? 0) + amount;
}
