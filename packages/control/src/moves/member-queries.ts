/**
 * Collects status reports from all members, including this one, and serves their requests for reports. Members that are
 * down or time out are omitted.
 */
import type { Disk } from '@torc/base/ports/disk';
import { freeBytesNeededToReceiveReplicas } from '@torc/cluster/moves/change-plan';
import type { FreeSpaceLevel } from '@torc/cluster/moves/next-replica-move-steps';
import { leavingMemberOf, unfinishedMemberChanges } from '@torc/cluster/moves/unfinished-member-changes';
import type {
  ReplicaStatusRequest,
  ReplicaStatusReply,
  DrainStatusRequest,
  DrainStatusReply,
} from '@torc/wire/peer/move-messages';
import { freeDiskBytesOf } from '@torc/node/free-bytes';
import type { RingView } from '@torc/ring/membership/ring-view';
import { type ReplyBody, refusalReply } from '@torc/ring/peers/peer-request';
import type { ReplicationHost } from '@torc/ring/replication/replication-host';
import type { PickNodeDependencies } from '@torc/ring/shared-parts';

const TIMEOUT_MS = 1000;
const NOT_VERIFIED = refusalReply('rebuilding', 'this node has not verified its data with its peers yet');

/**
 * How long a leaving member keeps running by default. Cluster clients refresh the slot map every 5 s, and load
 * balancers take as long to notice an unready node.
 */
export const DEFAULT_CLIENT_DRAIN_MS = 6000;

export interface MemberQueriesDeps extends PickNodeDependencies<'engine' | 'ring' | 'clock' | 'peers'> {
  readonly disk: Pick<Disk, 'freeBytes'>;
  readonly leaders: Pick<ReplicationHost, 'hintCount' | 'overview' | 'trusted'>;
  /** How long a leaving member keeps running after its last replica has moved. */
  readonly drainMs: number;
}

export type MemberQuery = Pick<ReplicaStatusRequest | DrainStatusRequest, 'kind' | 'partitions'>;

/** The status reports that the members returned, keyed by numeric node id. */
export type ReplicaSurveyReplies = ReadonlyMap<number, Omit<ReplicaStatusReply, 'id' | 'stamp'>>;
export type DiskUsageReplies = ReadonlyMap<number, DiskUsageReply>;

export class MemberQueries {
  readonly #deps: MemberQueriesDeps;
  /** The time at which draining ends, or Infinity if this node is not draining. */
  #drainedMs = Number.POSITIVE_INFINITY;

  constructor(deps: MemberQueriesDeps) {
    const { clock, drainMs, peers, ring } = deps;
    this.#deps = deps;
    const look = (): void => {
      this.#drainedMs = ring.isDraining ? Math.min(this.#drainedMs, clock.monotonicMs() + drainMs) : Infinity;
    };
    look();
    ring.onChange(look);
    peers.handlers.onRequest('survey', (_from, request) => this.serve(request));
    peers.handlers.onRequest('take-stock', (_from, request) => this.serve(request));
  }

