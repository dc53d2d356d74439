/**
 * Creates new versions of the topology. Normally a group of voting members agrees on each change. At first, however,
 * one fixed member makes changes on its own. It is called the *authority* (`legacy-topology-authority.ts`).
 *
 * Once the authority is connected to every member, it hands its role over to the voters. It does so by writing the
 * topology in a newer format. Older releases, which do not support voting, cannot read that format. A node that is
 * later downgraded to such a release can therefore never act as the authority again.
 */
import { decodeRequest, encodeReply } from '@torc/cluster/agreement/codec';
import type { Vote } from '@torc/cluster/agreement/messages';
import { Proposer } from '@torc/cluster/agreement/proposer';
import { Voter } from '@torc/cluster/agreement/voter';
import type { VoterRecoveryPlan } from '@torc/cluster/agreement/voter-recovery';
import { isBlockedByPossibleFence } from '@torc/cluster/quorum/possible-fence';
import { withNextEpoch } from '@torc/cluster/topology/edits';
import { classesInGeneration, generationOf } from '@torc/cluster/topology/forks';
import { withHistoryEntry } from '@torc/cluster/topology/history';
import { changeReplicas, outgoingReplicaOf, type ReplicaEdit } from '@torc/cluster/topology/replica-edits';
import { usesTopologyVoting, TopologyError, type Topology } from '@torc/cluster/topology/topology';
import { runInBackground } from '@torc/storage/background-errors';
import type { ChangeReplicaStateRequest, PartitionReplicaReference } from '@torc/wire/peer/messages';
import { refusalReply, type ReplyBody } from '../peers/peer-request.ts';
import { tryDecode } from '../peers/receive-message.ts';
import { LegacyTopologyAuthority, type TopologyAuthorityDeps } from './legacy-topology-authority.ts';
import { announceTopology } from './spread-topology.ts';
import type { TopologyChange, TopologyChangeProposer } from './topology-change-proposer.ts';
import { createTopologyAgreementHost, type AgreementHostDeps } from './create-topology-agreement-host.ts';

/**
 * Timeout for two operations: switching from a single decision-making node to agreement among the voting members, and
 * `torc topology recover`.
 */
const WITHIN_MS = 5000;

export interface TopologyEditorDeps extends TopologyAuthorityDeps, AgreementHostDeps {
  readonly vote: Vote;
}

export class TopologyEditor implements TopologyChangeProposer {
  readonly #deps: TopologyEditorDeps;
  readonly #authority: LegacyTopologyAuthority;
  readonly #voter: Voter;
  readonly #proposer: Proposer;
  readonly #ignoresFences: boolean;
  #isHandingOver = false;

