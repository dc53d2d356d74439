/**
 * Ends a *false ring*: founders that lost their disks, and then created the ring again while its other members were
 * unreachable. They cannot tell that from a first start, so they serve until a member of the real ring reaches them.
 *
 * 1. The node saves its keys as a checkpoint before it discards a replica, or adopts the real topology.
 * 2. It sends its topology to no member that may still prove the ring false.
 * 3. If the false ring has changed its topology so that the real one cannot replace it, the node stops.
 *
 * An outdated copy looks the same if a member that it has never met is the first to object. It then gets a checkpoint
 * too.
 */
import { sameBytes } from '@torc/base/bytes';
import type { Disk } from '@torc/base/ports/disk';
import { lastShardingLayoutSwitchOf } from '@torc/cluster/layout/change-state';
import { decodeTopology } from '@torc/cluster/topology/codec';
import { memberOf, type Topology } from '@torc/cluster/topology/topology';
import type { TorcNode } from '@torc/node/node';
import { CHECKPOINTS_DIRECTORY } from '@torc/storage/maintenance/checkpoint';
import { manifestNumbers } from '@torc/storage/commit-log/names';
import { tryDecode } from '../peers/receive-message.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { ClusterFiles } from './cluster-files.ts';
import { movesReplicasToUnknownMembers, ProvisionalCheckpoint } from './provisional-checkpoint.ts';

const CHECKPOINT_PREFIX = 'false-ring-';

/** The node has served in place of a ring's member, and cannot rejoin that ring with its directory. */
export class FalseRingError extends Error {
  override readonly name = 'FalseRingError';
}

export interface FalseRingCheckDeps
  extends PickNodeDependencies<'probe' | 'ring' | 'peers' | 'stamps' | 'recoveryStatus'> {
  readonly node: TorcNode;
  readonly disk: Disk;
  readonly files: Pick<ClusterFiles, 'ownBoots' | 'peerBoots' | 'restored'>;
  /** `path` is relative to the data directory. */
  onSaved(path: string, keys: number): void;
  /** The node must stop. */
  onDiverged(error: FalseRingError): void;
}

export class FalseRingCheck {
  readonly #deps: FalseRingCheckDeps;
  readonly #firstMembers: readonly number[];
  /** The peers that this disk had met before this start. */
  readonly #metBefore: ReadonlySet<number>;
  readonly #wasAccepted: boolean;
  readonly #isDisabled: boolean;
  /** The members of the real ring that have proved this one false. */
  readonly #witnesses = new Set<number>();
  readonly #provisional: ProvisionalCheckpoint;
  #hasRealTopology = false;
  #saving: Promise<void> | undefined;

  constructor(deps: FalseRingCheckDeps) {
    const { files, probe, ring } = deps;
    this.#deps = deps;
    this.#firstMembers = ring.others;
    this.#metBefore = new Set(ring.others.filter((actor) => files.peerBoots.of(actor) !== undefined));
    this.#wasAccepted = files.ownBoots.wasAccepted;
    // A restored member has forgotten its peers.
    this.#isDisabled = files.restored !== undefined || probe.planted('false-ring-discarded');
    this.#provisional = new ProvisionalCheckpoint(deps.node, deps.disk);
    ring.beforeAdoption = (next) =>
      this.#mayBeFalse() && movesReplicasToUnknownMembers(ring.topology, next, ring.actor)
        ? this.#provisional.save(this.#newName(), ring.topology.nextActor)
        : undefined;
  }

  /** Whether the node must wait for the real ring's topology before it is rebuilt. */
  get isPending(): boolean {
    return this.#witnesses.size > 0 && !this.#hasRealTopology;
  }

