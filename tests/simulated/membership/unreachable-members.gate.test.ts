/** What a member keeps, and what it may miss, if it is unreachable while the ring moves its replicas. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changeReplicas, outgoingReplicaOf } from '@torc/cluster/topology/replica-edits';
import type { PartitionPlacement, Topology } from '@torc/cluster/topology/topology';
import { ScalableRingAdapter } from '@torc/control/autoscale/scalable-ring-adapter';
import { DatabaseApi } from '@torc/control/layout/database-api';
import { MembershipApi } from '@torc/control/moves/membership-api';
import { callMembershipApi } from '@torc/sim/cluster/operator';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { TransactionRing } from '@torc/sim/workloads/transaction-ring';

/** Cuts off a replica of `x`, and returns it and another member. */
async function cutOff({ world, keys }: TransactionRing): Promise<[SimMember, SimMember]> {
  const away = world.replicasOf({ db: 0, key: keys.x })[1] as SimMember;
  const others = world.members.filter((one) => one !== away);
  world.network.cut(
    [away.host],
    others.map(({ host }) => host),
  );
  await world.pass(8000);
  return [away, others[0] as SimMember];
}

test('only an operator removes an unreachable member, which saves its hints before it stores its removal', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { world, keys } = ring;
  await ring.ask(ring.bystander, 'TORC.LEVEL WRITE all', `SET ${keys.x} old`);
  const [away, other] = await cutOff(ring);
  assert.equal(await ring.ask(away, 'TORC.LEVEL WRITE sloppy', `SET ${keys.y} hinted`), 'OK');
  const api = new MembershipApi(other.running, other.clock);
  const scaled = new ScalableRingAdapter(other.running, api, new DatabaseApi(other.running, api, other.clock));
  assert.match((await world.settle(scaled.remove(away.id))) ?? '', /is unreachable, and may hold hints/);

  await world.settle(callMembershipApi(other, (one) => one.apply({ kind: 'remove', node: away.id })));
  await world.until(() => world.topology.changes?.[0]?.state === 'done');
  // The member cannot know of the move, and `one` must stay available.
  assert.equal(await ring.ask(other, 'TORC.LEVEL WRITE all', `SET ${keys.x} new`), 'OK');
  assert.equal(await ring.ask(away, 'TORC.LEVEL READ one', `GET ${keys.x}`), 'old');

  const { lostWrites, ring: view } = away.running;
  let savedKeys: number | undefined;
  view.onChange(() => (savedKeys = lostWrites.saved?.keys));
  world.network.heal();
  await world.until(() => view.self === undefined);
  assert.equal(savedKeys, 1);
});

test('a member with unchecked replicas keeps every member from purging tombstones', async () => {
  const { world } = await new TransactionRing(1, [], [], { hintPolicy: { tombstoneGraceMs: 1000 } }).start();
  const [first, last] = [world.members[0], world.members[4]] as [SimMember, SimMember];
  const { dropped } = last.running.leaders.store;
  const { horizon } = first.running;
  dropped.check = { isPending: () => true, run: () => Promise.resolve(false) };
  await world.pass(5000);
  const held = horizon.purgesBelow;
  await world.pass(5000);
  assert.equal(horizon.purgesBelow, held);
  dropped.check = undefined;
  await world.until(() => horizon.purgesBelow > held);
  assert.ok(horizon.purgesBelow > held);
});

test('an outgoing replica may not count again once a dead member has left only one other', () => {
  const { topology } = new TransactionRing(1, []).world;
  const placementOf = ({ classes }: Topology): PartitionPlacement => classes[0]?.placements[0] as PartitionPlacement;
  const [dead = 0, , third = 0] = placementOf(topology).replicas.map(({ actor }) => actor);
  const at = { placementClass: topology.classes[0]?.name ?? '', partition: 0 };
  const uncounted = changeReplicas(topology, [{ ...at, kind: 'uncount', actor: third }]);
  assert.equal(outgoingReplicaOf(placementOf(uncounted)), third);
  const dropped = changeReplicas(uncounted, [{ ...at, kind: 'drop', from: dead }]);
  assert.equal(outgoingReplicaOf(placementOf(dropped)), undefined);
});
