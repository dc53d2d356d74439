/** What the host asks of single replicas, and does to them, when disks are lost, damaged or full. */
import { Backlog } from './backlog.ts';
import { isCommitted } from './leader/commits.ts';
import type { ProtocolContext } from './protocol-context.ts';
import type { Follower } from './follower/follower.ts';
import type { Leader } from './leader/leader.ts';
import { type CopyState, positionOf, type QuietSpan } from './marks.ts';
import type { Repair } from './leader/outgoing-stream.ts';
import { NOWHERE } from './position.ts';
import type { RecoveryStep, ReplicaReport } from './recovery-plan.ts';
import { compareTerms, type Term } from './term.ts';

/** Replicas that merge what is left wait so long before an election, until the operator's word has reached them all. */
const MERGE_AFTER_MS = 2000;

export class ReplicaMaintenance {
  readonly #context: ProtocolContext;
  readonly #leader: Leader;
  readonly #follower: Follower;
  readonly #onCondition: () => void;

  constructor(context: ProtocolContext, leader: Leader, follower: Follower, onCondition: () => void) {
    this.#onCondition = onCondition;
    this.#context = context;
    this.#leader = leader;
    this.#follower = follower;
  }

  /** Undefined: no replica of the partition is placed here. */
  stateOf(partition: number): CopyState | undefined {
    return this.#context.replicas.get(partition)?.copy.state;
  }

  /** Notes the condition of a node, as in `Ack.condition`. Leaders hear at once of a change of this node's. */
  setCondition(node: number, condition: number): void {
    const { conditions } = this.#context;
    if ((conditions.get(node) ?? 0) === condition) return;
    if (condition === 0) conditions.delete(node);
    else conditions.set(node, condition);
    this.#onCondition();
    if (node === this.#context.node) this.#follower.acknowledgeAgain();
  }

  /** These nodes are to lead only where no other can. */
  avoid(nodes: ReadonlySet<number>): void {
    this.#context.avoided = nodes;
  }

  /**
   * Prepares for a new placement number, which ends the term. True: no command would be cut off now. A leader holds new
   * commands from this call on, and a follower waits for its leader to leave.
   */
  drain(partition: number): boolean {
    const role = this.#context.replicas.get(partition)?.role;
    if (role?.kind !== 'leader') return role?.kind !== 'follower';
    const { state } = role;
    state.isDraining = true;
    return !state.serves || (state.waits.length === 0 && isCommitted(state, state.touched));
  }

  /**
   * Gives up a damaged copy as soon as another replica leads; until then it may be the best there is. True: it is given
   * up, and records may vanish from it once the open batch is durable.
   */
  discardIfLed(partition: number): boolean {
    const replica = this.#context.replicas.get(partition);
    if (replica?.role.kind === 'follower' || replica?.copy.state === 'old') this.discard(partition);
    return replica !== undefined && replica.copy.state !== 'whole';
  }

  /** The records of this copy are not to be believed any more. Its promise and its position still are. */
  discard(partition: number): void {
    const { copies, replicas } = this.#context;
    const replica = replicas.get(partition);
    if (replica === undefined) return;
    this.#leader.stepDown(replica);
    this.#context.stopFollowing(replica, 0);
    const { state } = replica.copy;
    // An old copy has no position that could stand for what it acknowledged.
    replica.copy = { ...replica.copy, state: state === 'whole' ? 'damaged' : state === 'old' ? 'empty' : state };
    copies.markPartition(partition, replica.mark);
    this.#follower.acknowledgeAgain();
  }

  /** The followers that have every frame of a partition which is led here, or will have without another step. */
  caughtUpFollowers(partition: number): number[] {
    return this.#leader.byPartition.get(partition)?.group?.followers.map(({ to }) => to) ?? [];
  }

  /** Of a partition that is served here: the placement of its term, and the replicas that are level, counted or not. */
  servedOf(partition: number): { readonly placement: number; readonly caughtUp: readonly number[] } | undefined {
    const state = this.#leader.byPartition.get(partition);
    if (state?.serves !== true) return undefined;
    const caughtUp = state.replica.placement.replicas
      .map(({ node }) => node)
      .filter((node) => node === this.#context.node || this.#leader.streamTo(node)?.isCaughtUp(partition) === true);
    return { placement: state.term.placement, caughtUp };
  }

  /** By partition that has other replicas: what a stop notes for the next start. */
  get quietSpans(): Map<number, QuietSpan> {
    const spans = new Map<number, QuietSpan>();
    for (const { partition, placement, quietSpan } of this.#context.replicas.values()) {
      if (quietSpan !== undefined && placement.replicas.length > 1) spans.set(partition, quietSpan);
    }
    return spans;
  }

  /** Whether a copy from before there were leaders is left here. */
  get hasOldCopies(): boolean {
    return [...this.#context.replicas.values()].some(({ copy }) => copy.state === 'old');
  }

  /** How the replica here follows the leader of this term; undefined: it does not. */
  following(partition: number, term: Term): 'replicating' | 'copying' | undefined {
    const role = this.#context.replicas.get(partition)?.role;
    if (role?.kind !== 'follower' || compareTerms(role.term, term) !== 0) return undefined;
    return role.copying === undefined ? 'replicating' : 'copying';
  }

  /** Whether the leader of this term replaces the copy here since this frame, and nothing rests on its records. */
  takesTables(partition: number, term: Term, frame: number): boolean {
    const replica = this.#context.replicas.get(partition);
    if (replica?.role.kind !== 'follower' || compareTerms(replica.role.term, term) !== 0) return false;
    return replica.role.copying?.firstFrame === frame && ['empty', 'behind'].includes(replica.copy.state);
  }

  /** A level follower has other records than its leader here. */
  repair(partition: number, follower: number, how: Repair): void {
    this.#leader.diverged(partition, follower, how);
  }

  reportOf(partition: number): ReplicaReport | undefined {
    const { isDamaged, replicas } = this.#context;
    const replica = replicas.get(partition);
    if (replica === undefined) return undefined;
    return { state: replica.copy.state, position: positionOf(replica.copy), hasDamage: isDamaged(partition) };
  }

  /** Takes a step that an operator has agreed to (`recovery-plan.ts`). False: it does not fit the replica as it is now. */
  recover(partition: number, step: RecoveryStep): boolean {
    const { copies, isDamaged, nowMs, replicas } = this.#context;
    const replica = replicas.get(partition);
    if (replica === undefined || isDamaged(partition) !== (step === 'discard')) return false;
    if (step === 'discard') {
      this.discard(partition);
      return true;
    }
    const { state, horizon } = replica.copy;
    if (state === 'whole' || state === 'old' || replica.role.kind !== 'leaderless') return false;
    replica.copy = {
      state: step === 'merge' ? 'old' : 'behind',
      at: NOWHERE,
      commit: NOWHERE,
      horizon,
      stream: undefined,
    };
    replica.backlog = new Backlog(copies, NOWHERE);
    replica.base = 0;
    replica.role.dueMs = nowMs + MERGE_AFTER_MS;
    copies.markPartition(partition, replica.mark);
    return true;
  }
}
