/**
 * A fence takes the replicas of a lost data centre away all at once, without a leader: `docs/operating/data-centres.md`.
 *
 * 1. The replicas that answer, count and are whole stay. They are the partition's survivors.
 * 2. The next leader needs the vote of every survivor, and so has every append that any of them has.
 * 3. No commit is lost, and no earlier leader can go on, if each majority of the old placement has a survivor.
 * 4. A partition without a survivor stays as it is, and has no leader until a replica returns.
 */
import { isUnanimous, type PlacedClass, type Placement, type Topology } from '../topology/topology.ts';

export interface Fence {
  readonly classes: readonly PlacedClass[];
  /** Partitions that lose replicas. */
  readonly changed: number;
  /** Those of them in which acknowledged writes may be lost. */
  readonly atRisk: number;
  /** Partitions without a survivor. */
  readonly stranded: number;
}

/** `sound`: the members outside the data centre that answer and trust their disks. */
export function fenceOf(topology: Topology, dc: string, sound: ReadonlySet<number>): Fence {
  const lost = new Set(topology.members.filter((member) => member.dc === dc).map(({ actor }) => actor));
  const counts = { changed: 0, atRisk: 0, stranded: 0 };
  const fenced = (placement: Placement, home: readonly number[]): Placement => {
    const { number, replicas } = placement;
    const survivors = replicas.filter(({ actor, counted, rebuilding }) => sound.has(actor) && counted && !rebuilding);
    // A survivor of an earlier fence has failed before it could vote.
    const lacksSurvivor = isUnanimous(placement) && replicas.some((one) => one.counted && !survivors.includes(one));
    if (!lacksSurvivor && !replicas.some(({ actor }) => lost.has(actor))) return placement;
    counts[survivors.length === 0 ? 'stranded' : 'changed'] += 1;
    if (survivors.length === 0) return placement;
    if (lacksSurvivor || !meetsEveryMajority(placement, survivors.length, home)) counts.atRisk += 1;
    return { number: number + 1, replicas: survivors.map((replica) => ({ ...replica, survivor: true })) };
  };
  const classes = topology.classes.map((placed) => ({
    ...placed,
    placements: placed.placements.map((placement, partition) => fenced(placement, placed.homes?.[partition] ?? [])),
  }));
  return { classes, ...counts };
}

/** Rule 3. While a replica moves, the placement before may still be in use: half is not enough then. */
function meetsEveryMajority({ replicas }: Placement, survivors: number, home: readonly number[]): boolean {
  const counted = replicas.filter((replica) => replica.counted).length;
  const isAtHome = counted === home.length && replicas.every(({ actor }) => home.includes(actor));
  return isAtHome ? 2 * survivors >= counted : 2 * survivors > counted;
}
