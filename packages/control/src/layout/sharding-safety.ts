/** Applies the record of uses (`multi-slot-usage-record.ts`) to the sharding of a database. */
import type { TorcNode } from '@torc/node/node';
import { obstacleToSharding, usageWithoutKeys } from '@torc/node/usage/multi-slot-usage-record';
import { multiSlotUsageWarnings } from '@torc/node/usage/multi-slot-usage-warnings';
import { memberOf } from '../member.ts';

export interface ShardingSafetyAssessment {
  /** The databases that a policy may shard: a majority has reported their uses, and `obstacleToSharding` finds none. */
  readonly safe: readonly number[];
  /** Whether a majority has reported. */
  readonly isCurrent: boolean;
  /** One sentence for each finding. They name no keys, because the reader of a plan may lack the permission. */
  readonly warnings: readonly string[];
}

/** On a ring, this first collects the records of the other members, which can take two seconds. */
export async function assessShardingSafety(
  node: TorcNode,
  databases: readonly number[],
): Promise<ShardingSafetyAssessment> {
  const isCurrent = (await memberOf(node)?.uses.exchangeWithAll()) ?? true;
  const warnings = multiSlotUsageWarnings(
    new Map(databases.map((db) => [db, usageWithoutKeys(node.uses.of(db))])),
    node.wallMs(),
  );
  if (!isCurrent)
    warnings.push(
      `too few members have reported how database ${databases.join(', ')} is used: try again when they are up`,
    );
  return {
    safe: databases.filter((db) => isCurrent && obstacleToSharding(node.uses.of(db)) === undefined),
    isCurrent,
    warnings,
  };
}
