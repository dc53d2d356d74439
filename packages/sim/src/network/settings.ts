/**
 * The settings of a simulated network: latencies, bandwidth, limits and random faults. Times are virtual milliseconds.
 */
import { assert } from '@torc/base/assert';
import type { TransportLimits } from '@torc/base/ports/transport';
import type { SimRandom } from '../random.ts';

/** The distribution of a packet's one-way latency. */
export interface Latency {
  readonly baseMs: number;
  /** Maximum extra delay, uniformly distributed. */
  readonly jitterMs: number;
  /** The fraction of packets that get an additional long delay, which models tail latency. From 0 to 1. */
  readonly tailShare: number;
  /**
   * The median of the additional long delay. One delay in ten exceeds 9 times this value, and none exceeds 50 times.
   */
  readonly tailMs: number;
}

/**
 * The latency between two processes, depending on their distance: on the same host, in the same rack, in the same data
 * centre, or in different data centres (`world`).
 */
export interface LatencyByDistance {
  readonly host: Latency;
  readonly rack: Latency;
  readonly dc: Latency;
  readonly world: Latency;
}

/** Random connection faults, in addition to injected ones. Zero disables a fault. */
export interface RandomNetworkFaults {
  /** Probability that a connection is reset when a message arrives. */
  readonly resets: number;
  /** Probability that only one end detects a reset at once. The other detects it later, or when it next sends. */
  readonly halfOpen: number;
  /** Probability that a packet on a bulk connection is delayed, by at most `bulkDelayMs`. */
  readonly bulkDelays: number;
  readonly bulkDelayMs: number;
  /** Send at most one message per packet, so that a reset can fall between any two messages. */
  readonly piecemeal: boolean;
}

export interface NetworkSettings {
  readonly distances: LatencyByDistance;
  /** Bandwidth in each direction between two hosts, shared fairly by their connections. */
  readonly bytesPerMs: number;
  readonly limits: TransportLimits;
  /** Maximum unacknowledged bytes per connection. This models the kernels' socket buffers. */
  readonly windowBytes: number;
  /** Bytes that a connection may send before the next connection on the link gets its turn. */
  readonly packetBytes: number;
  /**
   * Interval between keepalive probes on an idle connection. It bounds the time that one end takes to detect that the
   * connection no longer exists on a reachable peer.
   */
  readonly probeMs: number;
  /** Maximum delay before lost packets are retransmitted once a cut is healed. */
  readonly retransmitMs: number;
  readonly cruelty: RandomNetworkFaults;
}

/** Bytes added to the size of each message, when accounting for send queue space and for link bandwidth. */
export const MESSAGE_OVERHEAD_BYTES = 16;

const MAX_TAIL = 50;

/** A healthy 10 Gbit/s network: connections preserve order, and lose data only through injected faults. */
export const RELIABLE_NETWORK: NetworkSettings = {
  distances: {
    host: { baseMs: 0.02, jitterMs: 0.01, tailShare: 0, tailMs: 0 },
    rack: { baseMs: 0.1, jitterMs: 0.05, tailShare: 0.01, tailMs: 0.2 },
    dc: { baseMs: 0.3, jitterMs: 0.2, tailShare: 0.01, tailMs: 1 },
    world: { baseMs: 40, jitterMs: 4, tailShare: 0.01, tailMs: 20 },
  },
  bytesPerMs: 1_250_000,
  limits: {
    messageBytes: 32 * 1024 * 1024,
    highWaterBytes: 4 * 1024 * 1024,
    queueBytes: 64 * 1024 * 1024,
    connectMs: 3000,
    silenceMs: 10_000,
  },
  windowBytes: 1024 * 1024,
  packetBytes: 64 * 1024,
  probeMs: 2000,
  retransmitMs: 200,
  cruelty: { resets: 0, halfOpen: 0, bulkDelays: 0, bulkDelayMs: 0, piecemeal: false },
};

/**
 * A network with high jitter, random resets and half-open connections. It still keeps the guarantees of the `Transport`
 * interface.
 */
export const UNRELIABLE_NETWORK: NetworkSettings = {
  ...RELIABLE_NETWORK,
  distances: {
    host: { baseMs: 0.02, jitterMs: 0.2, tailShare: 0.02, tailMs: 1 },
    rack: { baseMs: 0.1, jitterMs: 1, tailShare: 0.05, tailMs: 5 },
    dc: { baseMs: 0.3, jitterMs: 3, tailShare: 0.05, tailMs: 10 },
    world: { baseMs: 40, jitterMs: 40, tailShare: 0.05, tailMs: 100 },
  },
  retransmitMs: 1500,
  cruelty: { resets: 0.003, halfOpen: 0.4, bulkDelays: 0.1, bulkDelayMs: 300, piecemeal: true },
};

export function checkNetworkSettings({ limits, windowBytes, packetBytes, bytesPerMs }: NetworkSettings): void {
  const { messageBytes, highWaterBytes, queueBytes } = limits;
  assert(highWaterBytes < queueBytes, 'the high-water mark lies below the bound of the queue');
  assert(
    messageBytes + MESSAGE_OVERHEAD_BYTES + highWaterBytes / 2 <= queueBytes,
    'any message fits a queue at half the high-water mark',
  );
  assert(windowBytes > 0 && packetBytes > 0 && bytesPerMs > 0, 'a link carries something');
}

export function sampleLatencyMs(latency: Latency, random: SimRandom): number {
  const plainMs = latency.baseMs + latency.jitterMs * random.fraction();
  if (!random.chance(latency.tailShare)) return plainMs;
  return plainMs + latency.tailMs * Math.min(1 / (1 - random.fraction()) - 1, MAX_TAIL);
}
