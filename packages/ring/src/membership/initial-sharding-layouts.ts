/**
 * Decides the layouts of a new ring. Every database starts unsharded, except those with siblings. Database 0 starts
 * sharded if the ring has more founders than replicas.
 */
import { hasMoreMembersThanReplicas } from '@torc/cluster/topology/replication-factor';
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
  /** Whether database 0 is unsharded by default. That is part of the cluster id and the first topology. */
  readonly hasGrowthLabel: boolean;
}

export function initialShardingLayouts(
  { sharded = [], unsharded, replicas = DEFAULT_REPLICAS }: NewRingChoices,
  members: readonly { readonly dc: string }[],
  buckets: readonly Bucket[] = DEFAULT_BUCKETS,
): InitialShardingLayouts {
  if (unsharded !== undefined) return { unsharded, hasGrowthLabel: false };
  const isSharded = ({ db, conflict }: Bucket): boolean =>
    sharded.includes(db) || conflict === 'siblings' || (db === 0 && hasMoreMembersThanReplicas(members, replicas));
  const rest = buckets.filter((bucket) => !isSharded(bucket)).map(({ db }) => db);
  return { unsharded: rest, hasGrowthLabel: rest.includes(0) };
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
