/**
 * The API for membership changes, used by operators and the autoscaler (`docs/internals/moves.md`). Any member accepts
 * a request and proposes it to the members that vote on the topology. Once it is agreed, one designated member (the
 * preferred proposer) carries it out. Rejections are returned, not thrown.
 */
import type { Clock } from '@torc/base/ports/clock';
import { MIN_PROTOCOL } from '@torc/base/protocol';
import { planWithinFreeSpace, replicaBytesOf, type DiskUsage } from '@torc/cluster/moves/change-plan';
import { replicationSummaryOf } from '@torc/cluster/placement/fault-tolerance';
import { withTargetPlacement } from '@torc/cluster/placement/target-placement';
import { unfinishedMemberChanges, unfinishedReplicationChange } from '@torc/cluster/moves/unfinished-member-changes';
import {
  type MemberChangeRequestOrigin,
  cancelMemberChange,
  MemberChangeRefusal,
  partsOf,
  setMemberChangePaused,
  startMemberChange,
  subjectOf,
} from '@torc/cluster/moves/requests';
import { unshardedDatabases } from '@torc/cluster/topology/database-layout';
import { withNextEpoch } from '@torc/cluster/topology/edits';
import { labelOf, withLabel } from '@torc/cluster/topology/labels';
import { memberNamed, MIN_FORMAT_FOR_REPLICA_MOVES, type Topology } from '@torc/cluster/topology/topology';
import { awaitFormats } from '@torc/ring/membership/agreed-formats';
import type { TopologyChange } from '@torc/ring/membership/topology-change-proposer';
import { sleep } from '@torc/node/time/sleep';
import {
  type NewMemberBootstrapData,
  type MembershipChangeOptions,
  type MemberChangePlan,
  type MemberChangeRequest,
  type MembershipChangeStatus,
  type JoiningNode,
  type RefusedTopologyChange,
  type ReplicationStatus,
  type StartedMembershipChange,
  catchTopologyError,
} from '@torc/ring/membership/change-results';
import { bytesByDatabase } from '../databases/stored-databases.ts';
import type { RingMember } from '../member.ts';
import { ProposedMembershipChange, memberChangeRequestOriginOf } from './proposed-membership-change.ts';
import { failureDomainReport } from '../status/failure-domain-status.ts';
import { membershipChangeStatus } from '../status/membership-change-status.ts';
import {
  type AdditionSharding,
  checkAdditionSharding,
  layoutNotesOf,
  NO_SHARDING,
  planMemberChangeWithSharding,
  withAdditionSharding,
} from '../layout/addition-sharding.ts';

/**
 * How long a topology proposal is retried, and (`RETRY_MS`) the pause between attempts. Retries are needed because a
 * proposal can conflict with those of the node that moves replicas.
 */
const TIMEOUT_MS = 5000;
const RETRY_MS = 100;

/** Stall warnings measure work in bytes. With this cost per member and partition, they begin at 16 members. */
const PLANNING_BYTES = 128;

const MAY_BE_FENCED =
  'a majority cannot be reached: the unreachable members hold half of the replicas or more, and may have fenced this node. Reconnect them, or fence or remove them if they are lost';
const NO_MAJORITY =
  'timed out waiting for a majority of the voters; the change may still take effect: check torc status and torc moves, then try again';

export class MembershipApi {
  readonly #member: RingMember;
  readonly #clock: Clock;
  readonly #shardsUnasked: boolean;

  constructor(member: RingMember, clock: Clock) {
    this.#member = member;
    this.#clock = clock;
    this.#shardsUnasked = member.node.probe.planted('growth-shards-database');
  }

  /** Whether this node has been removed from the topology. It then serves nothing and should be closed. */
  get isRemoved(): boolean {
    return this.#member.ring.self === undefined;
  }

  get isLeaving(): boolean {
    return this.#member.ring.self?.state === 'leaving';
  }

  /** Whether this node is leaving and has no replicas left. Clients should connect to another node. */
  get isDraining(): boolean {
    return this.#member.ring.isDraining;
  }

  /** `listener` is called after each new topology. */
  onChange(listener: () => void): void {
    this.#member.ring.onChange(listener);
  }

