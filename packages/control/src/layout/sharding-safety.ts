/** Applies the record of uses (`multi-slot-usage-record.ts`) to the sharding of a database. */
import type { ShardingLayoutChangeRequest } from '@torc/cluster/layout/change-state';
import { withShardingLayoutChangeRequests } from '@torc/cluster/layout/steps';
import type { Topology } from '@torc/cluster/topology/topology';
import type { TorcNode } from '@torc/node/node';
import { obstacleToSharding } from '@torc/node/usage/multi-slot-usage-record';
import { multiSlotUsageWarnings } from '@torc/node/usage/multi-slot-usage-warnings';
import { memberOf, type RingMember } from '../member.ts';

export interface ShardingSafetyAssessment {
  /** See `obstacleToSharding`. Lost atomicity, and rare and small commands across slots, only cause warnings. */
  readonly isSafe: boolean;
  /** One sentence for each finding. They quote clients' keys, so they must not be logged. */
  readonly warnings: readonly string[];
}

/** On a ring, this first collects the records of the other members, which can take two seconds. */
export async function assessShardingSafety(node: TorcNode, db: number): Promise<ShardingSafetyAssessment> {
  const isCurrent = (await memberOf(node)?.uses.exchangeWithAll()) ?? true;
  const use = node.uses.of(db);
  const warnings = multiSlotUsageWarnings(new Map([[db, use]]), node.wallMs());
  if (!isCurrent) warnings.push(`too few members have reported how database ${db} is used: try again when they are up`);
  return { isSafe: isCurrent && obstacleToSharding(use) === undefined, warnings };
}

/**
 * Like `withShardingLayoutChangeRequests`. If a database is known to need commands across slots, the same edit allows
 * them, so that the first one does not depend on every member being up.
 */
export function withLayoutRequestsForUses(
  { node, formatUpgraders }: RingMember,
  topology: Topology,
  requests: readonly ShardingLayoutChangeRequest[],
): Topology | undefined {
  const next = withShardingLayoutChangeRequests(topology, requests);
  const crossesSlots = requests.some(({ db, layout }) => layout === 'sharded' && Boolean(node.uses.of(db).slower));
  return next !== undefined && crossesSlots ? formatUpgraders.transactions.includedIn(next) : next;
}
