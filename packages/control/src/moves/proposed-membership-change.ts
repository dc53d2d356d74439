/**
 * Tracks a membership change that this member proposes. A proposal that appears to fail may still have been accepted.
 * So before a retry, `ProposedMembershipChange` looks for the change in the topology, to avoid applying it twice.
 */
import { assert } from '@torc/base/assert';
import type { Clock } from '@torc/base/ports/clock';
import type { DiskUsage } from '@torc/cluster/moves/change-plan';
import type { MemberChangeRequestOrigin } from '@torc/cluster/moves/requests';
import type { MemberChange } from '@torc/cluster/topology/member-change';
import type { Topology } from '@torc/cluster/topology/topology';
import type { RingView } from '@torc/ring/membership/ring-view';
import type { TopologyChange } from '@torc/ring/membership/topology-change-proposer';

/**
 * Describes the origin of a membership change: the requesting member (this one), the time, and the members that did not
 * answer the status query before the change. `diskUsages` holds the answers that did arrive, by member name.
 */
export function memberChangeRequestOriginOf(
  { self, topology }: RingView,
  clock: Clock,
  diskUsages: ReadonlyMap<string, DiskUsage>,
): MemberChangeRequestOrigin {
  const silent = topology.members.map(({ id }) => id).filter((id) => !diskUsages.has(id));
  return { by: self?.id ?? '', wallMs: Math.max(Math.floor(clock.wallMs()), 0), silent };
}

export class ProposedMembershipChange {
  readonly #origin: MemberChangeRequestOrigin;
  readonly #subject: Pick<MemberChange, 'kind' | 'node'>;
  readonly #lastId: number;

  constructor(before: Topology, origin: MemberChangeRequestOrigin, subject: Pick<MemberChange, 'kind' | 'node'>) {
    this.#origin = origin;
    this.#subject = subject;
    this.#lastId = before.changes?.at(-1)?.id ?? 0;
  }

  /** The id of this change in the topology, or `undefined` if it is not there. */
  idIn({ changes = [] }: Topology): number | undefined {
    const [origin, subject] = [this.#origin, this.#subject];
    const isOwn = ({ by, kind, log, node }: MemberChange): boolean =>
      by === origin.by && log[0]?.wallMs === origin.wallMs && kind === subject.kind && node === subject.node;
    return changes.find((change) => change.id > this.#lastId && isOwn(change))?.id;
  }

  /**
   * Makes the topology edit `start` idempotent: the returned edit does nothing if the topology already records this
   * membership change.
   */
  idempotent(start: TopologyChange): TopologyChange {
    return (now) => {
      const next = this.idIn(now) === undefined ? start(now) : undefined;
      assert(next === undefined || this.idIn(next) !== undefined, 'a retry can recognize the change');
      return next;
    };
  }
}
