/**
 * On rings of random shapes, the voters and the ring keep their majorities through each failure that the data survives.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { repairedVoters } from '../../src/moves/voters.ts';
import { replicationSummaryOf } from '../../src/placement/fault-tolerance.ts';
import { replicaEditsOf } from '../../src/placement/moves.ts';
import { planReplicas } from '../../src/placement/plan.ts';
import { isMajority, oneVoteEach, votesByReplicas } from '../../src/quorum/ring-majority.ts';
import { addMember, bootstrap, changeMember, type NewMember } from '../../src/topology/edits.ts';
import { changeReplicas } from '../../src/topology/replica-edits.ts';
import { type Member, memberOf, type Topology } from '../../src/topology/topology.ts';

const place = fc.tuple(fc.constantFrom('E', 'E', 'N', 'W'), fc.constantFrom('a', 'a', 'b', 'c'), fc.nat(3));

/** The first member is the only voter. */
function ringOf(places: readonly (readonly [string, string, number])[], replicaCount: number): Topology {
  const [member, ...others] = places.map(([dc, rack, host], at) => {
    return { id: `n${at}`, dc, rack, host: `${dc}${rack}${host}`, weight: 100 };
  });
  let ring = bootstrap({
    clusterId: 'ring',
    formatNumber: 2,
    partitionBits: 3,
    member: member as NewMember,
    classes: [{ name: 'main', replicaCount, replicaCountByDc: [] }],
    buckets: [{ name: 'main', db: 0, conflict: 'latest', placementClass: 'main' }],
  });
  for (const other of others) ring = changeMember(addMember(ring, other), ring.nextActor, { state: 'active' });
  return changeReplicas(ring, replicaEditsOf(ring, planReplicas(ring)));
}

test('repaired voters survive the same failures as up to seven replicas, up to the loss of two hosts', async () => {
  const places = fc.array(place, { minLength: 3, maxLength: 12 });
  const property = fc.property(places, fc.integer({ min: 1, max: 7 }), (shape, replicaCount) => {
    const ring = ringOf(shape, replicaCount);
    const up = new Set(ring.members.map(({ actor }) => actor));
    const voters = repairedVoters(ring, up) ?? ring.voters;
    assert.equal(repairedVoters({ ...ring, voters }, up), undefined);
    const check = (isLost: (member: Member) => boolean): void => {
      for (const votes of [oneVoteEach(voters), votesByReplicas(ring)])
        assert.ok(isMajority(votes, (actor) => !isLost(memberOf(ring, actor) as Member)));
    };
    const { anyRack, dcs, hosts } = replicationSummaryOf(ring).survives;
    for (const one of ring.members) {
      if (dcs.includes(one.dc)) check(({ dc }) => dc === one.dc);
      if (anyRack) check(({ dc, rack }) => dc === one.dc && rack === one.rack);
      for (const other of ring.members) check(({ host }) => [one.host, other.host].slice(0, hosts).includes(host));
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});
