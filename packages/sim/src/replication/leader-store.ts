/**
 * The records of a simulated node under the protocol of leaders: a few keys for each partition, and what a run asks of them. `small-store.ts` is one that does
 * nothing else; `engine-store.ts` is the engine of a node.
 */
import type { Changes, Copies } from '@torc/cluster/replication/changes';
import type { StoredPartition } from '@torc/cluster/leadership';
import type { Hint } from '@torc/cluster/replication/messages';

/** In order: a page replaces what stands between its keys. */
export const KEYS = ['a', 'b', 'c'] as const;

/** A value, or null where it was deleted, and its stamp: the higher one wins. */
export type Version = readonly [value: string | null, stamp: number];

export interface LeaderStore extends Copies {
  /** The hints that a start finds. */
  readonly hints: readonly Hint[];
  /** The last frame of this node that touched a key, by `partition/key`. */
  readonly touched: Map<string, number>;
  found(partition: number): StoredPartition | undefined;
  versionOf(partition: number, key: string): Version | undefined;
  /** A write from before there were leaders. */
  plant(partition: number, key: string, version: Version): void;
  /** All records of a partition as a number. */
  baseOf(partition: number): number;
  /** A command's write, before it is reported to the protocol. */
  write(partition: number, key: string, version: Version): Changes;
  /** One record, as hints have it, and the stamp in it: 0 when it is another key's. */
  recordOf(partition: number, key: string, version: Version): Changes;
  stampIn(partition: number, changes: Changes, key: string): number;
  /** Everything up to now is durable. Returns the batch. */
  sync(): number;
  /** The disk as the next start finds it; `isLost`: an empty one. */
  next(isLost: boolean): LeaderStore | Promise<LeaderStore>;
  /** Lets background work proceed. */
  rest?(): Promise<void>;
  /** `listener` is called before a batch is written that nobody asked for. */
  beforeBatch?(listener: () => void): void;
}

/** A tombstone that counts as absent. */
export function isForgotten([value, stamp]: Version, horizon: number): boolean {
  return value === null && stamp < horizon;
}

/** All records of a partition, for a comparison. */
export function recordsText(store: LeaderStore, partition: number, horizon: number): string {
  const shown = KEYS.map((key) => {
    const version = store.versionOf(partition, key);
    return `${key}=${version === undefined || isForgotten(version, horizon) ? '-' : version.join('@')}`;
  });
  return shown.join(' ');
}
