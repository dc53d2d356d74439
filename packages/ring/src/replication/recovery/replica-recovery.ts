/** Protects this node's replicas when its disk is lost, damaged or full, and hands leadership over before it stops. */
import { noteLostWritesForFeeds } from '@torc/node/feed/lost-writes';
import { Refusal } from '@torc/base/errors';
import {
  type Append,
  type Hint,
  type HintMessage,
  type Message,
  NODE_STOPPING_FLAG,
} from '@torc/cluster/replication/messages';
import type { Leadership } from '@torc/cluster/leadership';
import type { PartitionRecoveryStep, ReplicaStateForPartitionRecovery } from '@torc/cluster/replication/recovery-plan';
import type { NodeParts } from '@torc/node/node-parts';
import { MAX_CLOCK_SKEW_MS } from '@torc/node/time/hybrid-timestamp-source';
import { sleep } from '@torc/node/time/sleep';
import type { PickNodeDependencies } from '../../shared-parts.ts';
import { hintWithRecomputedPartition } from '../replica-store/hint-records.ts';
import type { EngineReplicaStore } from '../engine-replica-store.ts';
import type { Partitions } from '../partitions.ts';
import type { ReplicaPlacementApplier } from '../replica-placement-applier.ts';
import { DamagedBlockRepair } from './damaged-block-repair.ts';
import { FullDiskRecovery } from './full-disk-recovery.ts';
import {
  ReplicaRebuildingFlagUpdater,
  type ReplicaRebuildingFlagUpdaterDeps,
} from './replica-rebuilding-flag-updater.ts';

/** Maximum time that a shutdown waits for other replicas to take over leadership. */
const HAND_OVER_MS = 1500;
const LOOK_MS = 5;

export interface ReplicaRecoveryDeps
  extends ReplicaRebuildingFlagUpdaterDeps,
    PickNodeDependencies<'peers' | 'recoveryStatus'> {
  readonly node: Pick<NodeParts, 'engine' | 'identity' | 'ports' | 'recordStore' | 'stamps'>;
  readonly store: EngineReplicaStore;
  readonly placing: ReplicaPlacementApplier;
  partitions(): Partitions;
  /** The replication protocol. Undefined after a full disk has rolled a log batch back, until the protocol restarts. */
  leadership(): Leadership | undefined;
}

/** The state of one of this node's replicas, as reported to `torc recover`. */
export interface PartitionReplicaReport extends ReplicaStateForPartitionRecovery {
  readonly placementClass: string;
  readonly partition: number;
}

export class ReplicaRecovery {
  readonly damage: DamagedBlockRepair;
  readonly fullDisk: FullDiskRecovery;
  readonly #deps: ReplicaRecoveryDeps;
  readonly #flags: ReplicaRebuildingFlagUpdater;
  #isStopping = false;

  constructor(deps: ReplicaRecoveryDeps) {
    this.#deps = deps;
    this.#flags = new ReplicaRebuildingFlagUpdater(deps);
    this.fullDisk = new FullDiskRecovery({ ...deps, engine: deps.node.engine });
    this.damage = new DamagedBlockRepair(deps);
  }

  #condition(): number {
    return this.fullDisk.condition() | (this.#isStopping ? NODE_STOPPING_FLAG : 0);
  }

