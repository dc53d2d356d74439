/** What a ring reports about its data centres and zones, on topologies alone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { failureDomainReportOf } from '@torc/cluster/placement/failure-domain-report';
import { violationTexts } from '@torc/cluster/placement/violation-texts';
import { parseReplicationFactor } from '@torc/cluster/topology/replication-factor';
import type { PlacedReplica, Topology } from '@torc/cluster/topology/topology';
import { DEFAULT_RACK, firstTopology } from '@torc/ring/membership/first-topology';

/** Each member is a word of up to three letters: its data centre, its zone and its host. */
function ringOf(places: string, factor = '3'): Topology {
  const members = places.split(' ').map((place, at) => {
    const id = `n${at + 1}`;
    const [dc = '', rack = DEFAULT_RACK, host = id] = place;
    return { id, dc, rack, host, weight: 100, address: `${id}:7379` };
  });
  return firstTopology('c', members, { partitionBits: 4, unsharded: [0], replicas: parseReplicationFactor(factor) });
}

/** Gives every partition these replicas. A negative id marks one that is being rebuilt. */
function withReplicas(topology: Topology, ...actors: number[]): Topology {
  const replicas = actors.map((id): PlacedReplica => ({ actor: Math.abs(id), counted: true, rebuilding: id < 0 }));
  const classes = topology.classes.map((one) => ({
    ...one,
    placements: one.placements.map(() => ({ number: 2, replicas })),
  }));
  return { ...topology, classes };
}

function domainsAtRisk(topology: Topology): string {
  return failureDomainReportOf(topology, new Set())
    .domains.flatMap(({ dc, zone, partitionsAtRisk }) => (partitionsAtRisk > 0 ? dc + (zone ?? '') : []))
    .join(' ');
}

test('a zone or data centre with half of the replicas is a risk, unless the operator chose that', () => {
  for (const [places, factor, expected] of [
    ['Ea Ea Eb', '3', 'Ea'],
    ['Ea Ea Eb W', 'E=3', 'Ea'],
    ['Ea Ea Eb Ec', '4', 'Ea'],
    ['E E W', '3', 'E'],
    ['Ea Eb Ec Ea', '3', ''],
    ['Ea Wa Na', '3', ''],
    ['E E E', '3', ''],
    ['Ea Eb', '2', ''],
    ['E E W', 'E=2,W=1', ''],
  ] as const)
    assert.equal(domainsAtRisk(ringOf(places, factor)), expected, `${places}, ${factor}`);
});

test('the risk follows the actual replicas, except in the middle of a move', () => {
  const ring = ringOf('Ea Eb Ec Ea');
  assert.equal(domainsAtRisk(withReplicas(ring, 1, 2, 4)), 'Ea');
  assert.equal(domainsAtRisk(withReplicas(ring, 1, 2, 3, 4)), '');
});

test('replicas that are down or being rebuilt reduce the failures that a ring survives', () => {
  const ring = ringOf('E E W W N', 'E=2,W=2,N=1');
  const toleranceOf = (topology: Topology, ...down: number[]): unknown[] => {
    const { survives, partitionsWithoutMajority } = failureDomainReportOf(topology, new Set(down));
    return [survives.hosts, survives.dcs.join(''), partitionsWithoutMajority];
  };
  assert.deepEqual(toleranceOf(ring), [2, 'ENW', 0]);
  assert.deepEqual(toleranceOf(ring, 1), [1, 'EN', 0]);
  assert.deepEqual(toleranceOf(ring, 1, 2), [0, '', 0]);
  assert.deepEqual(toleranceOf(withReplicas(ring, 1, 2, -3, 4, 5), 1, 2), [0, '', 32]);
});

test('shared racks are a violation only in a data centre that has several', () => {
  for (const places of ['E E E W W N', 'Ea Eb Ec W W N'])
    for (const factor of ['E=3', 'E=2,W=2,N=1']) assert.deepEqual(violationTexts(ringOf(places, factor)), []);
  assert.deepEqual(violationTexts(ringOf('Ea Ea Eb W', 'E=3,W=1')), ['4 replicas of a partition are in only 3 racks']);
});

test('hosts with unequal numbers of members cause one violation', () => {
  assert.match(
    violationTexts(ringOf('Eax Eax Eax Eax Eay Eay Eaz')).join('\n'),
    /^.* of 7 members: n1 gets 4.0 replicas instead of 6.9, and n7 gets 16.0 replicas instead of 6.9$/,
  );
});
