/** A simulated, sharded ring whose members are spread over zones. It counts the messages that each member sends. */
import assert from 'node:assert/strict';
import { asciiBytes } from '@torc/base/bytes';
import { partitionOf, ringPositionOf } from '@torc/base/position';
import type { JoiningNode } from '@torc/cluster/moves/requests';
import { planTargetReplicas, withTargetPlacement } from '@torc/cluster/placement/target-placement';
import { decodeReplicationMessage } from '@torc/cluster/replication/codec/codec';
import { TARGET_PARTITIONS_PER_MEMBER } from '@torc/cluster/ring/doubling';
import type { Topology } from '@torc/cluster/topology/topology';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { DEFAULT_PARTITION_COUNT } from '@torc/ring/membership/first-topology';
import { routesToPreferredLeaders } from '@torc/control/status/readiness';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';
import { decodeMessage } from '@torc/wire/peer/codec';
import { tapTransport } from '../../../support/tapped-transport.ts';

export interface ZonedRingOptions extends Pick<SimRingOptions, 'hintPolicy' | 'spareAfterMs'> {
  readonly nodes: number;
  readonly zones: number;
  /** `scattered` is the placement of a new ring, and `grouped` the result of `torc rebalance`. */
  readonly placement: 'grouped' | 'scattered';
}

export class Traffic {
  messages = 0;
  bytes = 0;
  readonly byKind: Record<string, number> = {};
  readonly bySender: Record<string, number> = {};

  add(sender: string, bytes: Uint8Array): void {
    const message = decodeMessage(bytes, 0, bytes.length);
    const kind = message.kind === 'lead' ? decodeReplicationMessage(message.body).type : message.kind;
    this.messages += 1;
    this.bytes += bytes.length;
    this.byKind[kind] = (this.byKind[kind] ?? 0) + 1;
    this.bySender[sender] = (this.bySender[sender] ?? 0) + 1;
  }
}

export class ZonedRing extends SimRing {
  #traffic: Traffic | undefined;

  constructor(options: ZonedRingOptions) {
    const { nodes, zones, placement } = options;
    super({
      ...options,
      members: Array.from({ length: nodes }, (_, index) => nodeAt(index, zones)),
      buckets: DEFAULT_BUCKETS.slice(0, 1),
      unsharded: [],
      partitionBits: Math.ceil(Math.log2(Math.max(DEFAULT_PARTITION_COUNT, TARGET_PARTITIONS_PER_MEMBER * nodes))),
      editTopology: placement === 'grouped' ? rebalanced : withTargetPlacement,
      wrapTransport: (transport, id) => tapTransport(transport, (_to, bytes) => this.#traffic?.add(id, bytes)),
    });
  }

  override async start(): Promise<this> {
    await super.start();
    for (const sim of this.live) startBalancer(sim);
    await this.world.until(() => this.live.every(({ running }) => routesToPreferredLeaders(running)), { stepMs: 500 });
    return this;
  }

  get live(): SimMember[] {
    return this.world.members.filter(({ member }) => member !== undefined);
  }

  partitionOf(key: string): number {
    return partitionOf(ringPositionOf(asciiBytes(key), 0, key.length), this.world.topology.partitionBits);
  }

  /** One key of each partition. */
  sampleKeys(): string[] {
    const keys = new Map<number, string>();
    for (let n = 0; keys.size < 2 ** this.world.topology.partitionBits; n += 1)
      keys.set(this.partitionOf(`k${n}`), `k${n}`);
    return [...keys.values()];
  }

  keysLedBy({ running }: SimMember, keys: readonly string[]): string[] {
    return keys.filter((key) => running.leaders.trusted?.canRun(this.partitionOf(key)) === true);
  }

  async trafficDuring(action: () => Promise<unknown>): Promise<Traffic> {
    const traffic = new Traffic();
    this.#traffic = traffic;
    await action();
    this.#traffic = undefined;
    return traffic;
  }
}

/** Nodes are assigned to the zones in turn. */
export function nodeAt(index: number, zones: number): Omit<JoiningNode, 'address'> {
  const id = `n${index + 1}`;
  return { id, host: id, rack: `zone${index % zones}`, dc: 'a', weight: 100 };
}

/** Starts the balancing of leaders, which a server does and the simulator omits. */
export function startBalancer({ running, server }: SimMember): void {
  const { meter } = (server ?? assert.fail()).resp.info.stats.sampler;
  running.heat.begin({ meter, loop: { share: 0, close: () => {} }, canAutoscale: false });
}

/** Applies the plan of a rebalance at once, which is possible before the ring has started. */
function rebalanced(first: Topology): Topology {
  const topology = withTargetPlacement(first);
  const classes = planTargetReplicas(topology, 'regroup').map((placed) => ({
    ...placed,
    placements: placed.placements.map((placement, partition) => ({
      ...placement,
      replicas: (placed.homes?.[partition] ?? []).map((actor) => ({ actor, counted: true, rebuilding: false })),
    })),
  }));
  return { ...topology, classes };
}
