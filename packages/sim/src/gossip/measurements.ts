/** Measures gossip at one ring size. `npm run gossip` runs it, and `docs/internals/gossip.md` has the results. */
import { ROUND_MS } from '@torc/cluster/gossip/gossip';
import { type GossipNode, GossipWorld } from './gossip-world.ts';

const WARM_UP_MS = 3000;
const MAX_WAIT_MS = 120_000;
const STALL = { ms: 2000, everyMs: 10_000 };

export interface CrashDetectionStats {
  /** Bytes of message bodies that each node sends per second while the ring is healthy. */
  readonly bytesPerSecond: number;
  readonly messagesPerSecond: number;
  /**
   * Mean time from a member's crash until the first node marks it down. `allMs` is the mean time until all nodes have.
   */
  readonly firstMs: number;
  readonly allMs: number;
  /** Gossip rounds between the first and the last node marking the member down. */
  readonly rounds: number;
}

export interface FalseFailureDetectionCounts {
  /**
   * Number of times a running member was suspected, or marked down. A member counts once per gossip incarnation number.
   */
  readonly suspected: number;
  readonly down: number;
}

export interface MassFailureStats {
  readonly allMs: number;
  /**
   * Gossip bytes per second per surviving node, on average, until all failures were detected. `maxBytesPerSecond` is
   * the maximum over those nodes.
   */
  readonly bytesPerSecond: number;
  readonly maxBytesPerSecond: number;
  readonly maxMessagesPerSecond: number;
  /** Number of surviving nodes that some node marked down. */
  readonly falselyDown: number;
}

/** Crashes random members, one at a time, and measures how long the other nodes take to detect each crash. */
export function measureCrashDetection(nodes: number, seed: number, crashes: number): CrashDetectionStats {
  const world = warmWorld(nodes, seed, 0);
  world.pass(WARM_UP_MS);
  const bytesPerSecond = mean(world.nodes.map(({ sentBytes }) => (1000 * sentBytes) / WARM_UP_MS));
  const messagesPerSecond = mean(world.nodes.map(({ sentMessages }) => (1000 * sentMessages) / WARM_UP_MS));
  const times = Array.from({ length: crashes }, () => {
    const victim = world.random.pick(world.nodes);
    const crashedMs = world.nowMs;
    const verdicts: number[] = [];
    world.onHealth = (_, { actor, health }) => {
      if (actor === victim.actor && health === 'down') verdicts.push(world.nowMs - crashedMs);
    };
    world.crash(victim);
    const isKnown = world.until(() => world.allSeeAs([victim], 'down'), MAX_WAIT_MS) < MAX_WAIT_MS;
    world.start(victim);
    world.until(() => world.allSeeAs([victim], 'alive'), MAX_WAIT_MS);
    world.pass(1000);
    return { firstMs: verdicts[0] ?? Infinity, allMs: isKnown ? (verdicts.at(-1) as number) : Infinity };
  });
  const [firstMs, allMs] = [mean(times.map((one) => one.firstMs)), mean(times.map((one) => one.allMs))];
  return { bytesPerSecond, messagesPerSecond, firstMs, allMs, rounds: (allMs - firstMs) / ROUND_MS };
}

/** Runs without crashes, but with 5% message loss. With `stalls`, one member also stalls for 2 s every 10 s. */
export function measureFalseFailureDetections(
  nodes: number,
  seed: number,
  forMs: number,
  stalls: boolean,
): FalseFailureDetectionCounts {
  const world = warmWorld(nodes, seed, 0.05);
  const alarms = { alive: new Set<string>(), suspect: new Set<string>(), down: new Set<string>() };
  world.onHealth = (_, { actor, incarnation, health }) => alarms[health].add(`${actor} ${incarnation}`);
  const staller = world.random.pick(world.nodes);
  for (let passedMs = 0; passedMs < forMs; passedMs += STALL.everyMs) {
    if (stalls) world.stall(staller, STALL.ms);
    world.pass(STALL.everyMs);
  }
  return { suspected: alarms.suspect.size, down: alarms.down.size };
}

/** Crashes a random quarter of the members at once. */
export function measureMassFailure(nodes: number, seed: number): MassFailureStats {
  const world = warmWorld(nodes, seed, 0);
  const dead = new Set<GossipNode>();
  while (dead.size < Math.ceil(nodes / 4)) dead.add(world.random.pick(world.nodes));
  for (const node of dead) world.crash(node);
  const falselyDown = new Set<number>();
  world.onHealth = (_, { actor, health }) => {
    if (health === 'down' && !dead.has(world.node(actor))) falselyDown.add(actor);
  };
  const allMs = world.until(() => world.allSeeAs([...dead], 'down'), MAX_WAIT_MS);
  const bytes = world.running.map(({ sentBytes }) => (1000 * sentBytes) / allMs);
  const messages = world.running.map(({ sentMessages }) => (1000 * sentMessages) / allMs);
  return {
    allMs,
    bytesPerSecond: mean(bytes),
    maxBytesPerSecond: Math.max(...bytes),
    maxMessagesPerSecond: Math.max(...messages),
    falselyDown: falselyDown.size,
  };
}

function warmWorld(nodes: number, seed: number, loss: number): GossipWorld {
  const world = new GossipWorld({ seed, nodes, loss });
  world.pass(WARM_UP_MS);
  for (const node of world.nodes) [node.sentBytes, node.sentMessages] = [0, 0];
  return world;
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
