/**
 * Balances load by moving the leadership of some partitions away from their preferred leaders. The choice affects only
 * performance, not safety, because it is carried out by ordinary leadership transfers.
 *
 * 1. Leaders move when the busiest node is well above the mean load. They move back once the default assignment would
 *    keep the busiest node close to the mean. Between these two thresholds nothing changes, so random fluctuations
 *    cause no moves.
 * 2. A move takes load from the busiest node, and must leave the receiving node clearly less loaded than the busiest
 *    node was. As a result, moves never undo each other, and a partition that is too hot for any node stays where it
 *    is.
 */

export interface PartitionLoad {
  readonly partition: number;
  /** Accesses per second at the partition's leader. */
  readonly heat: number;
  /** The nodes that may lead the partition, with its preferred leader first. */
  readonly candidates: readonly number[];
}

/** Maps a partition to the node that should lead it. */
export type LeaderOverrides = ReadonlyMap<number, number>;

export const NO_LEADER_OVERRIDES: LeaderOverrides = new Map();

export const BALANCING_THRESHOLDS = {
  /**
   * Minimum accesses per second on the busiest node for leaders to move. Below half of this rate, all partitions go
   * back to their preferred leaders.
   */
  minHeat: 1000,
  /**
   * Thresholds on the ratio of the busiest node's load to the mean. Balancing starts above `begin`, and continues until
   * the ratio has fallen to `end`.
   */
  begin: 1.3,
  end: 1.15,
  /** The minimum load reduction that justifies a leadership transfer, as a fraction of the mean load per node. */
  gain: 0.03,
  movesAtOnce: 16,
  partitions: 64,
} as const;

/**
 * Balances load by choosing other leaders than the preferred ones for some partitions, and returns those choices.
 * `nodes` lists all nodes that may lead, and `before` is the result of the previous call.
 */
export function spreadLeaders(
  nodes: readonly number[],
  partitions: readonly PartitionLoad[],
  before: LeaderOverrides,
): LeaderOverrides {
  const unsteered = [...nodeLoadsOf(nodes, partitions, NO_LEADER_OVERRIDES).values()];
  const mean = unsteered.reduce((sum, load) => sum + load, 0) / nodes.length;
  if (Math.max(0, ...unsteered) < Math.max(BALANCING_THRESHOLDS.minHeat / 2, BALANCING_THRESHOLDS.end * mean || 0))
    return NO_LEADER_OVERRIDES;
  const overrides = new Map<number, number>();
  for (const { partition, heat, candidates } of partitions) {
    const node = before.get(partition);
    const stillHelps =
      node !== undefined && candidates.indexOf(node) > 0 && heat >= (BALANCING_THRESHOLDS.gain * mean) / 2;
    if (stillHelps) overrides.set(partition, node);
  }
  for (let moves = 0; moves < BALANCING_THRESHOLDS.movesAtOnce; moves += 1) {
    const loads = nodeLoadsOf(nodes, partitions, overrides);
    const enough =
      moves === 0
        ? Math.max(BALANCING_THRESHOLDS.minHeat, BALANCING_THRESHOLDS.begin * mean)
        : BALANCING_THRESHOLDS.end * mean;
    const move = Math.max(...loads.values()) > enough ? bestMove(partitions, overrides, loads) : undefined;
    if (move === undefined || move.gain < BALANCING_THRESHOLDS.gain * mean) break;
    if (move.to === move.of.candidates[0]) overrides.delete(move.of.partition);
    else overrides.set(move.of.partition, move.to);
  }
  return overrides;
}

/** Returns each node's load: the total accesses per second of the partitions that it leads. */
export function nodeLoadsOf(
  nodes: readonly number[],
  partitions: readonly PartitionLoad[],
  overrides: LeaderOverrides,
): Map<number, number> {
  const loads = new Map(nodes.map((node) => [node, 0]));
  for (const { partition, heat, candidates } of partitions) {
    const leader = overrides.get(partition) ?? candidates[0];
    if (leader !== undefined) loads.set(leader, (loads.get(leader) ?? 0) + heat);
  }
  return loads;
}

interface Move {
  readonly of: PartitionLoad;
  readonly to: number;
  /**
   * The benefit of this leadership transfer: how much it lowers the maximum of the old leader's and the new leader's
   * load.
   */
  readonly gain: number;
}

function bestMove(
  partitions: readonly PartitionLoad[],
  overrides: LeaderOverrides,
  loads: ReadonlyMap<number, number>,
): Move | undefined {
  const max = Math.max(...loads.values());
  let best: Move | undefined;
  for (const one of partitions) {
    const leader = overrides.get(one.partition) ?? one.candidates[0];
    if (leader === undefined || loads.get(leader) !== max) continue;
    if (overrides.size >= BALANCING_THRESHOLDS.partitions && !overrides.has(one.partition)) continue;
    for (const to of one.candidates) {
      const gain = Math.min(one.heat, max - (loads.get(to) ?? 0) - one.heat);
      if (gain > (best?.gain ?? 0)) best = { of: one, to, gain };
    }
  }
  return best;
}
