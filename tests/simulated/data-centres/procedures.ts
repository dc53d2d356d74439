/** Steps of the procedures in `docs/operating/data-centres.md`, on a simulated ring. */
import assert from 'node:assert/strict';
import { DcApi } from '@torc/control/moves/dc-api';
import { MembershipApi } from '@torc/control/moves/membership-api';
import { QuiesceApi } from '@torc/control/balancing/quiesce-api';
import { nodesInDc, type SimRing } from '@torc/testkit/sim-ring';
import { isCaughtUp, start, startRing } from '../recovery/ring.ts';

export function apisAt(cluster: SimRing, id: string): { dcs: DcApi; quiesce: QuiesceApi; growth: MembershipApi } {
  const [member, { clock }] = [cluster.node(id), cluster.sim(id)];
  const growth = new MembershipApi(member, clock);
  return { growth, dcs: new DcApi(member, growth, clock), quiesce: new QuiesceApi(member, growth, clock) };
}

export async function granted<T extends object>(
  cluster: SimRing,
  work: Promise<T>,
): Promise<Exclude<T, { refused: string }>> {
  const answer = await cluster.world.settle(work);
  assert.ok(!('refused' in answer), JSON.stringify(answer));
  return answer as Exclude<T, { refused: string }>;
}

export async function refusalOf(cluster: SimRing, work: Promise<object>): Promise<string> {
  return JSON.stringify(await cluster.world.settle(work));
}

export function startDcs(seed: string, replicaCounts: Readonly<Record<string, number>>): Promise<SimRing> {
  const replicaCountByDc = Object.entries(replicaCounts).map(([dc, count]) => ({ dc, replicaCount: count }));
  const members = replicaCountByDc.flatMap(({ dc, replicaCount: count }) => nodesInDc(dc, count));
  return startRing(seed, { members, replicaCount: members.length, replicaCountByDc });
}

export async function done(cluster: SimRing, at: string): Promise<void> {
  const { growth } = apisAt(cluster, at);
  const { epoch } = cluster.world.topology;
  await cluster.world.until(() => cluster.node(at).ring.epoch >= epoch);
  await cluster.world.until(() => growth.list().every(({ state }) => state === 'done'), { withinMs: 180_000 });
}

export async function lose(cluster: SimRing, ...ids: readonly string[]): Promise<void> {
  for (const id of ids) cluster.sim(id).crash('process');
  await cluster.world.pass(5000);
}

export async function failBack(cluster: SimRing, at: string, dc: string, ...ids: readonly string[]): Promise<void> {
  await start(cluster, ...ids);
  await cluster.world.pass(5000);
  await granted(cluster, apisAt(cluster, at).dcs.apply({ action: 'failback', dc }));
  await done(cluster, at);
  await cluster.world.until(() => isCaughtUp(cluster));
}
