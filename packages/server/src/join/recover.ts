/** `torc recover` towards the members: finds the partitions that can elect no leader, and takes the steps that help. */
import { setTimeout as sleep } from 'node:timers/promises';
import { groupBy } from '@torc/base/group-by';
import type { NamedReport } from '@torc/node/leader/recovery/recovery';
import { type StuckPartition, stuckPartitions } from '@torc/node/leader/recovery/stuck-partitions';
import { AskError, askServer } from '../net/ask-server.ts';
import type { Status } from '../status.ts';

export type { StuckPartition };

const WAIT_MS = 10_000;
const NEXT = 'every member has to run, with an empty directory if its disk is gone';

/** Giving up a damaged block takes a moment, and is followed by another step. */
const MOST_ROUNDS = 40;
const ROUND_MS = 250;

/** Rejects with an `AskError` unless every member reports all its replicas: a silent one may have the best copy. */
export async function findStuck(status: Status): Promise<StuckPartition[]> {
  const reports = (status.ring?.members ?? []).map(async ({ node, seats }) => {
    const own = JSON.parse(await askMember(status, node, [])) as NamedReport[];
    if (own.length === seats) return [node, own] as const;
    throw new AskError(`${node} has not settled its recovery status yet`, 'see torc status, and try again');
  });
  return stuckPartitions(new Map(await Promise.all(reports)));
}

/** Accepts the loss in these partitions and in no others. Gives those of them that are still stuck. */
export async function acceptLoss(
  status: Status,
  agreed: readonly StuckPartition[],
): Promise<readonly StuckPartition[]> {
  const names = new Set(agreed.map(nameOf));
  let stuck = agreed;
  for (let round = 0; round < MOST_ROUNDS && stuck.length > 0; round += 1) {
    const steps = stuck.flatMap((one) => one.at.map((node) => ({ ...one, node })));
    const orders = groupBy(steps, ({ node, step, placementClass }) => `${node} ${step} ${placementClass}`);
    const sent = [...orders.values()].map((order) => {
      const { node, step, placementClass } = order[0] as (typeof steps)[number];
      return askMember(status, node, [step, placementClass, order.map(({ partition }) => partition).join()]);
    });
    await Promise.all(sent);
    await sleep(ROUND_MS);
    stuck = (await findStuck(status)).filter((one) => names.has(nameOf(one)));
  }
  return stuck;
}

function nameOf({ placementClass, partition }: StuckPartition): string {
  return `${partition} ${placementClass}`;
}

async function askMember({ places }: Status, node: string, words: readonly string[]): Promise<string> {
  const place = places?.[node];
  if (place === undefined) throw new AskError(`nobody knows where ${node} is`);
  const endpoint = { host: place.host, port: place.respPort };
  const answer = await askServer(endpoint, ['TORC.RECOVER', ...words], { waitMs: WAIT_MS, next: NEXT });
  if (answer.startsWith('-')) throw new AskError(`${node} refused: ${answer.slice(1)}`);
  return answer;
}
