/**
 * One direction of the link between two hosts: its latency, its bandwidth and its faults.
 *
 * 1. A packet arrives after a random latency, so packets can be reordered. Each connection restores the
 *    order in its `Pipe`.
 * 2. Connections share the link round-robin, one packet each, so a bulk transfer slows an urgent connection but never
 *    starves it.
 * 3. A packet that arrives during a cut (a network partition) is lost. If its sender still exists, it is retransmitted
 *    when the cut is healed.
 */
import type { Scheduler } from '../scheduler.ts';
import type { SimRandom } from '../random.ts';
import { sampleLatencyMs, type Latency, type NetworkSettings } from './settings.ts';

const FIRST_RETRANSMISSION_MS = 200;
const MAX_RETRANSMISSIONS = 5;

export interface Host {
  readonly name: string;
  readonly rack: string;
  readonly dc: string;
  /** Whether the host is powered off, and so neither sends nor replies. */
  isPoweredOff: boolean;
}

/** `stall` drops packets silently. `refuse` rejects them, like a firewall. */
export type NetworkPartitionKind = 'stall' | 'refuse';

/** A network partition. All paths that it affects share the same object. */
export interface NetworkPartition {
  readonly kind: NetworkPartitionKind;
}

export interface LinkSlowdown {
  /** Multiplier for latencies. */
  readonly latencyFactor: number;
  readonly bandwidthFactor: number;
  /** The fraction of transmissions that are lost. As in TCP, each retransmission waits twice as long as the last. */
  readonly lossShare: number;
}

export interface Packet {
  /** Checked on arrival. If false, the packet is discarded and not retransmitted. */
  isWanted(): boolean;
  /** Whether the packet is retransmitted if it is lost. */
  isRetransmitted(): boolean;
  land(): void;
  /**
   * Called if the network actively rejects the packet, as a firewall would. If this callback is omitted, a rejected
   * packet is treated as lost.
   */
  refused?(): void;
}

/** A connection that has data to send. Senders share the link round-robin, one packet at a time. */
export interface PacketSource {
  /** Dequeues the next packet of data, or returns `undefined` if none can be sent now. */
  takePacket(): DataPacket | undefined;
}

export interface DataPacket extends Packet {
  readonly sizeBytes: number;
  /** Extra delay, added to the latency. */
  readonly delayMs: number;
}

export interface NetworkPathDependencies {
  readonly scheduler: Scheduler;
  readonly settings: NetworkSettings;
  readonly random: SimRandom;
}

export class NetworkPath {
  readonly from: Host;
  readonly to: Host;
  readonly cuts: Set<NetworkPartition> = new Set();
  readonly slowed: Set<LinkSlowdown> = new Set();
  /** The latest arrival time of a packet that was sent while the path was slowed. */
  slowedUntilMs = 0;
  readonly #world: NetworkPathDependencies;
  readonly #latency: Latency;
  readonly #waiting: Set<PacketSource> = new Set();
  readonly #lost: Packet[] = [];
  /** The sender whose packet is being transmitted. It is requeued behind any senders that arrived in the meantime. */
  #served: PacketSource | undefined;

  constructor(world: NetworkPathDependencies, from: Host, to: Host) {
    this.#world = world;
    this.from = from;
    this.to = to;
    this.#latency = latencyBetween(world.settings, from, to);
  }

  /** The kind of network partition that would block a packet arriving now, if any. */
  get obstacle(): NetworkPartitionKind | undefined {
    if (this.to.isPoweredOff) return 'stall';
    let found: NetworkPartitionKind | undefined;
    for (const { kind } of this.cuts) {
      if (kind === 'stall') return kind;
      found = kind;
    }
    return found;
  }

  /** Whether no packet from the sending host can get through. */
  get isSilent(): boolean {
    return this.cuts.size > 0 || this.from.isPoweredOff;
  }

  latencyMs(): number {
    let ms = sampleLatencyMs(this.#latency, this.#world.random);
    for (const { latencyFactor } of this.slowed) ms *= latencyFactor;
    for (const { lossShare } of this.slowed) {
      for (let lost = 0; lossShare > 0 && lost < MAX_RETRANSMISSIONS && this.#world.random.chance(lossShare); lost += 1)
        ms += FIRST_RETRANSMISSION_MS * 2 ** lost;
    }
    return ms;
  }

  /**
   * Sends a small packet, which incurs the path's latency but is not charged against its bandwidth. Returns the
   * packet's arrival time.
   */
  transmit(flight: Packet, delayMs: number = 0): number {
    const { scheduler } = this.#world;
    const landsAtMs = scheduler.nowMs() + this.latencyMs() + delayMs;
    if (this.slowed.size > 0) this.slowedUntilMs = Math.max(this.slowedUntilMs, landsAtMs);
    scheduler.at(landsAtMs, () => this.#land(flight));
    return landsAtMs;
  }

  /** Adds a sender to the round-robin, until it has no more data to send. */
  serve(sender: PacketSource): void {
    if (sender === this.#served) return;
    this.#waiting.add(sender);
    if (this.#served === undefined) this.#serveNext();
  }

  /** Retransmits lost packets after a fault was healed, unless the path still drops them. */
  retransmitLost(): void {
    if (this.obstacle === 'stall') return;
    const { settings, random } = this.#world;
    const delayMs = settings.retransmitMs * random.fraction();
    for (const flight of this.#lost.splice(0)) {
      if (flight.isRetransmitted()) this.transmit(flight, delayMs);
    }
  }

  #land(flight: Packet): void {
    if (!flight.isWanted()) return;
    const { obstacle } = this;
    if (obstacle === undefined) flight.land();
    else if (obstacle === 'refuse' && flight.refused !== undefined) flight.refused();
    else if (flight.isRetransmitted()) this.#lost.push(flight);
  }

  #serveNext(): void {
    const { scheduler, settings } = this.#world;
    let bytesPerMs = settings.bytesPerMs;
    for (const { bandwidthFactor } of this.slowed) bytesPerMs *= bandwidthFactor;
    for (const sender of this.#waiting) {
      this.#waiting.delete(sender);
      const piece = sender.takePacket();
      if (piece === undefined) continue;
      this.#served = sender;
      scheduler.at(scheduler.nowMs() + piece.sizeBytes / bytesPerMs, () => {
        this.transmit(piece, piece.delayMs);
        this.#served = undefined;
        this.#waiting.add(sender);
        this.#serveNext();
      });
      return;
    }
  }
}

function latencyBetween({ distances }: NetworkSettings, from: Host, to: Host): Latency {
  if (from === to) return distances.host;
  if (from.dc !== to.dc) return distances.world;
  return from.rack === to.rack ? distances.rack : distances.dc;
}