  serve({ kind, partitions }: MemberQuery): Promise<ReplyBody> {
    const deps = this.#deps;
    if (kind === 'take-stock')
      return Promise.resolve(answerDiskUsage(deps, partitions, deps.clock.monotonicMs() >= this.#drainedMs));
    this.#suspectDownLeaders(partitions);
    return Promise.resolve(answerSurvey(deps, partitions));
  }

  async survey(partitions: readonly number[]): Promise<ReplicaSurveyReplies> {
    const answers = await this.#askAll({ kind: 'survey', partitions });
    return new Map(answers.flatMap(([actor, answer]) => (answer.kind === 'surveyed' ? [[actor, answer]] : [])));
  }

  async queryDiskUsage(partitions: readonly number[]): Promise<DiskUsageReplies> {
    const answers = await this.#askAll({ kind: 'take-stock', partitions });
    return new Map(answers.flatMap(([actor, answer]) => (answer.kind === 'stock' ? [[actor, answer]] : [])));
  }

  /**
   * Tells replication to suspect the leaders that are down, so that new ones are elected. An idle partition would
   * otherwise notice the failure only at its next command, and a move cannot proceed without a leader.
   */
  #suspectDownLeaders(partitions: readonly number[]): void {
    const { clock, leaders, peers, ring } = this.#deps;
    const leadership = leaders.trusted;
    for (const partition of partitions) {
      const leader = leadership?.leaderOf(partition) ?? ring.actor;
      if (leader !== ring.actor && peers.isDown(leader)) leadership?.suspect(partition, clock.monotonicMs());
    }
  }

  async #askAll(query: MemberQuery): Promise<(readonly [number, ReplyBody])[]> {
    const { clock, peers, ring } = this.#deps;
    const deadlineMs = clock.monotonicMs() + TIMEOUT_MS;
    const answers: (readonly [number, ReplyBody])[] = [];
    const ask = async (actor: number): Promise<void> => {
      if (actor !== ring.actor && peers.isDown(actor)) return;
      const answer = await (actor === ring.actor ? this.serve(query) : peers.ask(actor, query, deadlineMs));
      if (typeof answer !== 'string') answers.push([actor, answer]);
    };
    await Promise.all(ring.topology.members.map(({ actor }) => ask(actor)));
    return answers;
  }
}

type DiskUsageReply = Omit<DrainStatusReply, 'id' | 'stamp'>;

/**
 * Builds this member's reply to a status query: the size of its data, and whether it is ready to be removed from the
 * ring. `hasDrained` is true once a leaving member has waited long enough for its clients to move to other nodes.
 */
function answerDiskUsage(deps: MemberQueriesDeps, partitions: readonly number[], hasDrained: boolean): ReplyBody {
  const { engine, leaders } = deps;
  const maintenance = leaders.trusted?.maintenance;
  if (maintenance === undefined) return NOT_VERIFIED;
  const reached = partitions.flatMap((partition) => {
    const report = maintenance.reportOf(partition);
    return report?.state === 'whole' ? [{ partition, placement: report.position.term.placement }] : [];
  });
  const drainedFor = hasDrained && leaders.hintCount === 0 ? leavingChange(deps.ring) : 0;
  const freeBytes = engine.isFull ? 0 : (freeDiskBytesOf(deps.disk) ?? 0);
  return { kind: 'stock', storedBytes: storedBytesOf(engine), freeBytes, drainedFor, reached };
}

export function storedBytesOf({ parts }: MemberQueriesDeps['engine']): number {
  return parts.versionSet.liveBytes + parts.memtables.usedBytes;
}

/**
 * Returns the id of the pending membership change that removes this node, or 0.
 *
 * The node includes this id when it reports that it is ready to be removed. A delayed report for an earlier, cancelled
 * removal can then be recognized and ignored. Acting on that report could lose the hinted writes that this node
 * accepted after the cancellation.
 */
function leavingChange(ring: RingView): number {
  return (
    unfinishedMemberChanges(ring.topology).find(
      (change) => leavingMemberOf(ring.topology, change)?.actor === ring.actor,
    )?.id ?? 0
  );
}

/** This member's free space, and the state of the partitions that it leads. */
function answerSurvey(deps: MemberQueriesDeps, partitions: readonly number[]): ReplyBody {
  const maintenance = deps.leaders.trusted?.maintenance;
  if (maintenance === undefined) return NOT_VERIFIED;
  const served = partitions.flatMap((partition) => {
    const report = maintenance.leaderReportOf(partition);
    return report === undefined ? [] : [{ partition, ...report }];
  });
  return { kind: 'surveyed', room: roomOf(deps), hasOldCopies: maintenance.hasOldCopies, served };
}

function roomOf({ disk, engine }: MemberQueriesDeps): FreeSpaceLevel {
  if (engine.isFull) return 'none';
  return (freeDiskBytesOf(disk) ?? 0) >= freeBytesNeededToReceiveReplicas(engine.parts.versionSet.liveBytes)
    ? 'enough'
    : 'little';
}
