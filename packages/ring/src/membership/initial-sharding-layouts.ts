/**
 * Decides the layouts of a new ring. Every database starts unsharded, except those with siblings. Database 0 is sharded
 * once the ring has more members than replicas.
 */
import { AUTO_SHARDED_DATABASE, hasMoreMembersThanReplicas } from '@torc/cluster/layout/shard-on-growth';
import { type Bucket, DEFAULT_BUCKETS } from '@torc/node/bucket';
import { DEFAULT_REPLICAS, type ReplicationFactor } from './initial-replicas.ts';

/** The layouts that an operator has chosen, as database numbers. */
export interface OperatorPinnedShardingLayouts {
  readonly sharded?: readonly number[];
  /** If this is set, all other databases are sharded. */
  readonly unsharded?: readonly number[];
}

/** An operator's choices for a new ring. */
export interface NewRingChoices extends OperatorPinnedShardingLayouts {
  readonly replicas?: ReplicationFactor | undefined;
}

export interface InitialShardingLayouts {
  /** In ascending order. */
  readonly unsharded: readonly number[];
  /** Whether database 0 is unsharded only until the ring grows. */
  readonly shardsOnGrowth: boolean;
}

export function initialShardingLayouts(
  { sharded = [], unsharded, replicas = DEFAULT_REPLICAS }: NewRingChoices,
  members: readonly { readonly dc: string }[],
  buckets: readonly Bucket[] = DEFAULT_BUCKETS,
): InitialShardingLayouts {
  if (unsharded !== undefined) return { unsharded, shardsOnGrowth: false };
  const isSharded = ({ db, conflict }: Bucket): boolean =>
    sharded.includes(db) ||
    conflict === 'siblings' ||
    (db === AUTO_SHARDED_DATABASE && hasMoreMembersThanReplicas(members, replicas));
  const rest = buckets.filter((bucket) => !isSharded(bucket)).map(({ db }) => db);
  return { unsharded: rest, shardsOnGrowth: rest.includes(AUTO_SHARDED_DATABASE) };
}

/** Returns the reason why these pins contradict each other, if they do. */
export function pinnedShardingLayoutConflict({
  sharded = [],
  unsharded = [],
}: OperatorPinnedShardingLayouts): string | undefined {
  const db = sharded.find((one) => unsharded.includes(one));
  return db === undefined
    ? undefined
    : `database ${db} is listed as both sharded and unsharded: remove it from one list`;
}