  tick(nowMs: number): void {
    const { store, placing, ring, recoveryStatus } = this.#deps;
    if (placing.hasLostState(store)) recoveryStatus.suspect('marks');
    // Get the protocol instance only now, because the call of `suspect` above restarts the protocol with a new
    // instance.
    const leadership = this.#deps.leadership();
    if (leadership === undefined) return;
    const { maintenance, handOvers } = leadership;
    maintenance.setCondition(ring.actor, this.#condition());
    handOvers.tick();
    this.#flags.tick(maintenance, placing.partitions, nowMs);
    this.damage.tick(leadership, nowMs);
    if (this.#deps.leadership() !== undefined) this.fullDisk.tick(maintenance, nowMs);
  }

  /**
   * Passes a peer's message to the replication protocol, unless this node has to ignore it for now. Returns false if
   * the ignored message was an append. The caller must then end that replication stream.
   */
  receive(leadership: Leadership, from: number, message: Message): boolean {
    const { clock, store, node, placing, recoveryStatus, ring } = this.#deps;
    // Ignore a peer that has not accepted this node's startup greeting yet: it may have evidence that this node's disk
    // is an old copy.
    if (recoveryStatus.state === 'sound' && !recoveryStatus.isAcceptedBy(from)) return message.type !== 'append';
    if (message.type === 'append' && !this.#admits(leadership, message)) return false;
    // The very first answer to a leader must say that the disk is full.
    if (node.engine.isFull) leadership.maintenance.setCondition(ring.actor, this.#condition());
    if (message.type === 'ballot') placing.place(leadership, store);
    if (message.type === 'append' && message.entries.index.length + message.catchUps.length > 0)
      node.stamps.cover(message.stamp - 1, MAX_CLOCK_SKEW_MS);
    leadership.receive(from, message.type === 'hints' ? this.#placed(message) : message, clock.monotonicMs());
    if (message.type === 'ack') leadership.maintenance.setCondition(from, message.condition);
    for (let spoiled = store.failedPartitions.pop(); spoiled !== undefined; spoiled = store.failedPartitions.pop()) {
      leadership.maintenance.discard(spoiled);
    }
    return true;
  }

  /**
   * Durably marks the replicas as empty, because the disk was replaced or restored. Returns false if it must be
   * retried.
   */
  markReplicasEmpty(): boolean {
    const { store, placing } = this.#deps;
    if (this.#deps.leadership() === undefined) return false;
    placing.forget(store);
    if (!store.commit()) return false;
    if (store.isStateLost) store.refused();
    if (!placing.hasLostState(store)) return true;
    this.damage.dropBlocks(() => true);
    return false;
  }

  /** Hands leadership over before a shutdown. Resolves when that is done, is impossible, or has timed out. */
  async handOver(): Promise<void> {
    const { clock, node, ring } = this.#deps;
    const untilMs = clock.monotonicMs() + HAND_OVER_MS;
    this.#isStopping = true;
    try {
      while (clock.monotonicMs() < untilMs) {
        const leadership = this.#deps.leadership();
        if (leadership === undefined) return;
        const { maintenance, handOvers } = leadership;
        node.engine.log.requireRunning();
        maintenance.setCondition(ring.actor, this.#condition());
        if (handOvers.isDone) return;
        await sleep(clock, LOOK_MS);
      }
    } catch (error) {
      // A `Refusal` means that the commit log no longer accepts writes. A leadership transfer cannot be recorded then,
      // so shut down without transferring leadership.
      if (!(error instanceof Refusal)) throw error;
    }
  }

  /**
   * Returns a status report for each of this node's voting replicas. The list is empty while the node suspects that its
   * disk has lost data, or has not yet ruled that out.
   */
  reports(): PartitionReplicaReport[] {
    const { partitions } = this.#deps.placing;
    return [...partitions.all()].flatMap(({ partition }) => {
      if (!partitions.countedOf(partition).includes(this.#deps.ring.actor)) return [];
      const report = this.#deps.leadership()?.maintenance.reportOf(partition);
      const { placementClass, index } = partitions.nameOf(partition);
      return report === undefined ? [] : [{ placementClass, partition: index, ...report }];
    });
  }

  /** Durably applies a recovery step that an operator has confirmed. Returns the number of replicas that it changed. */
  recover(step: PartitionRecoveryStep, placementClass: string, indexes: readonly number[]): number {
    const { store, placing, ring } = this.#deps;
    if (this.#deps.leadership() === undefined || ring.topology.partitionBits !== placing.partitions.bits) return 0;
    const taken = indexes.filter((index) => {
      const partition = placing.partitions.numberAt(placementClass, index);
      return partition !== undefined && this.#deps.leadership()?.maintenance.recover(partition, step) === true;
    });
    if (taken.length > 0) noteLostWritesForFeeds(this.#deps.node.engine);
    return store.commit() ? taken.length : 0;
  }

  #admits({ maintenance }: Leadership, { catchUps, entries, pieces }: Append): boolean {
    const { isFull, isOverHardLimit } = this.#deps.node.engine;
    if (!isFull) return !isOverHardLimit;
    const copiedBytes = [...catchUps, ...pieces].reduce((sum, { changes }) => sum + changes.length, 0);
    // Memory that cannot be flushed must not prevent the rebuild that would make room for the flush.
    if (isOverHardLimit) return this.fullDisk.isRebuilding && copiedBytes + entries.index.length === 0;
    // A catch-up also writes the pieces that were staged before it.
    return copiedBytes + catchUps.length === 0 || this.fullDisk.admitsCopy(copiedBytes + maintenance.stagedBytes);
  }

  #placed(message: HintMessage): HintMessage {
    const place = (hint: Hint): Hint => hintWithRecomputedPartition(hint, this.#deps.placing.partitions);
    const keep = this.#deps.ring.keepsHints ? message.keep.map(place) : [];
    return { ...message, keep, give: message.give.map(place) };
  }
}
