/**
 * Queries and operations on single replicas, which the node uses for moves, repairs, and lost, damaged or full disks.
 */
import { assert } from '@torc/base/assert';
import { Backlog } from './backlog.ts';
import type { EncodedKeys } from './changes.ts';
import { isCommitted } from './leader/commits.ts';
import type { ReasonNotToLead, ReplicationProtocolContext } from './protocol-context.ts';
import type { Follower } from './follower/follower.ts';
import type { Leader } from './leader/leader.ts';
import { type ReplicaDataStatus, logPositionOf, type LogRangeWithoutPartitionWrites } from './persisted-state.ts';
import type { DivergedFollowerRepairMode } from './leader/outgoing-stream.ts';
import { ZERO_POSITION, type LogPosition } from './position.ts';
import type { PartitionRecoveryStep, ReplicaStateForPartitionRecovery } from './recovery-plan.ts';
import { EMPTY_REPLICA_STATE, type Replica } from './replica.ts';
import { compareTerms, type Term } from './term.ts';

/**
 * Delay before a replica starts an election after an operator has recovered it. The delay gives the operator's recovery
 * command time to reach all replicas.
 */
const MERGE_AFTER_MS = 2000;

const NEWEST_CHANGES = 4;

export class ReplicaMaintenance {
  readonly #context: ReplicationProtocolContext;
  readonly #leader: Leader;
  readonly #follower: Follower;
  readonly #onCondition: () => void;

  constructor(context: ReplicationProtocolContext, leader: Leader, follower: Follower, onCondition: () => void) {
    this.#onCondition = onCondition;
    this.#context = context;
    this.#leader = leader;
    this.#follower = follower;
  }

  /** Undefined if the partition has no local replica. */
  stateOf(partition: number): ReplicaDataStatus | undefined {
    return this.#context.replicas.get(partition)?.copy.state;
  }

  /** Whether the replica has been neither dropped, nor replaced by a split or a restart of the protocol. */
  isCurrent(replica: Replica): boolean {
    return this.#context.replicas.get(replica.partition) === replica;
  }

  isWhole(partition: number): boolean {
    return this.#context.replicas.get(partition)?.copy.state === 'whole';
  }

