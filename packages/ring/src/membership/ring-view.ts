/** This node's view of the topology, and the location of keys in it. Its epoch never decreases. */
import { assert } from '@torc/base/assert';
import { CodecError, DiskError } from '@torc/base/errors';
import { ringPositionOf } from '@torc/base/position';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { type VoteCounts, votesByReplicas } from '@torc/cluster/quorum/ring-majority';
import { decodeTopology, encodeTopology } from '@torc/cluster/topology/codec';
import { joinForkedTopologies } from '@torc/cluster/topology/forks';
import {
  placementClassNamed,
  holdsReplicas,
  memberOf,
  partitionIndexAtRingPosition,
  type Bucket,
  type Member,
  type PartitionPlacement,
  type Topology,
} from '@torc/cluster/topology/topology';

export interface KeyLocation {
  readonly bucket: Bucket;
  readonly partition: number;
  readonly placement: PartitionPlacement;
}

/** Writes a topology durably. `bytes` is its encoding. */
type SaveTopology = (bytes: Uint8Array, topology: Topology) => Promise<void>;

export class RingView {
  /** Called before a newer topology is stored. The adoption waits for a returned promise. */
  beforeAdoption: ((next: Topology) => Promise<void> | undefined) | undefined;
  readonly actor: number;
  /** Must succeed before this node stores a topology that lacks it, because its directory then never starts again. */
  beforeRemoval: (() => Promise<void>) | undefined;
  #topology: Topology;
  #unstored: Topology | undefined;
  #bytes: Uint8Array | undefined;
  #votesByReplicas: VoteCounts | undefined;
  #isDraining: boolean;
  readonly #listeners: ((topology: Topology) => void)[] = [];
  readonly #save: SaveTopology;
  /** Ensures that new topologies are adopted one at a time. */
  #queue: Promise<unknown> = Promise.resolve();
  readonly #alwaysKeepsHints: boolean;

  constructor(actor: number, topology: Topology, save: SaveTopology, probe?: TestInstrumentationProbe) {
    this.#alwaysKeepsHints = probe?.planted('member-removed-acknowledges') === true;
    this.#isDraining = isDraining(topology, actor);
    this.actor = actor;
    this.#save = save;
    this.#topology = topology;
  }

  get topology(): Topology {
    return this.#topology;
  }

  /** A newer topology that is being stored, or that could not be stored. */
  get unstored(): Topology | undefined {
    return this.#unstored;
  }

  get epoch(): number {
    return this.#topology.epoch;
  }

  get bytes(): Uint8Array {
    this.#bytes ??= encodeTopology(this.#topology);
    return this.#bytes;
  }

  get votesByReplicas(): VoteCounts {
    this.#votesByReplicas ??= votesByReplicas(this.#topology);
    return this.#votesByReplicas;
  }

  get self(): Member | undefined {
    return memberOf(this.#topology, this.actor);
  }

  get others(): number[] {
    return this.#topology.members.map(({ actor }) => actor).filter((actor) => actor !== this.actor);
  }

  /** Whether this node is leaving and has no replicas left, or has been removed. */
  get isDraining(): boolean {
    return this.#isDraining;
  }

  /**
   * Whether this node accepts hints: writes that it stores for later delivery to a leader. A node that is about to
   * leave the cluster does not accept them, because it may be removed at any moment.
   */
  get keepsHints(): boolean {
    return !this.#isDraining || this.#alwaysKeepsHints;
  }

  member(actor: number): Member | undefined {
    return memberOf(this.#topology, actor);
  }

  /** The member's name, or its numeric id if it is not a member. */
  nameOf(actor: number): string {
    return this.member(actor)?.id ?? String(actor);
  }

  /** The member's data centre, or an empty string if the id belongs to no member. */
  dcOf(actor: number): string {
    return this.member(actor)?.dc ?? '';
  }

  /**
   * The partitions that have a replica on this node, encoded as a string. Callers compare the string with an earlier
   * one to detect that this node has gained or lost a replica.
   */
  get heldReplicas(): string {
    return this.#topology.classes
      .map(({ name, placements }) => {
        const held = placements.flatMap(({ replicas }, partition) =>
          replicas.some(({ actor }) => actor === this.actor) ? [partition] : [],
        );
        return `${name} ${this.#topology.partitionBits} ${held.join()}`;
      })
      .join('; ');
  }

  get hasCountedReplica(): boolean {
    return this.#topology.classes.some(({ placements }) =>
      placements.some(({ replicas }) => replicas.some(({ actor, counted }) => counted && actor === this.actor)),
    );
  }

  get isRebuildingAnywhere(): boolean {
    return this.#topology.classes.some(({ placements }) =>
      placements.some(({ replicas }) => replicas.some(({ rebuilding }) => rebuilding)),
    );
  }

