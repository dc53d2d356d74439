/**
 * Simulates the operator of a cluster. It requests membership changes as the command-line tool would, even while faults
 * are active.
 */
import { unfinishedMemberChanges } from '@torc/cluster/moves/unfinished-member-changes';
import type { ReplicationFactor } from '@torc/cluster/topology/replication-factor';
import { memberOf } from '@torc/cluster/topology/topology';
import { MembershipApi } from '@torc/control/moves/membership-api';
import type { MembershipChangeStatus, JoiningNode, RefusedTopologyChange } from '@torc/ring/membership/change-results';
import { ErrorReply } from '@torc/wire/resp/reply';
import type { SimRandom } from '../random.ts';
import type { ClusterWorld } from './cluster-world.ts';
import type { MembershipChangeKind } from './fault-plan.ts';
import type { RespCommand } from './requests.ts';
import type { SimMember } from './sim-member.ts';

/** Timeout for a request. It is longer than the node's own timeout. */
const ANSWER_MS = 15_000;
/** Maximum number of cluster members. A larger cluster is slow to simulate, and exercises no additional behaviour. */
const MAX_MEMBERS = 8;
const MAX_REPLICAS = 7;

/**
 * Runs `ask` on the member `at`, passing it that member's API for membership changes (`MembershipApi`). Resolves to
 * undefined if the member does not reply.
 */
export function callMembershipApi<T>(
  at: SimMember,
  ask: (growth: MembershipApi) => Promise<T>,
): Promise<T | undefined> {
  return at.serve(() => ask(new MembershipApi(at.running, at.clock)), ANSWER_MS);
}

/** Sends an administrative command. Resolves to whether it has succeeded. Any error is allowed. */
export async function administer(member: SimMember | undefined, args: readonly string[]): Promise<boolean> {
  if (member?.member === undefined) return false;
  const parse: RespCommand['parse'] = (reply) => ({
    outcome: reply instanceof ErrorReply ? 'unknown' : 'applied',
    values: [],
  });
  const connection = member.connect();
  const [answer] = await connection.send({ db: 0, level: 'quorum' }, [{ args, parse, takesErrors: true }]);
  connection.close();
  return answer?.outcome === 'applied';
}

export class SimClusterOperator {
  readonly #world: ClusterWorld;
  readonly #random: SimRandom;
  readonly #pendingRequests = new Set<Promise<unknown>>();
  #joiners = 0;

  constructor(world: ClusterWorld, random: SimRandom) {
    this.#world = world;
    this.#random = random;
  }

  /**
   * Asks a running member to make a membership change that concerns `subject`. The request is not retried, and a
   * rejection is not a test failure.
   */
  ask(kind: MembershipChangeKind, subject: SimMember): void {
    const at = this.#anyRunning();
    if (at === undefined) return;
    const asking = callMembershipApi(at, (growth) => this.#request(growth, kind, subject)).then((answer) => {
      this.#pendingRequests.delete(asking);
      const text = answer === undefined ? 'no answer' : 'refused' in answer ? answer.message : `change ${answer.id}`;
      this.#world.trace.note(() => `${kind} ${subject.id} at ${at.id}: ${text}`);
    });
    this.#pendingRequests.add(asking);
  }

  /** Resolves when all requests for membership changes that are in flight have completed. */
  async rest(): Promise<void> {
    await Promise.all(this.#pendingRequests);
  }

  resumeAll(): void {
    for (const { id, state } of unfinishedMemberChanges(this.#world.topology)) {
      const at = state === 'paused' ? this.#anyRunning() : undefined;
      if (at !== undefined) void callMembershipApi(at, (growth) => growth.resume(id));
    }
  }

  #anyRunning(): SimMember | undefined {
    const running = this.#world.members.filter(({ member }) => member !== undefined);
    return running.length === 0 ? undefined : this.#random.pick(running);
  }

  #request(
    growth: MembershipApi,
    kind: MembershipChangeKind,
    subject: SimMember,
  ): Promise<MembershipChangeStatus | RefusedTopologyChange> {
    const { topology } = this.#world;
    const node = subject.id;
    const newest = unfinishedMemberChanges(topology).at(-1)?.id ?? 0;
    switch (kind) {
      case 'add-node':
        if (topology.members.length >= MAX_MEMBERS) return growth.apply({ kind: 'remove', node });
        return growth.apply({ kind: 'add', node: this.#joiner(subject) });
      case 'remove-node':
      case 'shrink':
        return growth.apply({ kind: 'remove', node, allowsFewerCopies: kind === 'shrink' });
      case 'replace-node':
        return growth.apply({ kind: 'replace', node, by: this.#joiner(subject) });
      case 'weight':
        return growth.apply({ kind: 'weight', node, weight: this.#random.pick([0, 30, 100, 200, 400]) });
      case 'rebalance':
        return growth.apply({ kind: 'rebalance' });
      case 'replicas':
        return growth.apply({ kind: 'replicas', factor: this.#factor(3, MAX_REPLICAS) });
      case 'few-replicas':
        return growth.apply({ kind: 'replicas', factor: this.#factor(1, 2) });
      case 'pause-change':
        return growth.pause(newest);
      case 'cancel-change':
        return growth.cancel(newest);
    }
  }

  /** Draws a replication factor, as a total or per data centre. It usually fits the ring's hosts. */
  #factor(min: number, max: number): ReplicationFactor {
    const active = this.#world.topology.members.filter(({ state, weight }) => state === 'active' && weight > 0);
    const hostDcs = [...new Map(active.map(({ host, dc }) => [host, dc])).values()].sort();
    const replicaCount = min + this.#random.below(Math.max(Math.min(max, hostDcs.length) - min, 0) + 1);
    if (hostDcs.length < replicaCount || this.#random.chance(0.4)) return { replicaCount, replicaCountByDc: [] };
    while (hostDcs.length > replicaCount) hostDcs.splice(this.#random.below(hostDcs.length), 1);
    const replicaCountByDc = [...Map.groupBy(hostDcs, (dc) => dc)].map(([dc, { length }]) => ({
      dc,
      replicaCount: length,
    }));
    return { replicaCount, replicaCountByDc };
  }

  /**
   * Describes a node that will join in the given member's data centre: on that member's host, in the same rack, or in a
   * new rack. The new node may reuse the name of a node that has left.
   */
  #joiner({ actor, dc, rack }: SimMember): JoiningNode {
    const { members, departed, topology } = this.#world;
    this.#joiners += 1;
    const fresh = `j${this.#joiners}`;
    const free = departed.map(({ id }) => id).filter((id) => !members.some((member) => member.id === id));
    const id = free.length > 0 && this.#random.chance(0.5) ? this.#random.pick(free) : fresh;
    const place = this.#random.pick([
      { host: memberOf(topology, actor)?.host ?? fresh, rack },
      { host: fresh, rack },
      { host: fresh, rack },
      { host: fresh, rack: fresh },
    ]);
    return { id, dc, weight: 100, address: id, ...place };
  }
}
