/**
 * Decides when a partition's leader transfers leadership (a hand-over), and to which replica.
 *
 * 1. A leader must hand over when its node is stopping or its replica is damaged.
 * 2. If a majority of the replicas has free disk space, one of those leads. Otherwise writes cannot commit. A replica
 *    with a full disk then leads, because it rejects writes before executing them and still serves reads.
 * 3. Leadership returns to a partition's preferred leader once that replica has been caught up for a while. It
 *    waits while another follower is being sent pieces, because the new leader would have to compare the replicas.
 * 4. Two kinds of node take priority over the preferred leader: a node that receives nearly all client commands
 *    (`leader-colocation.ts`), and the nodes in the data centre that most writes come from
 *    (`write-origin-tracker.ts`). A node that is slow or out of service is the last choice.
 * 5. Before a hand-over, the successor must acknowledge a new replication message, because an idle leader cannot
 *    otherwise tell whether that follower is alive.
 * 6. While the ring has clients, partitions are returned, and handed over before a stop, a few at a time. The new
 *    leader then warms up on a small share of the load, and the elections do not fill whole turns.
 */
import type { ReasonNotToLead, ReplicationProtocolContext } from '../replication/protocol-context.ts';
import type { Leader } from '../replication/leader/leader.ts';
import type { LeaderState } from '../replication/leader/leader-state.ts';
import { NODE_STOPPING_FLAG } from '../replication/messages.ts';
import type { OutgoingStream } from '../replication/leader/outgoing-stream.ts';
import type { Replica } from '../replication/replica.ts';

const CHECK_INTERVAL_MS = 100;
/**
 * How long a partition's preferred leader must have been caught up before leadership is transferred back to it.
 * `MAX_RETURNED` limits the number of such transfers in progress.
 */
const CAUGHT_UP_MS = 10_000;
const MAX_RETURNED = 64;
/** While the ring has clients, one check returns this share of a node's partitions, and at least one. */
const RETURNED_SHARE = 1 / 256;
/** While the ring has clients, a stopping node starts its transfers evenly over this time. */
const STOP_SPREAD_MS = 400;
/**
 * `ACK_TIMEOUT_MS` is how long a leader waits for its chosen successor to acknowledge a replication message.
 * `RETRY_DELAY_MS` is the delay before a failed leadership transfer is retried.
 */
const ACK_TIMEOUT_MS = 400;
const RETRY_DELAY_MS = 1000;

/**
 * Penalties added to a node's rank when a leader is chosen; the lowest rank wins. `REMOTE_DC_PENALTY` applies to a node
 * outside the data centre that most writes come from. `AVOIDED_PENALTY` applies to a node that leads only as a last
 * resort. Each is larger than all smaller penalties together.
 */
const REMOTE_DC_PENALTY = 2 ** 8;
const AVOIDED_PENALTY: Readonly<Record<ReasonNotToLead, number>> = {
  recovering: 2 ** 12,
  slow: 2 ** 14,
  'out-of-service': 2 ** 16,
};

interface Attempt {
  /**
   * The log index that the chosen successor must acknowledge before it receives the leadership. The acknowledgement
   * proves that the successor is alive.
   */
  readonly number: number;
  readonly untilMs: number;
}

export class HandOverScheduler {
  #colocationNode: number | undefined;
  #leaderOverrides: ReadonlyMap<number, number> = new Map();
  #near: ReadonlySet<number> | undefined;
  readonly #context: ReplicationProtocolContext;
  readonly #leader: Leader;
  readonly #attempts = new Map<LeaderState, Attempt>();
  readonly #triedMs = new WeakMap<LeaderState, number>();
  /**
   * Records how long each partition's preferred leader has been a caught-up follower of this node. `sinceMs` is the
   * start of that period, and `stream` is the replication stream to the follower. A reconnection creates a new stream,
   * which restarts the period.
   */
  readonly #preferred = new WeakMap<LeaderState, { readonly stream: OutgoingStream; readonly sinceMs: number }>();
  /**
   * The partitions whose leadership this node has transferred while shutting down. Each maps to the id of the node
   * chosen as the new leader.
   */
  readonly #transferred = new Map<Replica, number>();
  #dueMs = 0;
  /** When this node was first seen to be stopping, and the number of partitions that it led then. */
  #stop: { readonly sinceMs: number; readonly ledCount: number } | undefined;

  constructor(context: ReplicationProtocolContext, leader: Leader) {
    this.#context = context;
    this.#leader = leader;
  }