  /** Returns the database, partition and replicas of a key, or `undefined` if there is no such database. */
  locate(db: number, key: Uint8Array): KeyLocation | undefined {
    return this.locateAt(db, ringPositionOf(key, 0, key.length));
  }

  /** Like `locate`, for a ring position. */
  locateAt(db: number, position: number): KeyLocation | undefined {
    const bucket = this.#topology.buckets.find((one) => one.db === db);
    if (bucket === undefined) return undefined;
    const partition = partitionIndexAtRingPosition(this.#topology, bucket, position);
    const placement = placementClassNamed(this.#topology, bucket.placementClass).placements[partition];
    assert(placement !== undefined, 'every partition must have a placement');
    return { bucket, partition, placement };
  }

  /** The listener is called after each adoption of a newer topology. */
  onChange(listener: (topology: Topology) => void): void {
    this.#listeners.push(listener);
  }

  /**
   * Switches to a newer topology of the same cluster. Resolves to whether that topology, or an even newer one, is now
   * in use.
   *
   * The topology is saved to disk before it is used. Otherwise a crash could revert the node to older replica
   * assignments, under which it would accept requests that it had already rejected. If saving fails, the node keeps its
   * current topology, and gossip later delivers the new one again.
   *
   * If the two topologies have forked, the node switches to their join instead, unless its own `mayBeFalse`.
   */
  adopt(topology: Topology, mayBeFalse = false): Promise<boolean> {
    if (topology.clusterId !== this.#topology.clusterId) return Promise.resolve(false);
    const turn = this.#queue.then(() =>
      this.#adopt((mayBeFalse ? undefined : joinForkedTopologies(this.#topology, topology)) ?? topology),
    );
    this.#queue = turn;
    return turn;
  }

  /** Like `adopt`, for an encoded topology from a peer. Malformed bytes are ignored. */
  adoptBytes(bytes: Uint8Array): Promise<boolean> {
    try {
      return this.adopt(decodeTopology(bytes));
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      return Promise.resolve(false);
    }
  }

  async #adopt(topology: Topology): Promise<boolean> {
    if (topology.epoch <= this.epoch) return true;
    const bytes = encodeTopology(topology);
    try {
      const preparing = this.beforeAdoption?.(topology);
      if (preparing !== undefined) await preparing;
      if (memberOf(topology, this.actor) === undefined) {
        this.#isDraining = true;
        await this.beforeRemoval?.();
        this.beforeRemoval = undefined;
      }
      this.#unstored = topology;
      await this.#save(bytes, topology);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return false;
    }
    this.#topology = topology;
    this.#unstored = undefined;
    this.#bytes = bytes;
    this.#votesByReplicas = undefined;
    this.#isDraining = isDraining(topology, this.actor);
    for (const listener of this.#listeners) listener(topology);
    return true;
  }
}

function isDraining(topology: Topology, actor: number): boolean {
  const state = memberOf(topology, actor)?.state;
  return state === undefined || (state === 'leaving' && !holdsReplicas(topology, actor));
}
