/**
 * Asks the leader of every partition to compare its replicas. Each node compares one partition at a time, and
 * partitions whose leader changes are retried at the new leader.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { AskError } from '@torc/server/net/ask-server';
import type { FollowerComparisonReport, PartitionComparisonReport } from '@torc/server/convergence';
import { ErrorReply } from '@torc/wire/resp/reply';
import { type ClusterView, mergePartitionLeaderReports } from '@torc/server/health/cluster-view';
import { sendCommandToNode, type NodeEndpoint, fetchNodeStatus } from '../ask-node.ts';
import { fetchClusterView } from '../ring-text/cluster-view.ts';

/** Timeout for comparing one partition. It equals the time that a leader waits for a follower's Merkle tree. */
const COMPARE_MS = 3_600_000;
const AGAIN_MS = 500;

/**
 * The command makes repeated passes over the partitions that it has not finished comparing. It gives up after this many
 * consecutive passes without progress. The limit does not apply to a repair.
 */
const MAX_IDLE_ROUNDS = 6;
const MAX_REPAIR_ROUNDS = 1200;

export interface PartitionComparison {
  readonly placementClass: string;
  readonly partition: number;
  /** Result of the latest comparison. `unknown` if there was no leader, or a follower could not be compared. */
  verdict: 'equal' | 'differs' | 'unknown';
  /**
   * The followers that were found to differ from the leader, each with the name of the leader that it was compared
   * with. An entry stays in this list after the follower has been repaired.
   */
  readonly differences: (FollowerComparisonReport & { readonly leader: string })[];
  /** Followers that the latest comparison had to skip. */
  skipped: readonly string[];
}

/**
 * `onProgress` receives the number of finished partitions. A repair repeats the comparison until the replicas are
 * equal.
 */
export async function compareReplicas(
  endpoint: NodeEndpoint,
  first: ClusterView,
  aim: 'verify' | 'repair',
  onProgress: (settled: number, all: number) => void,
): Promise<readonly PartitionComparison[]> {
  const all = first.ring.classes.flatMap(({ name: placementClass, seats }) =>
    seats.map((_, partition): PartitionComparison => {
      return { placementClass, partition, verdict: 'unknown', differences: [], skipped: [] };
    }),
  );
  const open = new Set(all);
  for (let [view, idleRounds] = [first, 0]; ;) {
    const before = open.size;
    const rounds = [...byLeader(view, open)].map(async ([leader, results]) => {
      const place = view.places[leader];
      if (place === undefined) return;
      for (const result of results) {
        if (!(await compareOne({ ...endpoint, host: place.host, port: place.respPort }, leader, result, aim))) return;
        if (result.verdict === 'equal' || (result.verdict === 'differs' && aim === 'verify')) open.delete(result);
        onProgress(all.length - open.size, all.length);
      }
    });
    await Promise.all(rounds);
    idleRounds = open.size < before ? 0 : idleRounds + 1;
    const isRepairing = [...open].some((result) => isBeingRepaired(result, view));
    if (open.size === 0 || idleRounds >= (isRepairing ? MAX_REPAIR_ROUNDS : MAX_IDLE_ROUNDS)) return all;
    await sleep(AGAIN_MS);
    view = (await fetchClusterView(await fetchNodeStatus(endpoint), endpoint.credentials)) ?? view;
  }
}

function isBeingRepaired({ differences, skipped }: PartitionComparison, { answers }: ClusterView): boolean {
  return differences.length > 0 && skipped.every((node) => !(answers.get(node) instanceof AskError));
}

/** Groups partitions by the name of their leader. Those without a reachable leader are grouped under `''`. */
function byLeader(
  view: ClusterView,
  results: Iterable<PartitionComparison>,
): ReadonlyMap<string, readonly PartitionComparison[]> {
  const { classes, members } = mergePartitionLeaderReports(view);
  return Map.groupBy(results, ({ placementClass, partition }) => {
    const leader = classes.find(({ name }) => name === placementClass)?.leaders[partition];
    const node = members.find(({ actor }) => actor === leader)?.node ?? '';
    return view.answers.get(node) instanceof AskError ? '' : node;
  });
}

/**
 * Compares one partition and updates `result`. Returns false if the leader is unavailable, and throws if it rejects the
 * command.
 */
async function compareOne(
  at: NodeEndpoint,
  leader: string,
  result: PartitionComparison,
  aim: string,
): Promise<boolean> {
  const words = [`TORC.${aim.toUpperCase()}`, result.placementClass, String(result.partition)];
  const reply = await sendCommandToNode(at, words, COMPARE_MS).catch((error: unknown) => {
    if (error instanceof AskError && !error.message.includes(' refused: ')) return undefined;
    throw error;
  });
  if (reply instanceof ErrorReply && reply.text.startsWith('ERR'))
    throw new AskError(`${leader} refused: ${reply.text}`);
  if (!(reply instanceof Uint8Array)) return false;
  const { isLeader, followers } = JSON.parse(Buffer.from(reply).toString('utf8')) as PartitionComparisonReport;
  const differing = followers.filter(({ verdict }) => verdict === 'differs');
  const isNew = ({ node }: FollowerComparisonReport): boolean =>
    !result.differences.some((known) => known.node === node);
  result.differences.push(...differing.filter(isNew).map((follower) => ({ ...follower, leader })));
  result.skipped = followers.filter(({ verdict }) => verdict === 'unknown').map(({ node }) => node);
  result.verdict = differing.length > 0 ? 'differs' : isLeader && result.skipped.length === 0 ? 'equal' : 'unknown';
  return true;
}
