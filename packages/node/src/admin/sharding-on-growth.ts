/** Decides whether the addition of a node shards database 0 first, and shows that in the addition's plan. */
import { type ChangePlan, planChange, type Stock } from '@torc/cluster/moves/change-plan';
import { layoutOf, withLayout } from '@torc/cluster/topology/database-layout';
import { layoutRequestsOf } from '@torc/cluster/topology/layout-changes';
import { GROWING_DATABASE as DB, shardsOnGrowth } from '@torc/cluster/topology/shard-on-growth';
import type { Topology } from '@torc/cluster/topology/topology';
import { shardingSafety } from '../databases/sharding-safety.ts';
import type { Member } from '../member.ts';
import type { ChangeRequest } from './change-results.ts';

export interface ShardingDecision {
  readonly shards: boolean;
  /** These may quote clients' keys, so they must not be logged. */
  readonly notes: readonly string[];
}

const SHARDS = `database ${DB} is sharded first, so that it spreads over all nodes. Its transactions and scripts then need their keys in one hash slot. To keep it on one set of nodes, run torc db unshard ${DB} before this change`;

export async function decideSharding(member: Member, request: ChangeRequest): Promise<ShardingDecision> {
  if (request.kind !== 'add' || !outgrowsCopies(member.ring.topology)) return { shards: false, notes: [] };
  const { isSafe, warnings } = await shardingSafety(member.node, DB);
  const obstacle = shardsOnGrowth(member.ring.topology)
    ? (member.layouts.absence ?? (isSafe ? undefined : 'sharding it may break its programs'))
    : 'its layout is pinned';
  if (obstacle === undefined) return { shards: true, notes: [SHARDS, ...warnings] };
  const stays = `database ${DB} stays unsharded, and gains nothing from the new node: ${obstacle}. You can shard it later with torc db shard ${DB}`;
  return { shards: false, notes: [stays, ...warnings] };
}

/** Like `planChange`, for the topology that the decision leads to. */
export function planAfter(
  { shards, notes }: ShardingDecision,
  topology: Topology,
  request: ChangeRequest,
  stocks: ReadonlyMap<string, Stock>,
): ChangePlan {
  const plan = shards
    ? planChange(withLayout(topology, [DB], 'sharded'), request, countedAsSharded(stocks))
    : planChange(topology, request, stocks);
  return { ...plan, epoch: topology.epoch, shards: shards ? [DB] : [], warnings: [...notes, ...plan.warnings] };
}

/** Whether database 0 is unsharded, is not changing, and the ring would have more members than copies with another. */
function outgrowsCopies(topology: Topology): boolean {
  const staying = topology.members.filter(({ state }) => state !== 'leaving');
  const isChanging = layoutRequestsOf(topology).some(({ db }) => db === DB);
  return layoutOf(topology, DB) === 'unsharded' && !isChanging && staying.length >= (topology.classes[0]?.copies ?? 0);
}

function countedAsSharded(stocks: ReadonlyMap<string, Stock>): Map<string, Stock> {
  return new Map(
    Array.from(stocks, ([id, stock]) => {
      const unshardedBytes = new Map(stock.unshardedBytes);
      unshardedBytes.delete(DB);
      return [id, { ...stock, unshardedBytes }];
    }),
  );
}
