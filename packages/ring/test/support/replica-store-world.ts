/** A test fixture: one node's replication storage on a simulated disk. */
import { asciiBytes } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import type { LogPosition } from '@torc/cluster/replication/position';
import type {
  PersistedPartitionState,
  PersistedReplicationStreamState,
} from '@torc/cluster/replication/persisted-state';
import { SimClock } from '@torc/sim/clock';
import type { Topology } from '@torc/cluster/topology/topology';
import { buildInitialTopology } from '@torc/sim/cluster/cluster-world';
import { SimDisk } from '@torc/sim/disk/disk';
import type { UnsyncedDataLossMode } from '@torc/sim/disk/loss';
import { SimCoverageAndFaultProbe } from '@torc/sim/probe';
import { SimRandom } from '@torc/sim/random';
import { createEnginePorts } from '@torc/sim/runs/engine-setup';
import { Scheduler } from '@torc/sim/scheduler';
import { composeNodeParts } from '@torc/node/compose';
import { recordChangesInByteRange } from '@torc/cluster/replication/changes';
import type { NodeParts } from '@torc/node/node-parts';
import { TorcNode } from '@torc/node/node';
import type { NodeOptions } from '@torc/node/options';
import { ValueVersionToWrite, KeyReadResultView } from '@torc/node/store/views';
import { TEST_NODE_OPTIONS } from '@torc/testkit/node-world';
import { EngineReplicaStore } from '../../src/replication/engine-replica-store.ts';
import { Partitions } from '../../src/replication/partitions.ts';

const PARTITION_BITS = 1;

export const TOPOLOGY: Topology = buildInitialTopology({
  members: [{ id: 'a', host: 'a', rack: 'r', dc: 'd', weight: 100 }],
  partitionBits: PARTITION_BITS,
  classes: [{ name: 'main', replicaCount: 1, replicaCountByDc: [] }],
  buckets: [0, 1].map((db) => ({ name: `b${db}`, db, conflict: 'latest', placementClass: 'main' })),
});

export const PARTITIONS: Partitions = new Partitions(TOPOLOGY);

export class ReplicaStoreWorld {
  readonly scheduler: Scheduler = new Scheduler();
  readonly random: SimRandom = new SimRandom(1);
  readonly actor: number;
  clock: SimClock = new SimClock(this.scheduler, { wallStartMs: 1_800_000_000_000 });
  disk: SimDisk = new SimDisk({ clock: this.clock, random: this.random.fork('disk') });
  refused: number[] = [];
  #bootCount = 0;
  #parts: NodeParts | undefined;
  #store: EngineReplicaStore | undefined;

  constructor(actor = 1) {
    this.actor = actor;
  }

  get parts(): NodeParts {
    if (this.#parts === undefined) throw new Error('the node is not open');
    return this.#parts;
  }

  get store(): EngineReplicaStore {
    if (this.#store === undefined) throw new Error('the node is not open');
    return this.#store;
  }

  async open(options: NodeOptions = TEST_NODE_OPTIONS): Promise<this> {
    this.#bootCount += 1;
    const { clock, disk } = this;
    const random = this.random.fork(`life ${this.#bootCount}`);
    const ports = createEnginePorts({
      clock,
      disk,
      random,
      probe: new SimCoverageAndFaultProbe({ random, cruelty: 0 }),
    });
    const listener = {
      durable(): void {},
      refused: (batch: number) => void this.refused.push(batch),
      stopped(): void {},
    };
    const composed = composeNodeParts(ports, listener, options, { actor: this.actor, isStandalone: false });
    this.#parts = await this.scheduler.settle(composed);
    this.#store = new EngineReplicaStore(this.#parts, () => PARTITIONS);
    return this;
  }

  /** Simulates a power failure and restarts. */
  async restart(mode: UnsyncedDataLossMode = 'dropped', options: NodeOptions = TEST_NODE_OPTIONS): Promise<this> {
    this.clock.kill();
    this.clock = new SimClock(this.scheduler, { wallStartMs: 1_800_000_000_000 + this.scheduler.nowMs() });
    this.disk = this.disk.restart(mode, { label: String(this.#bootCount), clock: this.clock });
    return this.open(options);
  }

  /** Ends the event-loop turn, which commits the open batch. */
  turn(): Promise<void> {
    return this.scheduler.runFor(1);
  }

  /** Writes a key as a server would, and returns the encoded changes. */
  write(key: string, value: string | undefined, db = 0): Uint8Array {
    const bytes = asciiBytes(key);
    const next = new ValueVersionToWrite();
    const raw = asciiBytes(value ?? '');
    if (value === undefined) next.deletion();
    else next.value(raw, 0, raw.length, 0);
    this.store.begin();
    this.parts.keyspace.prepare();
    this.parts.keyspace.write(db, bytes, 0, bytes.length, next);
    const range = this.store.written();
    return range === undefined ? new Uint8Array(0) : recordChangesInByteRange(range);
  }

  value(key: string, db = 0): string | undefined {
    const bytes = asciiBytes(key);
    const view = new KeyReadResultView();
    const isLive = this.parts.engine.withLoaded(() => this.parts.keyspace.read(db, bytes, 0, bytes.length, view));
    return isLive ? String.fromCharCode(...view.bytes.subarray(view.valueStart, view.valueEnd)) : undefined;
  }

  count(db = 0): number {
    return this.parts.engine.valueCount(db);
  }

  async flush(): Promise<void> {
    await this.scheduler.settle(new TorcNode(this.parts).flush());
    await this.scheduler.runFor(1000);
  }
}

export function partitionOf(key: string, db = 0): number {
  const bytes = asciiBytes(key);
  return PARTITIONS.at(db, ringPositionOf(bytes, 0, bytes.length)) ?? -1;
}

export function logPositionAt(number: number, count = 1): LogPosition {
  return { term: { placement: 1, count, node: 2 }, number };
}

export function streamStateOf(from: number, number: number, committed: number): PersistedReplicationStreamState {
  return { from, name: { boot: 1, count: 1 }, number, committed, horizon: 5 };
}

export function followerStateOf(
  stream: PersistedReplicationStreamState | undefined,
  joinedAt: LogPosition,
  commit: LogPosition,
): PersistedPartitionState {
  return { promised: joinedAt.term, copy: { state: 'whole', at: joinedAt, commit, horizon: 3, stream } };
}