  /** The size of the full copies that local replicas have received, and will apply once they are complete. */
  get stagedBytes(): number {
    const roles = [...this.#context.replicas.values()].map(({ role }) => role);
    const pieces = roles.flatMap((role) => (role.kind === 'follower' ? (role.copying?.staged ?? []) : []));
    return pieces.reduce((sum, { length }) => sum + length, 0);
  }

  get areAllWhole(): boolean {
    return [...this.#context.replicas.values()].every(({ copy }) => copy.state === 'whole');
  }

  /** Records a node's `Ack.condition`. A change of this node's own condition is reported to its leaders at once. */
  setCondition(node: number, condition: number): void {
    const { conditions } = this.#context;
    if ((conditions.get(node) ?? 0) === condition) return;
    if (condition === 0) conditions.delete(node);
    else conditions.set(node, condition);
    this.#context.mayNeedSuspension = true;
    this.#onCondition();
    if (node === this.#context.node) this.#follower.acknowledgeAgain();
  }

  /** Sets the nodes that lead only as a last resort. */
  avoid(nodes: ReadonlyMap<number, ReasonNotToLead>): void {
    const { avoided } = this.#context;
    if (nodes.size === avoided.size && [...nodes].every(([node, reason]) => avoided.get(node) === reason)) return;
    this.#context.avoided = nodes;
    this.#onCondition();
  }

  /**
   * Prepares the partition for a change of its replica configuration, which will end the current term. If this node is
   * the leader, it holds back new commands from now on, and returns true once no running command would be interrupted.
   * If it is a follower, it returns false until its leader has stepped down.
   */
  drain(partition: number): boolean {
    const role = this.#context.replicas.get(partition)?.role;
    if (role?.kind !== 'leader') return role?.kind !== 'follower';
    const { state } = role;
    state.isDraining = true;
    return !state.serves || (state.waits.length === 0 && isCommitted(state, state.touched));
  }

  /** Sets the partitions in which this node, as the current or a later leader, runs no command and merges no hint. */
  freeze(isFrozen: (partition: number) => boolean): void {
    this.#context.isFrozen = isFrozen;
    for (const { partition, role } of this.#context.replicas.values()) {
      if (role.kind === 'leader') role.state.isFrozen = isFrozen(partition);
    }
  }

  /** Sends an append to all followers of a partition that this node leads, and returns its number. */
  forceAppend(partition: number): number {
    const state = this.#leader.byPartition.get(partition);
    assert(state !== undefined, 'only a leader sends appends');
    return this.#leader.confirm(state);
  }

  /**
   * Discards a damaged replica, but only once another replica is the leader. Until then, the damaged replica may have
   * the most complete data left. If this returns true, the caller may delete the replica's records once the current
   * write batch is durable.
   */
  discardIfLed(partition: number): boolean {
    const replica = this.#context.replicas.get(partition);
    if (replica?.role.kind === 'follower' || replica?.copy.state === 'old') this.discard(partition);
    return replica !== undefined && replica.copy.state !== 'whole';
  }

  /**
   * Marks the local replica's records as untrusted, and makes the replica stop leading or following. It keeps its log
   * position, and the highest election term that it has promised.
   */
  discard(partition: number): void {
    const { store, replicas } = this.#context;
    const replica = replicas.get(partition);
    if (replica === undefined) return;
    this.#leader.stepDown(replica);
    this.#context.stopFollowing(replica, 0);
    const { state } = replica.copy;
    // A complete replica becomes `damaged`, and can still vote by comparing log positions. A replica in state `old`
    // (restored, or written by an earlier release) has no log position, so it becomes `empty` and cannot vote.
    replica.copy = { ...replica.copy, state: state === 'whole' ? 'damaged' : state === 'old' ? 'empty' : state };
    store.markPartition(partition, replica.mark);
    this.#follower.acknowledgeAgain();
  }

  /** The voting followers that have acknowledged their catch-up, in a partition that this node leads. */
  caughtUpFollowers(partition: number): number[] {
    return this.#leader.byPartition.get(partition)?.group?.followers.map(({ to }) => to) ?? [];
  }

  /**
   * The configuration version and the caught-up replicas (voting or not) of a partition that this node leads and
   * serves.
   */
  leaderReportOf(partition: number): { readonly placement: number; readonly caughtUp: readonly number[] } | undefined {
    const state = this.#leader.byPartition.get(partition);
    if (state?.serves !== true) return undefined;
    const caughtUp = state.replica.placement.replicas
      .map(({ node }) => node)
      .filter((node) => node === this.#context.node || this.#leader.streamTo(node)?.isCaughtUp(partition) === true);
    return { placement: state.term.placement, caughtUp };
  }

  /**
   * For each partition with several replicas, the range of committed log positions in which its data did not change.
   * The ranges are saved at shutdown. After a restart, a replica whose position is in the range is known to have missed
   * no change, and needs no full copy.
   */
  get quietSpans(): Map<number, LogRangeWithoutPartitionWrites> {
    const spans = new Map<number, LogRangeWithoutPartitionWrites>();
    for (const { partition, placement, quietSpan } of this.#context.replicas.values()) {
      if (quietSpan !== undefined && placement.replicas.length > 1) spans.set(partition, quietSpan);
    }
    return spans;
  }

  /** The log position of the last change, committed or not, of each complete local replica. */
  get lastChanges(): Map<number, LogPosition> {
    const positions = new Map<number, LogPosition>();
    for (const { backlog, copy, partition } of this.#context.replicas.values()) {
      if (copy.state === 'whole') positions.set(partition, backlog.lastChange);
    }
    return positions;
  }

  /** The keys of the last changes of each replica that has others, newest first. They are valid until a change. */
  get newestKeys(): Map<number, EncodedKeys[]> {
    const shared = [...this.#context.replicas.values()].filter(({ placement }) => placement.replicas.length > 1);
    return new Map(shared.map(({ backlog, partition }) => [partition, backlog.newest(NEWEST_CHANGES)]));
  }

  get hasOldCopies(): boolean {
    return [...this.#context.replicas.values()].some(({ copy }) => copy.state === 'old');
  }

  /**
   * Returns `copying` if the local replica is receiving a full copy from the leader of `term`, and `replicating` if it
   * follows that leader normally. Returns `undefined` if it does not follow that leader.
   */
  following(partition: number, term: Term): 'replicating' | 'copying' | undefined {
    const role = this.#context.replicas.get(partition)?.role;
    if (role?.kind !== 'follower' || compareTerms(role.term, term) !== 0) return undefined;
    return role.copying === undefined ? 'replicating' : 'copying';
  }

  /** Identifies the full copy that the local replica is receiving, if any, by the append with which it began. */
  firstAppendOfCopy(partition: number): number | undefined {
    const role = this.#context.replicas.get(partition)?.role;
    return role?.kind === 'follower' ? role.copying?.firstAppend : undefined;
  }

  /**
   * Whether the replica may install table files from the leader. This requires that the full copy which began with the
   * given term and append number is still running, and that the local records may be discarded.
   */
  canInstallTables(partition: number, term: Term, append: number): boolean {
    const replica = this.#context.replicas.get(partition);
    if (replica?.role.kind !== 'follower' || compareTerms(replica.role.term, term) !== 0) return false;
    return this.firstAppendOfCopy(partition) === append && ['empty', 'behind'].includes(replica.copy.state);
  }

  /** Repairs a caught-up follower whose records were found to differ from the leader's. */
  repair(partition: number, follower: number, how: DivergedFollowerRepairMode): void {
    this.#leader.diverged(partition, follower, how);
  }

  reportOf(partition: number): ReplicaStateForPartitionRecovery | undefined {
    const { isDamaged, replicas } = this.#context;
    const replica = replicas.get(partition);
    if (replica === undefined) return undefined;
    return { state: replica.copy.state, position: logPositionOf(replica.copy), hasDamage: isDamaged(partition) };
  }

  /**
   * Applies a recovery step (see `recovery-plan.ts`) that an operator has confirmed. Returns false if the step is not
   * valid for the replica's current state.
   */
  recover(partition: number, step: PartitionRecoveryStep): boolean {
    const { store, isDamaged, nowMs, replicas } = this.#context;
    const replica = replicas.get(partition);
    if (replica === undefined || isDamaged(partition) !== (step === 'discard')) return false;
    if (step === 'discard') {
      this.discard(partition);
      return true;
    }
    const { state, horizon } = replica.copy;
    if (state === 'whole' || state === 'old' || replica.role.kind !== 'leaderless') return false;
    replica.copy = { ...EMPTY_REPLICA_STATE, state: step === 'merge' ? 'old' : 'behind', horizon };
    replica.backlog = new Backlog(store, ZERO_POSITION);
    replica.base = 0;
    replica.role.dueMs = nowMs + MERGE_AFTER_MS;
    store.markPartition(partition, replica.mark);
    return true;
  }
}
