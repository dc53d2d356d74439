/**
 * Ends a *fork*: two majorities that have both committed, which an undetected old copy of a disk makes possible. See
 * `docs/internals/outdated-disks.md`.
 *
 * 1. The upper half of a placement number is its *generation*. Log positions of an earlier generation may belong to
 *    either side of a fork, so they prove nothing about a replica's records.
 * 2. Two topologies have forked if their histories differ in the entry of one epoch. They are *joined* without a vote:
 *    every node derives the same successor from them. Different successors are a fork again.
 */
import { HAND_OVER_TEXT, withHistoryEntry } from './history.ts';
import { allowsMembershipChanges, memberOf, type Topology, type TopologyHistoryEntry } from './topology.ts';

const NUMBERS_PER_GENERATION: number = 2 ** 16;

/** A join skips the epochs and actor numbers that either side may have used without this node's knowledge. */
const SKIPPED_BY_JOIN = 1000;

const JOIN_TEXT = 'two topologies had epoch';

export function generationOf(placementNumber: number): number {
  return Math.floor(placementNumber / NUMBERS_PER_GENERATION);
}

/** Whether any partition is in a later generation than it was in `before`, or than its parent was. */
export function hasNewGeneration(before: Topology, now: Topology): boolean {
  return now.classes.some(({ name, placements }) => {
    const old = before.classes.find((one) => one.name === name)?.placements;
    return placements.some(({ number }, partition) => {
      const parent = old?.[Math.floor((partition * old.length) / placements.length)];
      return generationOf(number) > (parent === undefined ? highestGenerationOf(before) : generationOf(parent.number));
    });
  });
}

/** Moves each partition to the generation that `next` returns for it, unless it has reached that one. */
export function classesInGeneration(
  { classes }: Topology,
  next: (placementClass: string, partition: number) => number,
): Topology['classes'] {
  return classes.map((one) => ({
    ...one,
    placements: one.placements.map((placement, partition) => {
      const skipped = next(one.name, partition) - generationOf(placement.number);
      if (placement.number === 0 || skipped <= 0) return placement;
      return { ...placement, number: placement.number + skipped * NUMBERS_PER_GENERATION };
    }),
  }));
}

/**
 * Returns the successor of two topologies that have forked, and otherwise `undefined`. The side that changed first is
 * kept, because the old copy was restored later. One-way steps take precedence, and then removals of members.
 */
export function joinForkedTopologies(a: Topology, b: Topology): Topology | undefined {
  // A topology that has skipped epochs supersedes both sides.
  if (Math.abs(a.epoch - b.epoch) >= SKIPPED_BY_JOIN / 2) return undefined;
  for (const ofA of a.history ?? []) {
    const ofB = b.history?.find(({ epoch }) => epoch === ofA.epoch);
    const order = ofB === undefined ? 0 : compareEntries(ofA, ofB);
    if (order === 0) continue;
    // Founders that have lost their disks repeat the hand-over. Their false ring must not outrank the real one.
    if ([ofA, ofB].some((entry) => entry?.text.startsWith(HAND_OVER_TEXT) === true)) return undefined;
    const byRemoval = Number(hasRemovedMemberOf(b, a)) - Number(hasRemovedMemberOf(a, b));
    const keepsA = (b.partitionBits - a.partitionBits || b.formatNumber - a.formatNumber || byRemoval || order) < 0;
    return keepsA ? join(a, b, ofA.epoch) : join(b, a, ofA.epoch);
  }
  return undefined;
}

/** The history entry of the latest join. */
export function lastJoinOf({ history }: Topology): TopologyHistoryEntry | undefined {
  return history?.findLast(({ text }) => text.startsWith(JOIN_TEXT));
}

function hasRemovedMemberOf(topology: Topology, other: Topology): boolean {
  return other.members.some(({ actor }) => actor < topology.nextActor && memberOf(topology, actor) === undefined);
}

function compareEntries(a: TopologyHistoryEntry, b: TopologyHistoryEntry): number {
  const [textOfA, textOfB] = [`${a.by} ${a.text}`, `${b.by} ${b.text}`];
  return a.wallMs - b.wallMs || (textOfA < textOfB ? -1 : textOfA > textOfB ? 1 : 0);
}

function join(kept: Topology, discarded: Topology, forkedEpoch: number): Topology {
  const [own, other] = [kept, discarded].map(({ history }) => history?.at(-1)) as [
    TopologyHistoryEntry,
    TopologyHistoryEntry,
  ];
  const generation = Math.max(highestGenerationOf(kept), highestGenerationOf(discarded)) + 1;
  const next = {
    ...kept,
    epoch: Math.max(kept.epoch, discarded.epoch) + SKIPPED_BY_JOIN,
    nextActor: Math.max(kept.nextActor, discarded.nextActor) + (allowsMembershipChanges(kept) ? SKIPPED_BY_JOIN : 0),
    classes: classesInGeneration(kept, () => generation),
  };
  const reason = `${JOIN_TEXT} ${forkedEpoch}, and the changes up to epoch ${discarded.epoch} by ${other.by} are discarded`;
  return withHistoryEntry(kept, next, { by: own.by, wallMs: Math.max(own.wallMs, other.wallMs), reason });
}

function highestGenerationOf({ classes }: Topology): number {
  const numbers = classes.flatMap(({ placements }) => placements.map(({ number }) => number));
  return generationOf(numbers.reduce((highest, number) => Math.max(highest, number), 0));
}