  /**
   * Sets the node that should lead wherever possible because it receives nearly all client commands
   * (`leader-colocation.ts`).
   */
  set colocationNode(node: number | undefined) {
    if (node !== this.#colocationNode) this.wake();
    this.#colocationNode = node;
  }

  /**
   * Sets the leaders that load balancing has chosen, as a map from partition to node. The map is ignored while one node
   * receives nearly all client commands, because that node is then preferred as leader.
   */
  set leaderOverrides(leaderOverrides: ReadonlyMap<number, number>) {
    if (leaderOverrides !== this.#leaderOverrides) this.wake();
    this.#leaderOverrides = leaderOverrides;
  }

  /**
   * Sets the nodes to prefer as leaders because they are in the data centre that most writes come from. `undefined` if
   * no data centre dominates.
   */
  set near(nodes: ReadonlySet<number> | undefined) {
    const near = this.#near;
    if (nodes?.size !== near?.size || [...(nodes ?? [])].some((node) => near?.has(node) !== true)) this.wake();
    this.#near = nodes;
  }

  get isIdle(): boolean {
    return !this.#context.mayNeedHandOver && this.#attempts.size === 0;
  }

  /** Whether a stopping node may exit: each partition that it led has a new leader, or has no possible successor. */
  get isDone(): boolean {
    for (const replica of this.#context.replicas.values()) {
      const { role } = replica;
      if (role.kind === 'leader' && this.#successors(role.state).length > 0) return false;
      const successor = this.#transferred.get(replica);
      if (role.kind !== 'leaderless' || successor === undefined) continue;
      if (this.#leader.streamTo(successor) !== undefined && !this.#context.hasCondition(successor, NODE_STOPPING_FLAG))
        return false;
    }
    return true;
  }

  /** Makes the next tick check every partition for a leadership transfer that is due. */
  wake(): void {
    this.#dueMs = 0;
    this.#context.mayNeedHandOver = true;
    this.#context.wake();
  }

  /**
   * Called when the local replica of a partition is found to be damaged. If this node leads it and another replica can
   * take over, new commands wait for the leadership transfer.
   */
  onDamage(partition: number): void {
    const role = this.#context.replicas.get(partition)?.role;
    if (role?.kind === 'leader' && this.#whenDue(role.state) === 'now') role.state.isLeaving = true;
    this.wake();
  }

  tick(): void {
    const { avoided, node, nowMs, replicas } = this.#context;
    if (this.isIdle) return;
    for (const [state, attempt] of this.#attempts) this.#continueAttempt(state, attempt);
    if (nowMs < this.#dueMs) return;
    const led: LeaderState[] = [];
    for (const { role } of replicas.values()) if (role.kind === 'leader') led.push(role.state);
    let quota = this.#quota(led);
    // Each batch of transfers can cost a slow node several of its pauses.
    const maxAttempts = avoided.get(node) === 'slow' ? Number.POSITIVE_INFINITY : MAX_RETURNED;
    this.#dueMs = this.#stop === undefined ? nowMs + CHECK_INTERVAL_MS : 0;
    this.#context.mayNeedHandOver = this.#attempts.size > 0;
    for (const state of led) {
      if (this.#attempts.has(state)) continue;
      const when = this.#whenDue(state);
      if (when !== 'never') this.#context.mayNeedHandOver = true;
      const isDue = when === 'now' || (when === 'gradually' && quota > 0);
      state.isLeaving = isDue && this.#mustHandOver(state);
      if (!isDue || (!state.isLeaving && this.#attempts.size >= maxAttempts)) continue;
      quota -= 1;
      this.#triedMs.set(state, nowMs);
      this.#preferred.delete(state);
      this.#attempts.set(state, { number: this.#leader.confirm(state), untilMs: nowMs + ACK_TIMEOUT_MS });
    }
  }

  /** Returns the number of gradual transfers that may start in this check. */
  #quota(led: readonly LeaderState[]): number {
    const { hasClients, node, nowMs, replicas, timeouts } = this.#context;
    if (!hasClients()) return Number.POSITIVE_INFINITY;
    if (!this.#context.hasCondition(node, NODE_STOPPING_FLAG))
      return Math.max(Math.floor(replicas.size * RETURNED_SHARE), 1);
    const { sinceMs, ledCount } = (this.#stop ??= { sinceMs: nowMs, ledCount: led.length });
    const keptCount = led.filter((state) => !this.#attempts.has(state) && state.successor === undefined).length;
    // Slow transfers must start sooner, because the shutdown does not wait longer for them.
    return keptCount - ledCount * (1 - (nowMs - sinceMs + timeouts.extraMs) / STOP_SPREAD_MS);
  }

  #continueAttempt(state: LeaderState, { number, untilMs }: Attempt): void {
    const { node, nowMs, timeouts } = this.#context;
    const successors = this.#successors(state);
    const successor = successors.find(({ acked }) => acked >= number);
    if (successor === undefined && successors.length > 0 && nowMs < untilMs + timeouts.extraMs) return;
    this.#attempts.delete(state);
    state.isLeaving = false;
    // A leadership transfer is normally retried only after a delay. That delay is meant for a successor that failed to
    // respond, so cancel it if there was no eligible successor at all.
    if (successors.length === 0) this.#triedMs.delete(state);
    if (successor === undefined) return;
    if (this.#context.hasCondition(node, NODE_STOPPING_FLAG)) this.#transferred.set(state.replica, successor.to);
    this.#leader.handOver(state, successor.to);
  }

  /**
   * Returns when leadership of the partition should be transferred. `gradually` means as soon as the quota allows.
   * `later` means that a transfer may become due merely as time passes. `never` means that none is due unless something
   * changes: the followers, a node's state (such as a full disk), or which node is preferred as leader.
   */
  #whenDue(state: LeaderState): 'now' | 'gradually' | 'later' | 'never' {
    const { hasClients, isDamaged, node, nowMs, startedMs } = this.#context;
    const [stream] = this.#successors(state);
    if (stream === undefined) {
      this.#preferred.delete(state);
      return 'never';
    }
    if (!state.serves || state.successor !== undefined) return 'later';
    const triedMs = this.#triedMs.get(state);
    const retry = triedMs === undefined || nowMs - triedMs >= RETRY_DELAY_MS ? 'now' : 'later';
    if (this.#context.hasCondition(node, NODE_STOPPING_FLAG)) return isDamaged(state.partition) ? 'now' : 'gradually';
    if (this.#mustHandOver(state)) return retry;
    const colocationNode = this.#chosenLeaderOf(state);
    if (this.#penaltyOf(stream.to) < this.#penaltyOf(node) || stream.to === colocationNode) return retry;
    // When all nodes start together, the first leader is arbitrary. Transfer leadership to the preferred replica
    // without the usual delay, so that clients do not wait for two nodes in turn to fill their caches and compile their
    // code.
    const isAfterStart = state.replica.leaderChanges === 1 && nowMs - startedMs < CAUGHT_UP_MS;
    // The first leader after a move is arbitrary too. Without clients the delay protects nothing, and the first clients
    // would get a slot map that is about to change.
    const isAfterMove = state.term.count === 1 && !hasClients();
    const isFirstLeader =
      state.replica.copy.commit.term.count === 0 || ((isAfterStart || isAfterMove) && colocationNode !== node);
    if (isFirstLeader && triedMs === undefined && state.replica.rank(stream.to) === 0) return 'gradually';
    const known = this.#preferred.get(state);
    if (known?.stream !== stream) this.#preferred.set(state, { stream, sinceMs: nowMs });
    if (colocationNode === node) return 'never';
    if (state.isSendingPieces) return 'later';
    return known?.stream === stream && nowMs - known.sinceMs >= CAUGHT_UP_MS ? 'gradually' : 'later';
  }

  #chosenLeaderOf({ partition }: LeaderState): number | undefined {
    return this.#colocationNode ?? this.#leaderOverrides.get(partition);
  }

  #mustHandOver(state: LeaderState): boolean {
    const { isDamaged, node } = this.#context;
    return (
      this.#context.hasCondition(node, NODE_STOPPING_FLAG) ||
      isDamaged(state.partition) ||
      !this.#isSuitable(state, node)
    );
  }

  /** Returns the caught-up followers that should lead instead of this node, best first. */
  #successors(state: LeaderState): OutgoingStream[] {
    const { isDamaged, node } = this.#context;
    const { group, partition, replica } = state;
    const colocationNode = this.#chosenLeaderOf(state);
    const rank = (other: number): number =>
      this.#penaltyOf(other) + (other === colocationNode && other !== node ? -1 : replica.rank(other));
    if (!this.#mustHandOver(state) && rank(node) === 0 && (colocationNode ?? node) === node) return [];
    const staying = (group?.followers ?? []).filter(({ to }) => !this.#context.hasCondition(to, NODE_STOPPING_FLAG));
    staying.sort((a, b) => rank(a.to) - rank(b.to));
    const suited = staying.filter(({ to }) => this.#isSuitable(state, to));
    if (!this.#mustHandOver(state)) return suited.filter(({ to }) => rank(to) < rank(node)).slice(0, 1);
    return suited.length === 0 && (this.#context.hasCondition(node, NODE_STOPPING_FLAG) || isDamaged(partition))
      ? staying
      : suited;
  }

  /**
   * Returns a node's penalty as a leader: 0 unless it is avoided, or outside the data centre that most writes
   * come from.
   */
  #penaltyOf(node: number): number {
    const isFar = this.#near?.has(node) === false && node !== this.#colocationNode;
    const reason = this.#context.avoided.get(node);
    return (reason === undefined ? 0 : AVOIDED_PENALTY[reason]) + (isFar ? REMOTE_DC_PENALTY : 0);
  }

  /**
   * Whether the candidate is a suitable leader, judging only by disk space. If a majority of the replicas is caught up
   * and has free space, only those replicas are suitable. Without such a majority no write can commit. A replica with a
   * full disk is then preferred, because as leader it rejects writes before executing them.
   */
  #isSuitable(state: LeaderState, candidate: number): boolean {
    if (this.#context.conditions.size === 0) return true;
    const withRoom = this.#context.replicasWithRoom(state);
    return withRoom.includes(candidate) === withRoom.length >= state.replica.majority;
  }
}
