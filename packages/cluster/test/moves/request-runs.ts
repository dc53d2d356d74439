/** Builds topologies, and carries out their membership changes without nodes. */
import { buildInitialTopology } from '@torc/sim/cluster/cluster-world';
import { nextMemberChangeCompletionStep } from '../../src/moves/change-completion.ts';
import type { DiskUsage } from '../../src/moves/change-plan.ts';
import { targetPlacementOf } from '../../src/placement/target-placement.ts';
import { nextReplicaMoveSteps } from '../../src/moves/next-replica-move-steps.ts';
import { leavingMemberOf, unfinishedMemberChanges } from '../../src/moves/unfinished-member-changes.ts';
import type { MemberChangeRequest, MemberChangeRequestOrigin } from '../../src/moves/requests.ts';
import { changeReplicas } from '../../src/topology/replica-edits.ts';
import { placementClassNamed, type DcReplicaCount, type Topology } from '../../src/topology/topology.ts';

export const ASKER: MemberChangeRequestOrigin = { by: 'n1', wallMs: 1000, silent: [] };
export const GIB: number = 2 ** 30;

/** Members are given as `dc/rack/host`, or as a number of members on separate hosts. */
export function ringOf(
  places: number | readonly string[],
  replicaCount = 3,
  replicaCountByDc: readonly DcReplicaCount[] = [],
  partitionBits = 4,
): Topology {
  const written = typeof places === 'number' ? Array.from({ length: places }, (_, n) => `d/r/h${n}`) : places;
  return buildInitialTopology({
    members: written.map((place, n) => added(`n${n + 1}`, place).node).map(({ address: _, ...member }) => member),
    partitionBits,
    classes: [{ name: 'main', replicaCount, replicaCountByDc }],
    buckets: [],
    formats: 'voting',
  });
}

export function added(id: string, place = `d/r/${id}`): Extract<MemberChangeRequest, { kind: 'add' }> {
  const [dc = '', rack = '', host = ''] = place.split('/');
  return { kind: 'add', node: { id, dc, rack, host, weight: 100, address: `${id}:6379` } };
}

/** The next topology when all members outside `down` are caught up, and the number of replicas that it adds. */
export function stepped(
  topology: Topology,
  down: ReadonlySet<number> = new Set(),
  away: ReadonlySet<number> = new Set(),
): { next: Topology | undefined; adds: number } {
  const up = new Set(topology.members.map(({ actor }) => actor).filter((actor) => !down.has(actor)));
  const edits = nextReplicaMoveSteps(
    { topology, targetPlacement: targetPlacementOf(topology), down, away, steady: up },
    {
      rooms: new Map([...up].map((actor) => [actor, 'enough'])),
      served: (name, partition) => {
        const { number = 0, replicas = [] } = placementClassNamed(topology, name).placements[partition] ?? {};
        return { placement: number, caughtUp: replicas.map(({ actor }) => actor).filter((actor) => !away.has(actor)) };
      },
    },
  );
  const drained = new Map(
    unfinishedMemberChanges(topology).map((one) => [leavingMemberOf(topology, one)?.actor ?? 0, one.id]),
  );
  const next =
    edits.length > 0
      ? changeReplicas(topology, edits)
      : nextMemberChangeCompletionStep(topology, { down, timedOut: away, up, drained, wallMs: 1 });
  return { next, adds: edits.filter(({ kind }) => kind === 'add').length };
}

export function settled(
  first: Topology,
  maxSteps = 500,
  down: readonly number[] = [],
  away: readonly number[] = [],
): { topology: Topology; adds: number } {
  let [topology, adds] = [first, 0];
  for (let count = 0; count < maxSteps; count += 1) {
    const step = stepped(topology, new Set(down), new Set(away));
    if (step.next === undefined) break;
    [topology, adds] = [step.next, adds + step.adds];
  }
  return { topology, adds };
}

export function stocksOf(
  { members }: Topology,
  stock: DiskUsage = { storedBytes: GIB, freeBytes: 100 * GIB },
): Map<string, DiskUsage> {
  return new Map(members.map(({ id }) => [id, stock]));
}
