/**
 * Tracks whether this node can trust its disk to hold everything that it has acknowledged. At startup the node asks its
 * peers, which may have evidence that the disk was replaced or restored from an older copy. The states are:
 *
 * - `new`: the node has started, and is waiting for its peers' answers. Its replicas are inactive.
 * - `sound`: no reachable peer has such evidence.
 * - `suspect`: the disk was replaced, is an older copy, or had damaged data discarded (salvage). The node's replicas
 *   are inactive until they are marked as empty, and the topology has a new version of their partitions' replica lists.
 *   The node then becomes sound, and the leaders rebuild the replicas.
 *
 * If all peers are down, the node becomes sound anyway, so that it can serve leaderless requests. This does not apply
 * to a new disk, which a majority of the members must accept first. Such a disk may be an empty replacement, with which
 * the node would have no data and would reuse timestamps, and other empty replacements have no evidence against it.
 *
 * An older copy is accepted while no reachable peer has evidence against it. The writes that it has lost are then found
 * when a replica that has them returns (`lost-writes/leader-history-check.ts`).
 */
import { assert } from '@torc/base/assert';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';

export type RecoveryState = 'new' | 'sound' | 'suspect';

export interface RecoveryStatusDeps {
  readonly probe: TestInstrumentationProbe;
  /**
   * Whether enough peers (`confirmsNewDisk`) have ever accepted this node's startup check with its current disk. In
   * that check, peers look for evidence that the disk was replaced or is an older copy.
   */
  wasAccepted(): boolean;
  /** Whether this node has a replica that counts towards a majority. */
  hasCountedReplica(): boolean;
  /** Whether this node is known to have peers, even if its topology lists none yet. */
  readonly expectsPeers: boolean;
  /** The other members in the newest topology. */
  others(): readonly number[];
  isDown(actor: number): boolean;
}

export class RecoveryStatus {
  readonly #deps: RecoveryStatusDeps;
  readonly #acceptedBy = new Set<number>();
  readonly #trustsOnePeer: boolean;
  #state: RecoveryState = 'new';
  #suspicionCount = 0;
  #onDoubt = (): void => {};

  constructor(deps: RecoveryStatusDeps) {
    this.#deps = deps;
    this.#trustsOnePeer = deps.probe.planted('empty-disk-trusts-one-peer');
  }

  get state(): RecoveryState {
    return this.#state;
  }

  /**
   * The number of times that the node has suspected data loss on its disk. The `suspect` state may last only
   * milliseconds, so code that polls the state could miss it, and should watch this counter instead.
   */
  get suspicionCount(): number {
    return this.#suspicionCount;
  }

  get isSuspect(): boolean {
    return this.#state === 'suspect';
  }

  /**
   * Whether the node has found, since it started, that its disk may have lost data, and has then reset its replicas. If
   * so, the Raft votes and other promises that it made before this start no longer apply.
   */
  get isCleared(): boolean {
    return this.#suspicionCount > 0 && this.#state === 'sound';
  }

  /**
   * Whether this node may replicate with the given peer. The peer must first have confirmed that it has no evidence
   * that this node's disk is an older copy. A peer that was down at startup has not confirmed that yet. No confirmation
   * is needed if this node has already reset its replicas (`isCleared`).
   */
  isAcceptedBy(actor: number): boolean {
    return this.#acceptedBy.has(actor) || this.isCleared;
  }

  /**
   * Whether the acceptance by these peers, at least one, lets a new disk serve. Together with this node they must be a
   * majority of the members. One peer suffices for a node that cannot be part of a majority with forgotten replicas:
   * one that is being added, or has been reset.
   */
  confirmsNewDisk(peers: ReadonlySet<number>): boolean {
    const others = this.#deps.others();
    const votes = 1 + others.filter((actor) => peers.has(actor)).length;
    return 2 * votes > others.length + 1 || this.isCleared || this.#trustsOnePeer || !this.#deps.hasCountedReplica();
  }

  /** `listener` is called when the node finds that it cannot trust its disk, and again when it has recovered. */
  onDoubt(listener: () => void): void {
    this.#onDoubt = listener;
  }

  /**
   * Records that a peer has accepted this node's startup check. In that check, the node asks each peer whether it has
   * evidence that the node's disk was replaced or restored from an older copy.
   */
  onAccepted(actor: number): void {
    this.#acceptedBy.add(actor);
    this.update();
  }

  /**
   * Starts trusting this node's disk once every peer has either accepted the node's startup check or is down. In that
   * check, peers look for evidence that the disk was replaced or is an older copy. Call this periodically, because a
   * peer that has not replied yet may go down.
   */
  update(): void {
    if (this.#state !== 'new') return;
    const deps = this.#deps;
    const all = deps.others();
    if ((all.length > 0 || deps.expectsPeers) && !deps.wasAccepted()) return;
    if (all.every((actor) => this.#acceptedBy.has(actor) || deps.isDown(actor))) this.#state = 'sound';
  }

  suspect(why: string): void {
    if (this.#state === 'suspect') return;
    this.#deps.probe.reached(`suspect-${why}`);
    this.#state = 'suspect';
    this.#suspicionCount += 1;
    this.#onDoubt();
  }

  /**
   * Makes the node trust its disk again after a suspected data loss. Call it once the cluster topology records that
   * this node's replicas must be rebuilt from the other members.
   */
  cleared(): void {
    assert(this.#state === 'suspect', 'only a suspect node can be cleared');
    this.#state = 'sound';
    this.#onDoubt();
  }
}