  constructor(deps: TopologyEditorDeps) {
    const host = createTopologyAgreementHost(deps);
    this.#deps = deps;
    this.#authority = new LegacyTopologyAuthority(deps);
    this.#voter = new Voter(host, deps.vote);
    this.#proposer = new Proposer(host, this.#voter);
    this.#ignoresFences = deps.probe.planted('fenced-side-edits-topology');
    const { handlers } = deps.peers;
    handlers.onRequest('change-replicas', (from, request, deadlineMs) => this.serve(from, request, deadlineMs));
    handlers.onRequest('ask-voter', (from, { body }) => this.#vote(from, body));
    handlers.onRound(() => this.round());
  }

  /**
   * The members that can be asked to propose a topology change, in the order in which to try them. All nodes use the
   * same order, so two members rarely propose at the same time.
   */
  get proposers(): readonly number[] {
    const { ring, peers } = this.#deps;
    const { voters } = ring.topology;
    if (!usesTopologyVoting(ring.topology)) return voters.slice(0, 1);
    return voters.filter((actor) => actor === ring.actor || (peers.isConnected(actor) && !peers.isDown(actor)));
  }

  get isLeading(): boolean {
    const { ring, recoveryStatus } = this.#deps;
    return recoveryStatus.state === 'sound' && this.proposers[0] === ring.actor;
  }

  /** Whether the members that this node cannot reach may have fenced it. It then proposes only their exclusion. */
  get mayBeFenced(): boolean {
    const { topology } = this.#deps.ring;
    return this.#isBlocked(topology, topology);
  }

  async propose(change: TopologyChange, deadlineMs: number): Promise<boolean> {
    let isBlocked = false;
    const allowed: TopologyChange = (now) => {
      const next = change(now);
      isBlocked = next !== undefined && this.#isBlocked(now, next);
      return isBlocked ? undefined : next;
    };
    const isAgreedOn = await (usesTopologyVoting(this.#deps.ring.topology)
      ? this.#announced(() => this.#proposer.propose(allowed, deadlineMs))
      : this.#authority.propose(allowed, deadlineMs));
    return isAgreedOn && !isBlocked;
  }

  #isBlocked(now: Topology, next: Topology): boolean {
    const { peers, ring } = this.#deps;
    const unreachable = ring.others.filter((actor) => !peers.isConnected(actor) || peers.isDown(actor));
    return !this.#ignoresFences && isBlockedByPossibleFence(now, next, new Set(unreachable));
  }

  /** Computes the plan for `torc topology recover`, without changing the topology. See `Proposer`. */
  plan(): Promise<VoterRecoveryPlan | undefined> {
    return this.#proposer.plan();
  }

  recover(gone: readonly number[]): Promise<boolean> {
    return this.#announced(() => this.#proposer.recover(gone, this.#deps.clock.monotonicMs() + WITHIN_MS));
  }

  async serve(from: number, request: ReplicasRequest, deadlineMs: number): Promise<ReplyBody> {
    const { ring } = this.#deps;
    const change: TopologyChange = (now) => {
      if (request.change === 'forked') return inNextGeneration(now, request.replicas);
      const edits = requestedEdits(now, from, request);
      return edits.length === 0 && !isLoss(request) ? undefined : changeReplicas(now, edits);
    };
    try {
      const isMade = await (isLoss(request) && from === ring.actor && !usesTopologyVoting(ring.topology)
        ? this.#authority.proposeAfterLoss(change, deadlineMs)
        : this.propose(change, deadlineMs));
      if (isMade) return { kind: 'replicas-changed', document: ring.bytes };
      return refusalReply('not-authority', 'this node could not commit the requested topology change');
    } catch (error) {
      if (!(error instanceof TopologyError)) throw error;
      return refusalReply('bad-message', error.message);
    }
  }

  async #vote(from: number, body: Uint8Array): Promise<ReplyBody> {
    const request = tryDecode(() => decodeRequest(body));
    if (request === undefined) return refusalReply('bad-message', 'malformed request to a voter');
    const reply = await this.#voter.serve(from, request);
    if (reply === undefined)
      return refusalReply('not-authority', 'this node cannot vote on topology changes at the moment');
    return { kind: 'voted', body: encodeReply(reply) };
  }

  /**
   * Called once per gossip round. If this node still changes the topology on its own, it transfers that role to the
   * group of voting members as soon as it is connected to all members.
   */
  round(): void {
    const { clock, ring, peers } = this.#deps;
    if (usesTopologyVoting(ring.topology) || this.#isHandingOver || !this.isLeading) return;
    const canVote = (actor: number): boolean => actor === ring.actor || peers.isConnected(actor);
    const isTime = ({ members }: Topology): boolean => members.every(({ actor }) => canVote(actor));
    if (!isTime(ring.topology)) return;
    const author = { by: ring.self?.id ?? '', wallMs: clock.wallMs() };
    const handOver: TopologyChange = (now) =>
      isTime(now) ? withHistoryEntry(now, withNextEpoch(now, {}), author) : undefined;
    this.#isHandingOver = true;
    void runInBackground(
      clock,
      this.#authority.propose(handOver, clock.monotonicMs() + WITHIN_MS).finally(() => {
        this.#isHandingOver = false;
      }),
    );
  }

