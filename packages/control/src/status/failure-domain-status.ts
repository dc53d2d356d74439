/** One member's view of the ring's data centres and zones. */
import { type FailureDomainReport, failureDomainReportOf } from '@torc/cluster/placement/failure-domain-report';
import type { Topology } from '@torc/cluster/topology/topology';
import type { RingMember } from '../member.ts';

export type { FailureDomainReport, FailureDomainStatus } from '@torc/cluster/placement/failure-domain-report';

/** A report visits every partition, so it is kept until the topology or the set of down members changes. */
const reports = new WeakMap<Topology, { readonly key: string; readonly report: FailureDomainReport }>();

export function failureDomainReport({ peers, ring }: Pick<RingMember, 'peers' | 'ring'>): FailureDomainReport {
  const { topology } = ring;
  const down = topology.members
    .map(({ actor }) => actor)
    .filter((actor) => actor !== ring.actor && peers.isDown(actor));
  const key = down.join();
  const known = reports.get(topology);
  if (known?.key === key) return known.report;
  const report = failureDomainReportOf(topology, new Set(down));
  reports.set(topology, { key, report });
  return report;
}