  /** The checkpoints of false rings, relative to the data directory. They stay until the operator deletes them. */
  get checkpoints(): string[] {
    const { disk } = this.#deps;
    if (!disk.list('').includes(CHECKPOINTS_DIRECTORY)) return [];
    return disk
      .list(CHECKPOINTS_DIRECTORY)
      .filter((name) => name.startsWith(CHECKPOINT_PREFIX) && name !== this.#provisional.name)
      .map((name) => `${CHECKPOINTS_DIRECTORY}/${name}`)
      .filter((path) => manifestNumbers(disk.list(path)).length > 0);
  }

  maySendTopologyTo(actor: number): boolean {
    const { files, recoveryStatus } = this.#deps;
    if (this.isPending) return false;
    if (!this.#mayBeFalse() || this.#metBefore.has(actor) || !this.#firstMembers.includes(actor)) return true;
    // A peer that has not greeted this node may need the topology to recognize it as a member.
    return recoveryStatus.isAcceptedBy(actor) || files.peerBoots.of(actor) === undefined;
  }

  /** Call it whenever a peer accepts this disk. Throws a `DiskError`. */
  onAccepted(actor: number): void {
    if (this.#witnesses.size === 0) this.#provisional.onAccepted(actor, this.#deps.ring.topology);
  }

  /**
   * Call it whenever a peer reports a boot that this disk lacks. Rejects with a `DiskError`. `knowsNoBoot`: the peer
   * knows no boot of this disk. It then counts as never met, even if it greeted this node just before a crash.
   */
  async onObjection(actor: number, knowsNoBoot: boolean): Promise<void> {
    const { peers, stamps } = this.#deps;
    const wasMet = this.#metBefore.has(actor) && !knowsNoBoot;
    if (!wasMet) this.#provisional.keep();
    if (!this.isPending && (wasMet || !this.#mayBeFalse())) return;
    await this.#stopServing(actor);
    peers.send(actor, { kind: 'want-topology', stamp: stamps.last, epoch: 0 });
  }

  /** Adopts a peer's encoded topology if it is newer. Malformed bytes are ignored. Rejects with a `DiskError`. */
  async receiveTopology(from: number, bytes: Uint8Array): Promise<void> {
    const { recoveryStatus, ring } = this.#deps;
    const topology = tryDecode(() => decodeTopology(bytes));
    if (topology?.clusterId !== ring.topology.clusterId) return;
    const isProof = this.#provesFalse(from, topology);
    const isFromWitness = isProof || (this.isPending && this.#witnesses.has(from));
    const isOlder = topology.epoch < ring.epoch;
    if (isFromWitness && (isOlder || (topology.epoch === ring.epoch && !this.#isOwnTopology(bytes)))) {
      const peer = memberOf(topology, from)?.id ?? String(from);
      const problem = `this node has created its ring again after a lost disk, and has changed it, while ${peer} runs the original ring`;
      return this.#deps.onDiverged(new FalseRingError(problem));
    }
    if (isFromWitness) await this.#stopServing(from);
    else if (this.isPending) return;
    const isStranger = this.#mayBeFalse() && !this.#metBefore.has(from) && !recoveryStatus.isAcceptedBy(from);
    if ((await ring.adopt(topology, isFromWitness || isStranger)) && isFromWitness) this.#hasRealTopology = true;
  }

  #isOwnTopology(bytes: Uint8Array): boolean {
    const own = this.#deps.ring.bytes;
    return sameBytes(own, bytes);
  }

  /** Whether this disk has served, and no peer has objected to it yet. */
  #mayBeFalse(): boolean {
    const { state, suspicionCount } = this.#deps.recoveryStatus;
    return !this.#isDisabled && suspicionCount === 0 && (this.#wasAccepted || state === 'sound');
  }

  /**
   * Whether a peer's topology cannot have followed this node's own. Its adoption may delete replicas, and the peer
   * cannot object earlier unless both nodes know each other as members.
   */
  #provesFalse(from: number, next: Topology): boolean {
    const { files, ring } = this.#deps;
    const own = ring.topology;
    if (!this.#mayBeFalse()) return false;
    if (memberOf(next, ring.actor) === undefined)
      return next.epoch > own.epoch && this.#firstMembers.includes(from) && files.peerBoots.of(from) === undefined;
    if (next.nextActor <= own.nextActor) return false;
    const isFromStranger = from >= own.nextActor;
    // A sole member stores every change first, and a switch of layouts needs every member.
    if (isFromStranger && (own.members.length === 1 || next.epoch <= own.epoch)) return true;
    return (lastShardingLayoutSwitchOf(next)?.epoch ?? 0) > own.epoch;
  }

  async #stopServing(witness: number): Promise<void> {
    this.#witnesses.add(witness);
    this.#deps.recoveryStatus.suspect('false-ring');
    this.#saving ??= this.#save().catch((error: unknown) => {
      this.#saving = undefined;
      throw error;
    });
    await this.#saving;
  }

  #newName(): string {
    return `${CHECKPOINT_PREFIX}${Math.floor(this.#deps.node.wallMs())}`;
  }

  async #save(): Promise<void> {
    const { node } = this.#deps;
    this.#provisional.keep();
    if (!node.mayHaveKeys) return;
    const keys = node.keyCount;
    const { path } = await node.engine.checkpoint(this.#newName());
    this.#deps.onSaved(path, keys);
  }
}
