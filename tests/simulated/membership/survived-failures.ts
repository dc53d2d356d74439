/**
 * Checks that the whole product survives the failures that `torc replicas` reports as survivable. Each one hits a new
 * ring with a founder's first topology, which has not yet run a command across slots or a membership change.
 */
import assert from 'node:assert/strict';
import { replicationSummaryOf } from '@torc/cluster/placement/fault-tolerance';
import type { ReplicationFactor } from '@torc/cluster/topology/replication-factor';
import type { Member, Topology } from '@torc/cluster/topology/topology';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { firstTopology } from '@torc/ring/membership/first-topology';
import { MembershipApi } from '@torc/control/moves/membership-api';
import type { JointSnapshotPlan } from '@torc/server/admin/backup-plan';
import { readFromJointSnapshot } from '@torc/sim/cluster/transactions/joint-snapshot-reader';
import { type Pipeline, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

const KEYS = Array.from({ length: 24 }, (_, n) => `key${n}`);

export interface Shape {
  /** One word for each member, with a character each for its data centre, rack and host: `Ea1 Ea1 Wb2`. */
  readonly places: string;
  readonly replicas?: ReplicationFactor;
  /** Default: database 1. With none, a ring of three replicas starts in the oldest format. */
  readonly unsharded?: readonly number[];
}

/** The member names in each survivable failure. Failures of several hosts use consecutive hosts. */
export function survivedFailuresOf(shape: Shape): string[][] {
  const topology = topologyOf(shape);
  const { anyRack, dcs, hosts } = replicationSummaryOf(topology).survives;
  const namesBy = (domainOf: (member: Member) => string): string[][] =>
    [...new Set(topology.members.map(domainOf))].map((domain) => namesIn((member) => domainOf(member) === domain));
  const namesIn = (isLost: (member: Member) => boolean): string[] =>
    topology.members.filter(isLost).map(({ id }) => id);
  const failures = [
    ...namesBy(({ host }) => host).map((_, at, all) => all.slice(at, at + hosts).flat()),
    ...(anyRack ? namesBy(({ dc, rack }) => dc + rack) : []),
    ...dcs.map((lost) => namesIn(({ dc }) => dc === lost)),
  ];
  return [...new Map(failures.map((names) => [names.join(), names])).values()];
}

export async function checkSurvival(shape: Shape, lost: readonly string[]): Promise<void> {
  await checkSurvivalOf(await startRing(shape), lost);
}

/** `lost` also names the members that are down already. */
export async function checkSurvivalOf(ring: SimRing, lost: readonly string[]): Promise<void> {
  const survivors = ring.world.members.map(({ id }) => id).filter((id) => !lost.includes(id));
  const last = survivors.at(-1) as string;
  const membership = new MembershipApi(ring.node(last), ring.sim(last).clock);
  assert.doesNotMatch(membership.replicationStatus().warnings.join(), /voters/);
  const client = ring.pipeline(last);
  assert.match(String(await client('TORC.LEVEL READ strict WRITE strict')), /strict.*strict/);
  await incrementEach(client, 1);

  for (const id of lost) if (ring.sim(id).member !== undefined) ring.sim(id).crash('process');
  await ring.world.pass(3000);

  await incrementEach(client, 2);
  assert.deepEqual(await client(`MSETNX ${KEYS.map((key) => `new-${key} 1`).join(' ')}`), [1]);
  assert.deepEqual(await client('CONFIG SET maxmemory 1gb'), ['OK']);
  await checkSentinel(ring, survivors);
  await checkBackup(ring, client, '2');
  for (const node of lost) {
    const change = await ring.world.settle(membership.apply({ kind: 'remove', node, allowsFewerCopies: true }));
    assert.ok(!('refused' in change), JSON.stringify(change));
  }
  await ring.world.until(() => membership.list().every(({ state }) => state === 'done'), { stepMs: 200 });
  assert.deepEqual(
    ring.world.topology.members.map(({ id }) => id),
    survivors,
  );
  await incrementEach(ring.pipeline(last), 3);
}

export async function startRing(shape: Shape, options: SimRingOptions = {}): Promise<SimRing> {
  return SimRing.start({
    ...options,
    editTopology: () => topologyOf(shape),
    partitionBits: 0,
    partitionsPerMember: 0,
    hasFixedLatency: true,
  });
}

function topologyOf({ places, replicas, unsharded = [1] }: Shape): Topology {
  const members = places.split(' ').map((host, at) => {
    return { id: `n${at + 1}`, dc: host.charAt(0), rack: host.charAt(1), host, weight: 100 };
  });
  return firstTopology('sim', members, { buckets: DEFAULT_BUCKETS.slice(0, 2), partitionBits: 3, replicas, unsharded });
}

async function incrementEach(client: Pipeline, expected: number): Promise<void> {
  const commands = KEYS.map((key) => `INCR ${key}`);
  const replies = await client('SELECT 1', 'INCR key', 'SELECT 0', ...commands);
  assert.deepEqual(replies, ['OK', expected, 'OK', ...KEYS.map(() => expected)]);
}

async function checkSentinel(ring: SimRing, survivors: readonly string[]): Promise<void> {
  const masters = new Set<string>();
  for (const id of survivors) {
    const [address, quorum] = await ring.pipeline(id)(
      'SENTINEL get-master-addr-by-name mymaster',
      'SENTINEL ckquorum mymaster',
    );
    assert.ok(
      survivors.some((one) => String(address) === `${one},7379`),
      `${id} answers ${String(address)}`,
    );
    assert.match(String(quorum), /^OK/);
    masters.add(String(address));
  }
  assert.equal(masters.size, 1);
}

async function checkBackup(ring: SimRing, client: Pipeline, expected: string): Promise<void> {
  const [plan, snapshot] = (await client('TORC.BACKUP PLAN', 'TORC.BACKUP SNAPSHOT')) as [string, string];
  assert.match(plan, /"needsJointSnapshot":true/);
  assert.match(snapshot, /^\{/);
  const joint = JSON.parse(snapshot) as JointSnapshotPlan;
  for (const key of KEYS) assert.equal(readFromJointSnapshot(ring.world, joint, 0, key), expected);
}
