/** Checks requests to change the layout of databases with data, and reports the progress of such changes. */
import { freeBytesNeededToReceiveReplicas } from '@torc/cluster/moves/change-plan';
import {
  activeShardingLayoutChangeRequest,
  nextShardingLayoutChangeStep,
  shardingLayoutChangeProgressOf,
} from '@torc/cluster/layout/steps';
import { MemberChangeRefusal } from '@torc/cluster/moves/requests';
import { unfinishedMemberChanges } from '@torc/cluster/moves/unfinished-member-changes';
import { withUnshardedPlacementClass } from '@torc/cluster/layout/unsharded-class';
import { databasesClosedForShardingChange } from '@torc/cluster/topology/database-layout';
import {
  placementClassOfDatabase,
  shardingLayoutChangeRequestsOf,
  shardingLayoutSwitchFailureOf,
} from '@torc/cluster/layout/change-state';
import { placementClassNamed, type Topology, UNSHARDED_PLACEMENT_CLASS } from '@torc/cluster/topology/topology';
import type { RingMember } from '../member.ts';
import type { ShardingLayoutChangeStatus } from '../status/database-status.ts';

const MIB = 1024 * 1024;

/** Returns the unfinished changes, by database. */
export async function unfinishedShardingLayoutChanges(
  member: RingMember,
): Promise<Map<number, ShardingLayoutChangeStatus>> {
  const { topology } = member.ring;
  const current = activeShardingLayoutChangeRequest(topology);
  if (current === undefined) return new Map();
  const obstacle = await obstacleOf(member, current.db);
  return new Map(
    shardingLayoutChangeRequestsOf(topology).map((request) => [
      request.db,
      {
        layout: request.layout,
        ...shardingLayoutChangeProgressOf(topology, request),
        obstacle: request.db === current.db ? (obstacle ?? null) : `database ${current.db} changes first`,
      },
    ]),
  );
}

async function obstacleOf({ layouts, ring: { topology } }: RingMember, db: number): Promise<string | undefined> {
  if (databasesClosedForShardingChange(topology) !== undefined)
    return 'an interrupted change has left databases closed: repeat that command';
  const step = nextShardingLayoutChangeStep(topology);
  const obstacle =
    layouts.unavailableReason ?? (step === undefined || step.kind === 'edit' ? undefined : await layouts.check(step));
  if (obstacle !== undefined) return obstacle;
  const failure = shardingLayoutSwitchFailureOf(topology, db);
  if (failure !== undefined) return `attempt ${failure.count} failed and will be repeated: ${failure.reason}`;
  const paused = unfinishedMemberChanges(topology).find(({ state }) => state === 'paused');
  if (step !== undefined || paused === undefined) return undefined;
  return `membership change ${paused.id} is paused: run torc moves resume ${paused.id}`;
}

/** The disk of one member. */
export interface MemberDiskSpace {
  readonly storedBytes: number;
  readonly freeBytes: number;
  /** The part of `storedBytes` in each database. */
  readonly databases: readonly { readonly db: number; readonly bytes: number }[];
}

/**
 * Throws a `MemberChangeRefusal` unless every member would keep its reserve of free space after it has received a whole
 * copy of those databases for whose unsharded partition it is planned. `spaces` is keyed by numeric node id.
 */
export function requireDiskSpace(
  topology: Topology,
  databases: readonly number[],
  spaces: ReadonlyMap<number, MemberDiskSpace>,
): void {
  const { homes = [] } = placementClassNamed(withUnshardedPlacementClass(topology), UNSHARDED_PLACEMENT_CLASS);
  const bytesIn = (space: MemberDiskSpace, db: number): number =>
    space.databases.find((one) => one.db === db)?.bytes ?? 0;
  for (const { actor, id } of topology.members) {
    const space = spaces.get(actor);
    if (space === undefined) continue;
    let neededBytes = 0;
    for (const db of databases.filter((one) => homes[one]?.includes(actor))) {
      const { placements } = placementClassNamed(topology, placementClassOfDatabase(topology, db));
      if (placements.every(({ replicas }) => replicas.some((replica) => replica.actor === actor))) continue;
      const replicaCount = placements.reduce((sum, { replicas }) => sum + replicas.length, 0) / placements.length;
      const allBytes = [...spaces.values()].reduce((sum, other) => sum + bytesIn(other, db), 0);
      neededBytes += Math.max(0, allBytes / replicaCount - bytesIn(space, db));
    }
    const requiredBytes = neededBytes + freeBytesNeededToReceiveReplicas(space.storedBytes + neededBytes);
    if (neededBytes === 0 || space.freeBytes >= requiredBytes) continue;
    const [required, free] = [Math.ceil(requiredBytes / MIB), Math.floor(space.freeBytes / MIB)];
    throw new MemberChangeRefusal(
      'room',
      `an unsharded database must fit on each of its nodes, and ${id} would need ${required} MiB of free space, but has ${free} MiB: delete data, or enlarge its disk`,
    );
  }
}
