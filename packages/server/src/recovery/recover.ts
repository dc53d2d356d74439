/**
 * The client side of `torc recover`: finds partitions that cannot elect a leader, and sends recovery steps to the
 * members.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { PartitionReplicaReport } from '@torc/ring/replication/recovery/replica-recovery';
import { type StuckPartition, stuckPartitions } from '@torc/ring/replication/recovery/stuck-partitions';
import { AskError } from '../net/ask-server.ts';
import type { NodeStatus } from '../status.ts';

export type { StuckPartition };

/**
 * Sends a command with the operator's credentials. Returns the reply text, with a leading `-` for an error. Rejects
 * with an `AskError`.
 */
export type RespCommandSender = (
  at: { host: string; port: number },
  words: readonly string[],
  waitMs: number,
) => Promise<string>;

const WAIT_MS = 10_000;
const REMEDY = 'all members must be running; start a member that lost its disk on an empty directory';

/**
 * Maximum rounds of recovery steps. A partition can need several rounds: a damaged block must be discarded first, which
 * takes time, and only then can the next step run.
 */
const MAX_ROUNDS = 40;
const ROUND_MS = 250;

/**
 * Finds the partitions that cannot elect a leader. Rejects with an `AskError` unless every member reports the state of
 * all its replicas, because an unreported replica might hold the best copy of a partition.
 */
export async function findPartitionsUnableToElectLeader(
  status: NodeStatus,
  ask: RespCommandSender,
): Promise<StuckPartition[]> {
  const reports = (status.ring?.members ?? []).map(async ({ node, seats }) => {
    const own = JSON.parse(await askMember(status, ask, node, [])) as PartitionReplicaReport[];
    if (own.length === seats) return [node, own] as const;
    throw new AskError(
      `${node} has not determined its recovery status yet (whether it may be missing writes)`,
      'see torc status, and try again',
    );
  });
  return stuckPartitions(new Map(await Promise.all(reports)));
}

/**
 * Makes the partitions in `agreed` able to elect a leader again, accepting that they may lose writes. No other
 * partition is changed. Returns those of the partitions that still cannot elect a leader.
 */
export async function recoverWithDataLoss(
  status: NodeStatus,
  agreed: readonly StuckPartition[],
  ask: RespCommandSender,
): Promise<readonly StuckPartition[]> {
  const names = new Set(agreed.map(nameOf));
  let stuck = agreed;
  for (let round = 0; round < MAX_ROUNDS && stuck.length > 0; round += 1) {
    const steps = stuck.flatMap((one) => one.at.map((node) => ({ ...one, node })));
    const orders = Map.groupBy(steps, ({ node, step, placementClass }) => `${node} ${step} ${placementClass}`);
    const sent = [...orders.values()].map((order) => {
      const { node, step, placementClass } = order[0] as (typeof steps)[number];
      return askMember(status, ask, node, [step, placementClass, order.map(({ partition }) => partition).join()]);
    });
    await Promise.all(sent);
    await sleep(ROUND_MS);
    stuck = (await findPartitionsUnableToElectLeader(status, ask)).filter((one) => names.has(nameOf(one)));
  }
  return stuck;
}

/** Makes a member stop reporting the loss of an only replica, and the losses of a restore. */
export async function acceptReportedLosses(status: NodeStatus, node: string, ask: RespCommandSender): Promise<void> {
  await askMember(status, ask, node, ['ACCEPT-LOSS']);
}

function nameOf({ placementClass, partition }: StuckPartition): string {
  return `${partition} ${placementClass}`;
}

async function askMember(
  { places }: NodeStatus,
  ask: RespCommandSender,
  node: string,
  words: readonly string[],
): Promise<string> {
  const place = places?.[node];
  if (place === undefined) throw new AskError(`cannot contact member ${node} for recovery: its address is unknown`);
  const endpoint = { host: place.host, port: place.respPort };
  const answer = await ask(endpoint, ['TORC.RECOVER', ...words], WAIT_MS).catch((error: unknown) => {
    throw error instanceof AskError && error.message.startsWith('nothing is listening')
      ? new AskError(error.message, REMEDY)
      : error;
  });
  if (answer.startsWith('-')) throw new AskError(`${node} rejected the request: ${answer.slice(1)}`);
  return answer;
}