  /** All open changes and the most recently ended ones, oldest first. */
  list(): MembershipChangeStatus[] {
    return (this.#member.ring.topology.changes ?? []).map((change) => membershipChangeStatus(this.#member, change));
  }

  replicationStatus(): ReplicationStatus {
    const { topology } = this.#member.ring;
    const change = unfinishedReplicationChange(topology);
    return {
      ...replicationSummaryOf(topology),
      failureDomains: failureDomainReport(this.#member),
      change: change === undefined ? null : this.#statusOf(change.id),
    };
  }

  /** A dry run of `apply`, which rejects the same requests. */
  plan(
    request: MemberChangeRequest,
    options: MembershipChangeOptions = {},
  ): Promise<MemberChangePlan | RefusedTopologyChange> {
    return catchTopologyError(async () => {
      const diskUsages = await this.#prepare(request, options);
      const sharding = await this.#checkSharding(request, options);
      const { plan } = this.#preview(request, sharding, diskUsages);
      const joinerNotes = [...(options.joiners?.values() ?? [])].flatMap(({ notes }) => notes);
      return { ...plan, warnings: [...plan.warnings, ...joinerNotes, ...(options.notes ?? [])] };
    });
  }

  /**
   * Requests a membership change. Resolves once the members that vote on the topology have agreed to it. Replicas are
   * moved afterwards.
   */
  apply(
    request: MemberChangeRequest,
    options: MembershipChangeOptions = {},
  ): Promise<StartedMembershipChange | RefusedTopologyChange> {
    return catchTopologyError(async () => {
      const { ring } = this.#member;
      const diskUsages = await this.#prepare(request, options);
      const sharding = await this.#checkSharding(request, options);
      const { plan, request: planned } = this.#preview(request, sharding, diskUsages);
      if (plan.isDead && options.requiresReachable === true)
        throw new MemberChangeRefusal('unavailable', `${subjectOf(request)} is unreachable, and may hold hints`);
      const { joiners } = options;
      // A node that joins by itself shows no plan, so the log of its change has these notes too.
      const notes = [...(options.notes ?? []), ...layoutNotesOf(plan)];
      const origin = { ...memberChangeRequestOriginOf(ring, this.#clock, diskUsages), notes, joiners };
      const replicaBytes = plan.bytes / Math.max(plan.replicas, 1);
      const asked = new ProposedMembershipChange(ring.topology, origin, {
        kind: request.kind,
        node: subjectOf(request),
      });
      await this.#proposeWithRetries(
        asked.idempotent((now) => {
          const refusal = options.refusalIn?.(now);
          if (refusal !== undefined) throw new MemberChangeRefusal(refusal.refused, refusal.message);
          this.#warnOfPlanning();
          const prepared = withAdditionSharding(sharding, withAddresses(now, options), request);
          return startMemberChange(prepared, planned, origin, replicaBytes);
        }),
      );
      const first = this.#statusOf(asked.idIn(ring.topology) ?? 0);
      const [, ...others] = partsOf(request).map((_, at) => this.#statusOf(first.id + at));
      return others.length === 0 ? first : { ...first, others };
    });
  }

  /**
   * Adds a node, or replaces a member with it. The call is idempotent: an existing member with the same host, rack and
   * data centre gets its numeric id again.
   */
  async admit(
    node: JoiningNode,
    options: MembershipChangeOptions & { readonly replaces?: string } = {},
  ): Promise<NewMemberBootstrapData | RefusedTopologyChange> {
    const { replaces } = options;
    const known = this.#admission(node, replaces);
    if (known !== undefined) return known;
    const applied = await this.apply(
      replaces === undefined ? { kind: 'add', node } : { kind: 'replace', node: replaces, by: node },
      options,
    );
    // The rejection may mean that the same node was admitted concurrently through another member.
    const admission = this.#admission(node, replaces);
    if (admission !== undefined) return admission;
    if ('refused' in applied && memberNamed(this.#member.ring.topology, node.id)?.state !== 'leaving') return applied;
    return {
      refused: 'unavailable',
      message: `${node.id} is leaving the ring: it can join again after its removal has finished`,
    };
  }

  /** Stops starting new replica moves for this change. Moves in progress are completed. */
  pause(id: number): Promise<MembershipChangeStatus | RefusedTopologyChange> {
    return this.#edit(id, (now, origin) => setMemberChangePaused(now, id, true, origin));
  }

  resume(id: number): Promise<MembershipChangeStatus | RefusedTopologyChange> {
    return this.#edit(id, (now, origin) => setMemberChangePaused(now, id, false, origin));
  }

  /** Restores the previous members or replication factor, and moves replicas back. A node being added is removed. */
  cancel(id: number): Promise<MembershipChangeStatus | RefusedTopologyChange> {
    return this.#edit(id, (now, origin, replicaBytes) => cancelMemberChange(now, id, origin, replicaBytes));
  }

  addressOf(name: string): string | undefined {
    return memberNamed(this.#member.ring.topology, name)?.address;
  }

  label(key: string): string | undefined {
    return labelOf(this.#member.ring.topology, key);
  }

  /**
   * Sets a ring-wide setting (label) in the topology, or deletes it if `value` is undefined. With `expected`, this is a
   * compare-and-set: it fails unless the label has the expected value or already has the new one.
   */
  setLabel(
    key: string,
    value: string | undefined,
    expected?: { readonly value: string | undefined },
  ): Promise<RefusedTopologyChange | undefined> {
    return this.edit((now) => {
      const found = labelOf(now, key);
      if (found === value) return undefined;
      if (expected === undefined || expected.value === found) return withLabel(now, key, value);
      throw new MemberChangeRefusal(
        'invalid',
        `the topology label ${key} was changed concurrently by another request: it is now ${found ?? 'not set'}`,
      );
    });
  }

  /** Writes the members' addresses into the topology, unless it has them already. */
  storeAddresses(options: MembershipChangeOptions): Promise<RefusedTopologyChange | undefined> {
    return this.edit((now) =>
      now.members.every(({ address }) => address !== undefined)
        ? undefined
        : withNextEpoch(withAddresses(now, options), {}),
    );
  }

  /** See `TopologyEditApi`. */
  edit(change: TopologyChange): Promise<RefusedTopologyChange | undefined> {
    return catchTopologyError(async () => {
      await this.#requireFormats();
      await this.#proposeWithRetries((now) => change(withTargetPlacement(now)));
      return undefined;
    });
  }

  #preview(
    request: MemberChangeRequest,
    sharding: AdditionSharding,
    diskUsages: ReadonlyMap<string, DiskUsage>,
  ): ReturnType<typeof planWithinFreeSpace> {
    const { topology } = this.#member.ring;
    this.#warnOfPlanning();
    return planWithinFreeSpace(request, (one) => planMemberChangeWithSharding(sharding, topology, one, diskUsages));
  }

  /** On a large ring, planning blocks the event loop for long enough to look like a failure. */
  #warnOfPlanning(): void {
    const { members, partitionBits } = this.#member.ring.topology;
    this.#member.peers.stallWarnings.announce(PLANNING_BYTES * members.length * 2 ** partitionBits);
  }

  #checkSharding(request: MemberChangeRequest, options: MembershipChangeOptions): Promise<AdditionSharding> {
    if (request.kind !== 'add') return Promise.resolve(NO_SHARDING);
    return checkAdditionSharding(this.#member, this.#shardsUnasked ? { ...options, mayShard: [0] } : options);
  }

  #edit(
    id: number,
    change: (now: Topology, origin: MemberChangeRequestOrigin, replicaBytes: number) => Topology | undefined,
  ): Promise<MembershipChangeStatus | RefusedTopologyChange> {
    return catchTopologyError(async () => {
      const diskUsages = await this.#diskUsages();
      const origin = memberChangeRequestOriginOf(this.#member.ring, this.#clock, diskUsages);
      const { topology } = this.#member.ring;
      // This node may not have heard of the change yet. Only the proposal sees the latest topology.
      if (topology.changes?.some((one) => one.id === id) === true)
        await this.#requireLevels(change(topology, origin, 0));
      await this.#proposeWithRetries((now) => change(now, origin, replicaBytesOf(now, diskUsages)));
      return this.#statusOf(id);
    });
  }

  /**
   * Builds the join response for a node that is already a member. Returns `undefined` unless an active member has the
   * node's name, host, rack and data centre. Also returns `undefined` while the member named by `replaces` is still
   * active.
   */
  #admission(node: JoiningNode, replaces: string | undefined): NewMemberBootstrapData | undefined {
    const { bytes, topology } = this.#member.ring;
    const member = memberNamed(topology, node.id);
    const isSame = member?.host === node.host && member.rack === node.rack && member.dc === node.dc;
    if (!isSame || member.state !== 'active' || memberNamed(topology, replaces ?? '')?.state === 'active')
      return undefined;
    const change = unfinishedMemberChanges(topology).findLast(
      (one) => (one.kind === 'add' ? one.node : one.replacement) === node.id,
    );
    return {
      actor: member.actor,
      topology: bytes,
      change: change === undefined ? null : membershipChangeStatus(this.#member, change),
    };
  }

  #statusOf(id: number): MembershipChangeStatus {
    const change = this.#member.ring.topology.changes?.find((one) => one.id === id);
    if (change === undefined)
      throw new MemberChangeRefusal(
        'unknown',
        `there is no membership change ${id}: run "torc moves" to list the changes and their ids`,
      );
    return membershipChangeStatus(this.#member, change);
  }

  async #prepare(request: MemberChangeRequest, { joiners }: MembershipChangeOptions): Promise<Map<string, DiskUsage>> {
    await this.#requireFormats();
    const diskUsages = await this.#diskUsages();
    if (request.kind === 'replicas' || (request.kind === 'remove' && request.allowsFewerCopies === true)) {
      const { ring } = this.#member;
      const origin = memberChangeRequestOriginOf(ring, this.#clock, diskUsages);
      this.#warnOfPlanning();
      await this.#requireLevels(startMemberChange(ring.topology, request, origin));
    }
    for (const [id, { freeBytes }] of joiners ?? []) {
      if (!diskUsages.has(id)) diskUsages.set(id, { storedBytes: 0, freeBytes });
    }
    return diskUsages;
  }

  /** Throws a `MemberChangeRefusal` if a default consistency level needs more replicas than `next` has. */
  async #requireLevels(next: Topology | undefined): Promise<void> {
    const conflict = next && (await this.#member.levels.conflictWith(next));
    if (conflict !== undefined) throw new MemberChangeRefusal('copies', `${conflict}: lower that level first`);
  }

  /**
   * An edit brings the formats that it needs, so that it can replace a member that delays their upgrade. Only the
   * oldest formats must wait for that upgrade, which first checks every member for unmerged data.
   */
  async #requireFormats(): Promise<void> {
    const { peers, ring } = this.#member;
    if (ring.topology.formatNumber >= MIN_FORMAT_FOR_REPLICA_MOVES) return;
    const obstacle = await awaitFormats({ clock: this.#clock, peers, ring }, MIN_PROTOCOL, TIMEOUT_MS);
    if (obstacle !== undefined)
      throw new MemberChangeRefusal('unavailable', `the ring cannot change yet, because ${obstacle}`);
  }

  async #proposeWithRetries(change: TopologyChange): Promise<void> {
    const deadlineMs = this.#clock.monotonicMs() + TIMEOUT_MS;
    do {
      if (this.isRemoved)
        throw new MemberChangeRefusal(
          'unavailable',
          'this node was removed from the ring: send the request to a current member',
        );
      if (await this.#member.changes.propose(change, deadlineMs)) return;
      await sleep(this.#clock, RETRY_MS);
    } while (this.#clock.monotonicMs() < deadlineMs && !this.#member.peers.isClosed);
    throw new MemberChangeRefusal('unavailable', this.#member.changes.mayBeFenced ? MAY_BE_FENCED : NO_MAJORITY);
  }

  async #diskUsages(): Promise<Map<string, DiskUsage>> {
    const { databases, mover, ring } = this.#member;
    const unsharded = unshardedDatabases(ring.topology);
    const diskUsages = await mover.queries.queryDiskUsage([]);
    const reports = unsharded.length > 0 ? await databases.collect() : undefined;
    return new Map(
      [...diskUsages].map(([actor, usage]) => {
        const report = reports?.get(actor);
        const sizes = bytesByDatabase(typeof report === 'object' ? report.stored : [], usage.storedBytes);
        const unshardedBytes = new Map([...sizes].filter(([db]) => unsharded.includes(db)));
        return [ring.member(actor)?.id ?? '', { ...usage, unshardedBytes }];
      }),
    );
  }
}

function withAddresses(topology: Topology, { addresses = {} }: MembershipChangeOptions): Topology {
  const members = topology.members.map((member) => {
    const address = member.address ?? (Object.hasOwn(addresses, member.id) ? addresses[member.id] : undefined);
    return address === undefined ? member : { ...member, address };
  });
  return { ...withTargetPlacement(topology), members };
}
