/** Describes topology changes for the history. It is stored in the topology, so all members show the same entries. */
import { unshardedDatabases } from './database-layout.ts';
import { requireValidTopology } from './validation.ts';
import { labelOf } from './labels.ts';
import { TOPOLOGY_LIMITS } from './limits.ts';
import {
  MIN_FORMAT_FOR_TOPOLOGY_VOTING,
  usesTopologyVoting,
  memberOf,
  type TopologyHistoryEntry,
  type PlacedReplica,
  type Topology,
} from './topology.ts';

export const HAND_OVER_TEXT = 'the voters take over';

export interface TopologyChangeAuthor extends Pick<TopologyHistoryEntry, 'by' | 'wallMs'> {
  /** Text to put at the start of the history entry, before the description of what changed. */
  readonly reason?: string | undefined;
}

/**
 * Returns `next` with a history entry on how it differs from `last`. The format is raised to
 * `MIN_FORMAT_FOR_TOPOLOGY_VOTING` if necessary, because older formats have no history.
 */
export function withHistoryEntry(
  last: Topology,
  next: Topology,
  { by, wallMs, reason }: TopologyChangeAuthor,
): Topology {
  const told = [
    ...(reason === undefined ? [] : [reason]),
    ...formatChanges(last, next),
    ...changeStates(last, next),
    ...memberChanges(last, next),
    ...labelChanges(last, next),
    ...layoutChanges(last, next),
    ...(last.partitionBits === next.partitionBits ? replicaChanges(last, next) : []),
  ].join('; ');
  const text =
    told.length > TOPOLOGY_LIMITS.changeBytes ? `${told.slice(0, TOPOLOGY_LIMITS.changeBytes - 3)}...` : told;
  const entry = { epoch: next.epoch, wallMs: Math.max(Math.floor(wallMs), 0), by, text: text || 'no changes' };
  const history = [...(last.history ?? []), entry].slice(-TOPOLOGY_LIMITS.history);
  return requireValidTopology({
    ...next,
    formatNumber: Math.max(next.formatNumber, MIN_FORMAT_FOR_TOPOLOGY_VOTING),
    history,
  });
}

function formatChanges(last: Topology, next: Topology): string[] {
  if (!usesTopologyVoting(last)) return [HAND_OVER_TEXT];
  return [
    ...(last.formatNumber === next.formatNumber ? [] : [`format number ${next.formatNumber}`]),
    ...(last.allowsCollections === next.allowsCollections ? [] : ['collections allowed']),
  ];
}

function changeStates(last: Topology, { changes = [] }: Topology): string[] {
  return changes
    .filter(({ id, state }) => last.changes?.find((was) => was.id === id)?.state !== state)
    .map(({ id, kind, state }) => `change ${id} (${kind}) is ${state}`);
}

function labelChanges(last: Topology, next: Topology): string[] {
  const keys = new Set([...(last.labels ?? []), ...(next.labels ?? [])].map(({ key }) => key));
  return [...keys]
    .filter((key) => labelOf(last, key) !== labelOf(next, key))
    .map((key) => `${key}: ${labelOf(next, key) ?? 'none'}`);
}

function memberChanges(last: Topology, next: Topology): string[] {
  const changes = next.members.flatMap(({ actor, id, state, weight, host, rack, dc, address }) => {
    const was = memberOf(last, actor);
    if (was === undefined) return [`${id} joins`];
    return [
      ...(was.state === state ? [] : [`${id} is ${state}`]),
      ...(was.address === undefined || was.address === address ? [] : [`${id} has a new address`]),
      ...(was.weight === weight ? [] : [`${id} has weight ${weight}`]),
      ...(was.host === host && was.rack === rack && was.dc === dc ? [] : [`${id} moved to ${dc}/${rack}/${host}`]),
    ];
  });
  for (const { actor, id } of last.members) if (memberOf(next, actor) === undefined) changes.push(`${id} has left`);
  const voters = next.voters.map((actor) => memberOf(next, actor)?.id);
  return last.voters.join() === next.voters.join() ? changes : [...changes, `voters: ${voters.join(', ')}`];
}

function layoutChanges(last: Topology, next: Topology): string[] {
  const classesOf = ({ classes }: Topology): string =>
    JSON.stringify(classes.map(({ name, replicaCount, replicaCountByDc }) => [name, replicaCount, replicaCountByDc]));
  return [
    ...(last.partitionBits === next.partitionBits ? [] : [`${2 ** next.partitionBits} partitions`]),
    ...(classesOf(last) === classesOf(next) ? [] : ['placement classes changed']),
    ...bucketChanges(last, next),
  ];
}

function bucketChanges(last: Topology, next: Topology): string[] {
  const [before, after] = [last, next].map((topology) => unshardedDatabases(topology).join(' ') || 'none');
  if (before !== after) return [`unsharded databases: ${after}`];
  return JSON.stringify(last.buckets) === JSON.stringify(next.buckets) ? [] : ['buckets changed'];
}

/** Summarizes the replica changes per member, such as `n3 rebuilds 256 replicas`. */
function replicaChanges(last: Topology, next: Topology): string[] {
  const counts = new Map<string, number>();
  let renumbered = 0;
  for (const { name, placements } of next.classes) {
    const earlier = last.classes.find((one) => one.name === name)?.placements;
    for (const [partition, { number, replicas }] of placements.entries()) {
      const was = earlier?.[partition] ?? { number: 0, replicas: [] };
      if (was.number !== number) renumbered += 1;
      if (was.replicas === replicas) continue;
      for (const actor of new Set([...was.replicas, ...replicas].map((replica) => replica.actor))) {
        const [before, after] = [was.replicas, replicas].map((list) => list.find((one) => one.actor === actor));
        const verb = verbOf(before, after);
        if (verb === undefined) continue;
        const subject = `${(memberOf(next, actor) ?? memberOf(last, actor))?.id} ${verb}`;
        counts.set(subject, (counts.get(subject) ?? 0) + 1);
      }
    }
  }
  const changes = [...counts].map(([subject, count]) => `${subject} ${counted(count, 'replica')}`).sort();
  return renumbered === 0 ? changes : [...changes, counted(renumbered, 'new placement number')];
}

function verbOf(before: PlacedReplica | undefined, after: PlacedReplica | undefined): string | undefined {
  if (before === undefined) return 'gets';
  if (after === undefined) return 'gives up';
  if (before.rebuilding === after.rebuilding) return undefined;
  return after.rebuilding ? 'rebuilds' : 'has rebuilt';
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
