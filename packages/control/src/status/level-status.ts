/**
 * Finds the default consistency levels that this member cannot meet with the replicas that it reaches now. The field
 * names are public.
 */
import type { Level } from '@torc/base/consistency-level';
import { isQuorumMet, majorityOf, quorumRequirementsOf } from '@torc/cluster/quorum/requirements';
import {
  memberOf,
  type PlacedReplica,
  type Topology,
  UNSHARDED_PLACEMENT_CLASS,
} from '@torc/cluster/topology/topology';
import type { Levels } from '@torc/node/levels/default-levels';
import type { RingMember } from '../member.ts';

export interface UnmetLevel {
  readonly access: keyof Levels;
  readonly level: Level;
  readonly databases: readonly number[];
  /** Whether the level is this member's flag, rather than a setting of the databases. */
  readonly isFlag: boolean;
  /** The members that are down or rebuilding a replica that the level needs. */
  readonly unavailable: readonly string[];
  /** Whether the level cannot be met even with all members up. */
  readonly isImpossible: boolean;
}

type Shortfall = Pick<UnmetLevel, 'unavailable' | 'isImpossible'>;

interface Coordinator {
  readonly topology: Topology;
  readonly dc: string;
  isDown(actor: number): boolean;
}

export function unmetLevels({ node, peers, ring }: RingMember): UnmetLevel[] {
  const { topology } = ring;
  const coordinator: Coordinator = {
    topology,
    dc: ring.self?.dc ?? '',
    isDown: (actor) => actor !== ring.actor && peers.isDown(actor),
  };
  const shortfalls = new Map<string, Shortfall | undefined>();
  const found = new Map<string, UnmetLevel>();
  for (const { db, placementClass } of topology.buckets) {
    for (const access of ['write', 'read'] as const) {
      const level = node.levels.of(db)[access];
      const partition = placementClass === UNSHARDED_PLACEMENT_CLASS ? db : undefined;
      const key = [access, level, placementClass, partition].join();
      if (!shortfalls.has(key))
        shortfalls.set(
          key,
          shortfallOf(coordinator, access, level, replicaSetsOf(topology, placementClass, partition)),
        );
      const shortfall = shortfalls.get(key);
      if (shortfall === undefined) continue;
      const unmet = { access, level, isFlag: node.levels.ofDatabase(db)[access] === undefined, ...shortfall };
      const group = JSON.stringify(unmet);
      found.set(group, { ...unmet, databases: [...(found.get(group)?.databases ?? []), db] });
    }
  }
  return [...found.values()];
}

type ReplicaSet = readonly PlacedReplica[];

/** Thousands of partitions share a few replica sets, which are kept until the topology changes. */
const distinctSets = new WeakMap<Topology['classes'][number], readonly ReplicaSet[]>();

/** Returns the voting replicas of one partition, or those of all partitions of the class without repetitions. */
function replicaSetsOf({ classes }: Topology, name: string, partition: number | undefined): readonly ReplicaSet[] {
  const placed = classes.find((one) => one.name === name);
  if (placed === undefined) return [];
  const votersOf = ({ replicas }: { replicas: ReplicaSet }): ReplicaSet => replicas.filter(({ counted }) => counted);
  if (partition !== undefined) return placed.placements.slice(partition, partition + 1).map(votersOf);
  const keyOf = (set: ReplicaSet): string => set.map(({ actor, rebuilding }) => (rebuilding ? -actor : actor)).join();
  return distinctSets.getOrInsertComputed(placed, () => [
    ...new Map(placed.placements.map(votersOf).map((set) => [keyOf(set), set])).values(),
  ]);
}

function shortfallOf(
  coordinator: Coordinator,
  access: keyof Levels,
  level: Level,
  sets: readonly ReplicaSet[],
): Shortfall | undefined {
  const { topology } = coordinator;
  const dcs = new Map(topology.members.map(({ actor, dc }) => [actor, dc]));
  const missing = new Set<number>();
  for (const set of sets) {
    const voters = set.map(({ actor }) => ({ node: actor, dc: dcs.get(actor) ?? '' }));
    const needs = quorumRequirementsOf(level, voters, coordinator.dc);
    if ('impossible' in needs) return { unavailable: [], isImpossible: true };
    const all = set.map(({ actor }) => actor);
    const up = set
      .filter(({ actor, rebuilding }) => !rebuilding && !coordinator.isDown(actor))
      .map(({ actor }) => actor);
    // A read asks only the leader, however many replicas its level names.
    const quorums = [majorityOf(all), ...(access === 'write' ? needs.beyond : [])];
    const bypass = needs.leaderless;
    const isMet =
      bypass === undefined
        ? quorums.every((quorum) => isQuorumMet(quorum, up))
        : bypass.isSloppy || isQuorumMet(bypass, up);
    if (!isMet) for (const actor of bypass?.nodes ?? all) if (!up.includes(actor)) missing.add(actor);
  }
  if (missing.size === 0) return undefined;
  return { unavailable: [...missing].map((actor) => memberOf(topology, actor)?.id ?? '').sort(), isImpossible: false };
}