  /**
   * Runs `work`, and sends the topology to all members if `work` changed it. Gossip would deliver the new topology too,
   * but more slowly. Speed matters because a partition whose replica configuration has changed is blocked until all its
   * replicas have the new topology.
   */
  async #announced(work: () => Promise<boolean>): Promise<boolean> {
    const { ring, peers, stamps } = this.#deps;
    const { epoch } = ring;
    const isAgreedOn = await work();
    if (ring.epoch > epoch) announceTopology(ring, peers, stamps);
    return isAgreedOn;
  }
}

type ReplicasRequest = Pick<ChangeReplicaStateRequest, 'change' | 'replicas'>;

/**
 * Whether the request reports that its sender has lost its disk. Such a request always produces a new topology version
 * (epoch), even if no replica's state changes.
 */
function isLoss({ change, replicas }: ReplicasRequest): boolean {
  return change === 'rebuilding' && replicas.length === 0;
}

/** Returns `undefined` if all these partitions have left the generation in which they have forked. */
function inNextGeneration(topology: Topology, forked: readonly PartitionReplicaReference[]): Topology | undefined {
  const next = new Map(
    forked.map((one) => [`${one.placementClass} ${one.partition}`, generationOf(one.placement) + 1]),
  );
  const classes = classesInGeneration(topology, (name, partition) => next.get(`${name} ${partition}`) ?? 0);
  const isChanged = classes.some(({ placements }, at) =>
    placements.some((placement, partition) => placement !== topology.classes[at]?.placements[partition]),
  );
  return isChanged ? withNextEpoch(topology, { classes }) : undefined;
}

function requestedEdits(topology: Topology, from: number, request: ReplicasRequest): readonly ReplicaEdit[] {
  if (isLoss(request)) return lossEdits(topology, from);
  return flagEdits(topology, from, request.replicas, request.change === 'rebuilding');
}

/**
 * Returns the topology edits that mark a node's replicas as rebuilding after it has lost its disk. The node's Raft
 * votes are lost too, so each of its partitions gets a new configuration version, which supersedes all earlier terms.
 *
 * If the node is one of two voting replicas, a third one that is on its way out counts again. It may have writes that
 * the other lacks (rule 7 in `next-replica-move-steps.ts`). Any two majorities of these three sets overlap.
 */
function lossEdits(topology: Topology, actor: number): readonly ReplicaEdit[] {
  const edits: ReplicaEdit[] = [];
  for (const { name, placements } of topology.classes) {
    for (const [partition, placement] of placements.entries()) {
      const { replicas } = placement;
      // Skip partitions that have no replica on this node, and those with no other replica to rebuild it from.
      if (replicas.length < 2 || !replicas.some((replica) => replica.actor === actor)) continue;
      const at = { placementClass: name, partition };
      edits.push({ ...at, kind: 'rebuilding', actor });
      const third = outgoingReplicaOf(placement);
      if (third !== undefined && third !== actor) edits.push({ ...at, kind: 'filled', actor: third });
    }
  }
  return edits;
}

function flagEdits(
  topology: Topology,
  actor: number,
  names: readonly PartitionReplicaReference[],
  rebuilding: boolean,
): readonly ReplicaEdit[] {
  return names.flatMap(({ placementClass, partition, placement }): ReplicaEdit[] => {
    const now = topology.classes.find(({ name }) => name === placementClass)?.placements[partition];
    const replica = now?.replicas.find((one) => one.actor === actor);
    // Ignore the request for a newly added replica that does not vote yet. Only the partition's leader may report such
    // a replica as complete.
    if (now?.number !== placement || replica?.rebuilding !== !rebuilding || !replica.counted) return [];
    return [{ placementClass, partition, actor, kind: 'flag', rebuilding }];
  });
}
