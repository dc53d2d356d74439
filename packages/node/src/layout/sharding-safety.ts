/** Decides from the record of uses (`multi-slot-usage-record.ts`) whether a database may be sharded automatically. */
import type { TorcNode } from '../node.ts';
import { shardingMayBreakClients } from '../databases/multi-slot-usage-record.ts';
import { multiSlotUsageWarnings } from '../databases/multi-slot-usage-warnings.ts';

export interface ShardingSafetyAssessment {
  /** False if a recorded command would fail, or if the record may be incomplete. Lost atomicity is only a warning. */
  readonly isSafe: boolean;
  /** One sentence for each finding. They quote clients' keys, so they must not be logged. */
  readonly warnings: readonly string[];
}

/** On a ring, this first collects the records of the other members, which can take two seconds. */
export async function assessShardingSafety(node: TorcNode, db: number): Promise<ShardingSafetyAssessment> {
  const isCurrent = (await node.member?.uses.exchangeWithAll()) ?? true;
  const use = node.uses.of(db);
  const warnings = multiSlotUsageWarnings(new Map([[db, use]]), node.wallMs());
  if (!isCurrent) warnings.push(`too few members have reported how database ${db} is used: try again when they are up`);
  return { isSafe: isCurrent && !shardingMayBreakClients(use), warnings };
}
