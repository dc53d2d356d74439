/** One node's share of the count that `torc converge` waits for. */
import type { LeaderStatus } from './ring-status.ts';

export interface Unconverged {
  /** Followers of this node's partitions that are not level: one for each partition and follower. */
  readonly behind: number;
  /** Replicas here that know no leader. */
  readonly leaderless: number;
  readonly hints: number;
}

export function unconvergedOf({ behind, leaderless, hints }: LeaderStatus): Unconverged {
  return { behind: Object.values(behind).reduce((sum, count) => sum + count, 0), leaderless, hints };
}
