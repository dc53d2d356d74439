/** The collector in a ring: a node frees the pages of the partitions that it leads, by replicated entries. */
import { assert } from '@torc/base/assert';
import type { ExpirySweepScope } from '../expiry/expiry-sweep-scope.ts';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { Router } from '../routing/router.ts';
import type { PageCollectorScope } from './page-collector-scope.ts';

interface LeaderDeps {
  readonly leaders: ReplicationHost;
  readonly router: Router;
}

export function leaderPageCollectorScope(
  actor: number,
  deps: LeaderDeps,
  expiry: ExpirySweepScope,
): PageCollectorScope {
  const { leaders, router } = deps;
  const leads = (partition: number): boolean => leaders.trusted?.leaderOf(partition) === actor;
  return {
    hasReplicas: true,
    confirmTime: (ownMs) => expiry.confirmTime(ownMs),
    ranges: () =>
      [...leaders.partitions.all()].flatMap(({ partition }) =>
        leads(partition) ? leaders.partitions.rangesOf(partition) : [],
      ),
    termAt(db, position) {
      const partition = leaders.partitions.at(db, position);
      const leadership = leaders.trusted;
      if (partition === undefined || leadership?.leaderOf(partition) !== actor) return 'elsewhere';
      const canWrite = leadership.canRun(partition) && router.routes.hasMajority(partition);
      return (canWrite ? leadership.termOf(partition) : undefined) ?? 'later';
    },
    isSamePartition: (db, position, other) => leaders.partitions.at(db, position) === leaders.partitions.at(db, other),
    write(db, position, work) {
      const hasRun = router.writeAside(leaders.partitions.at(db, position) as number, work);
      assert(hasRun, 'the collector writes only as the leader');
    },
  };
}
