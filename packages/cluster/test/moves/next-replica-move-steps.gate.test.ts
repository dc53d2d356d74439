import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { describe, it } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { targetPlacementOf } from '../../src/placement/target-placement.ts';
import {
  MAX_CONCURRENT_REPLICA_REBUILDS,
  nextReplicaMoveSteps,
  type FreeSpaceLevel,
  partitionsThatMayNeedMoves,
} from '../../src/moves/next-replica-move-steps.ts';
import { replicaEditsOf } from '../../src/placement/moves.ts';
import { planReplicas } from '../../src/placement/plan.ts';
import { addMember, bootstrap, changeMember, type NewMember } from '../../src/topology/edits.ts';
import { changeReplicas } from '../../src/topology/replica-edits.ts';
import type { PartitionPlacement, Topology } from '../../src/topology/topology.ts';

interface Facts {
  readonly maxRebuilds?: number;
  /**
   * `away` lists members that have been down long enough for spares to be used. `down` lists those down for less time.
   */
  readonly away?: readonly number[];
  readonly down?: readonly number[];
  /** Members that have come up only recently. */
  readonly fresh?: readonly number[];
  readonly behind?: readonly number[];
  /** Members that are down, but that leaders still report as caught up. */
  readonly caughtUp?: readonly number[];
  readonly rooms?: Readonly<Record<number, FreeSpaceLevel>>;
  /** The number of versions by which each leader's view of its partition's replica placement is out of date. */
  readonly lag?: number;
  /** If true, leaders report that they serve even without a majority of caught-up replicas. */
  readonly served?: boolean;
}

/**
 * A model ring. Members are given as `dc/rack/host`, or as a count of members on separate hosts. Their numeric ids
 * start at 1.
 */
class Ring {
  readonly first: Topology;
  topology: Topology;

  constructor(places: number | readonly string[], partitionBits = 0, replicaCount = 3) {
    const written = typeof places === 'number' ? Array.from({ length: places }, (_, n) => `d/r/h${n}`) : places;
    const [member, ...others] = written.map((place, n): NewMember => {
      const [dc = '', rack = '', host = ''] = place.split('/');
      return { id: `n${n + 1}`, dc, rack, host, weight: 100 };
    }) as [NewMember, ...NewMember[]];
    const classes = [{ name: 'main', replicaCount, replicaCountByDc: [] }];
    let topology = bootstrap({ clusterId: 'c', formatNumber: 1, partitionBits, member, classes, buckets: [] });
    for (const other of others)
      topology = changeMember(addMember(topology, other), topology.nextActor, { state: 'active' });
    this.first = changeReplicas(topology, replicaEditsOf(topology, planReplicas(topology)));
    this.topology = this.first;
  }

  get placements(): readonly PartitionPlacement[] {
    return this.topology.classes[0]?.placements ?? [];
  }

  /** The replicas of each partition as text. Replicas that do not count towards a majority are in parentheses. */
  get texts(): string[] {
    return this.placements.map(({ replicas }) =>
      replicas.map((one) => (one.counted ? one.actor : `(${one.actor})`)).join(' '),
    );
  }

  /** The numeric ids of the members of a single-partition ring: first its target replicas, then the spares. */
  get cast(): [number, number, number, number, number] {
    const home = this.first.classes[0]?.placements[0]?.replicas.map(({ actor }) => actor) ?? [];
    return [...new Set([...home, ...this.first.members.map(({ actor }) => actor)])] as Ring['cast'];
  }

  /** Applies the next replica edits. Returns false if there were none. */
  step({
    away = [],
    down = [],
    fresh = [],
    behind = [],
    caughtUp = [],
    rooms = {},
    lag = 0,
    served = false,
    maxRebuilds = MAX_CONCURRENT_REPLICA_REBUILDS,
  }: Facts): boolean {
    const { placements, topology } = this;
    const up = topology.members.map(({ actor }) => actor).filter((actor) => ![...away, ...down].includes(actor));
    const steady = new Set(up.filter((actor) => !fresh.includes(actor)));
    const situation = {
      topology,
      targetPlacement: targetPlacementOf(topology),
      away: new Set(away),
      down: new Set([...away, ...down]),
      steady,
      maxRebuilds,
    };
    const asked = new Set(partitionsThatMayNeedMoves(situation).map(({ partition }) => partition));
    const edits = nextReplicaMoveSteps(situation, {
      rooms: new Map(up.map((actor) => [actor, rooms[actor] ?? 'enough'])),
      served: (_, partition) => {
        const { number, replicas } = placements[partition] as PartitionPlacement;
        const joined = replicas.filter(
          ({ actor }) => (up.includes(actor) && !behind.includes(actor)) || caughtUp.includes(actor),
        );
        const counted = (list: PartitionPlacement['replicas']): number => list.filter((one) => one.counted).length;
        if (!asked.has(partition) || (!served && 2 * counted(joined) <= counted(replicas))) return undefined;
        return { placement: number - lag, caughtUp: joined.map(({ actor }) => actor) };
      },
    });
    if (edits.length > 0) this.topology = changeReplicas(topology, edits);
    return edits.length > 0;
  }

  /** Applies steps until none is left. Returns the replicas of the first partition after each step. */
  run(facts: Facts): string[] {
    const seen: string[] = [];
    while (this.step(facts)) assert.ok(seen.push(this.texts[0] ?? '') < 200, 'the steps come to an end');
    return seen;
  }
}

describe('the steps of a replica move', () => {
  it("moves a long-down member's replica to a spare in three steps, and back when it recovers", () => {
    const ring = new Ring(4);
    const [a, b, c, s] = ring.cast;
    assert.deepEqual(ring.run({}), []);
    assert.deepEqual(ring.run({ down: [a] }), []);
    assert.deepEqual(ring.run({ away: [a] }), [`${a} ${b} ${c} (${s})`, `${a} ${b} ${c} ${s}`, `${b} ${c} ${s}`]);
    assert.deepEqual(ring.run({ fresh: [a] }), []);
    assert.deepEqual(ring.run({}), [`${b} ${c} ${s} (${a})`, `${a} ${b} ${c} ${s}`, `${a} ${b} ${c}`]);
    assert.equal(ring.placements[0]?.number, 7);
  });

  it('computes the same target placement as earlier releases, so an upgrade moves no replicas', () => {
    const targetPlacement = targetPlacementOf(
      new Ring(['a/r1/h1', 'a/r1/h2', 'a/r2/h3', 'b/r1/h4', 'b/r2/h5'], 8).first,
    ).get('main');
    assert.equal(
      createHash('sha256').update(JSON.stringify(targetPlacement?.replicas)).digest('hex').slice(0, 16),
      '0a9825391a5c866e',
    );
  });

  it('does not start the next step of a move until a leader has served with the current replica set', () => {
    const ring = new Ring(4);
    const away = ring.cast.slice(0, 1);
    for (let step = 0; step < 3; step += 1) {
      assert.ok(!ring.step({ away, lag: 1 }));
      assert.ok(ring.step({ away }));
    }
  });

  it('does not give a new replica a vote until it is caught up and reachable', () => {
    const ring = new Ring(4);
    const [a, b, c, s] = ring.cast;
    assert.deepEqual(ring.run({ away: [a], behind: [s] }), [`${a} ${b} ${c} (${s})`]);
    assert.deepEqual(ring.run({ away: [a], down: [s], caughtUp: [s] }), []);
  });

  it('undoes a move if the down member returns before the spare has caught up', () => {
    const ring = new Ring(4);
    const [a, b, c] = ring.cast;
    ring.step({ away: [a] });
    assert.deepEqual(ring.run({ fresh: [a] }), [`${a} ${b} ${c}`]);
  });

  it("keeps the replica on a spare node until the recovered member's replica has caught up", () => {
    const ring = new Ring(4);
    const [a, b, c] = ring.cast;
    for (let step = 0; step < 2; step += 1) ring.step({ away: [a] });
    assert.deepEqual(ring.run({ behind: [a] }), []);
    assert.deepEqual(ring.run({}), [`${a} ${b} ${c}`]);
  });

  it('chooses another spare if the first one fails or runs out of disk space', () => {
    for (const [steps, trouble] of [
      [1, 'away'],
      [3, 'away'],
      [1, 'full'],
    ] as const) {
      const ring = new Ring(7);
      const [a, b, c] = ring.cast;
      for (let step = 0; step < steps; step += 1) ring.step({ away: [a] });
      const spare = ring.placements[0]?.replicas.at(-1)?.actor ?? 0;
      ring.run(trouble === 'away' ? { away: [a, spare] } : { away: [a], rooms: { [spare]: 'none' } });
      assert.match(ring.texts[0] ?? '', new RegExp(`^${b} ${c} [^${a}${spare}]$`));
    }
  });

  it('gives no replica to a member that is low on disk space or has only just come up', () => {
    const ring = new Ring(4);
    const [a, , , s] = ring.cast;
    assert.deepEqual(ring.run({ away: [a], rooms: { [s]: 'little' } }), []);
    assert.deepEqual(ring.run({ away: [a], fresh: [s] }), []);
  });

  it('keeps a replica that its leader reports as caught up, even if its node appears down', () => {
    const ring = new Ring(4);
    const away = ring.cast.slice(0, 1);
    assert.deepEqual(ring.run({ away, caughtUp: away }), []);
  });

  it('moves no replica to a spare node while more than a third of the members are down', () => {
    assert.deepEqual(new Ring(5, 4).run({ away: [1], down: [2] }), []);
    assert.notDeepEqual(new Ring(6, 4).run({ away: [1], down: [2] }), []);
  });

  it('replaces a failed member only from its own rack or data centre, and not if all nodes there are down', () => {
    for (const place of ['d/rX', 'dX/r']) {
      const places = [0, 0, 1, 1, 2, 2].map((domain, n) => `${place.replace('X', String(domain))}/h${n}`);
      const ring = new Ring(places, 4);
      assert.deepEqual(ring.run({ away: [1, 2] }), []);
      ring.run({ away: [1] });
      assert.ok(ring.texts.every((text) => text.includes('2') && !text.includes('1')));
    }
  });

  it('moves no replica to a spare node at replication factor two, even if the leader still serves', () => {
    const ring = new Ring(4, 3, 2);
    assert.deepEqual(ring.run({ away: [1], served: true }), []);
  });

  it("picks no spare on a host that has one of the partition's target replicas", () => {
    const ring = new Ring(['d/r/h1', 'd/r/h1', 'd/r/h2', 'd/r/h3'], 3);
    assert.deepEqual(ring.run({ away: [1] }), []);
  });

  it('starts fewer rebuilds if the caller lowers the limit', () => {
    const ring = new Ring(6, 8);
    ring.step({ away: [1], maxRebuilds: 4 });
    assert.equal(ring.texts.filter((text) => text.includes('(')).length, 4);
  });

  it('limits the number of concurrent rebuilds, and spreads them evenly over the spares', () => {
    const ring = new Ring(6, 8);
    ring.step({ away: [1] });
    assert.equal(ring.texts.filter((text) => text.includes('(')).length, MAX_CONCURRENT_REPLICA_REBUILDS);
    ring.run({ away: [1] });
    const held = [2, 3, 4, 5, 6].map((actor) => ring.texts.filter((text) => text.includes(String(actor))).length);
    assert.ok(Math.max(...held) - Math.min(...held) <= 4, held.join());
  });

  it('changes one replica at a time under random failures, and ends at the target placement', () => {
    for (let seed = 0; seed < 60; seed += 1) {
      const random = new SimRandom(seed);
      const places = Array.from({ length: 4 + random.below(6) }, () => random.below(8));
      const [dcs, racks] = [1 + random.below(3), 1 + random.below(4)];
      const ring = new Ring(
        places.map((host) => `d${host % dcs}/r${host % racks}/h${host}`),
        3,
      );
      const home = ring.texts;
      const some = (share: number): number[] => places.flatMap((_, n) => (random.chance(share) ? [n + 1] : []));
      let facts: Facts = {};
      for (let step = 0; step < 60; step += 1) {
        if (random.chance(0.3)) facts = { away: some(0.2), down: some(0.05), fresh: some(0.2), behind: some(0.1) };
        const before = ring.texts;
        ring.step(facts);
        for (const [partition, text] of ring.texts.entries()) {
          const [was, is] = [before[partition] ?? '', text].map((one) => one.split(' ')) as [string[], string[]];
          const [came, went] = [is.filter((one) => !was.includes(one)), was.filter((one) => !is.includes(one))];
          const replicaCount = home[partition]?.split(' ').length ?? 0;
          assert.ok(came.length <= 1 && went.length <= 1 && is.length <= replicaCount + 1, `seed ${seed}: ${text}`);
          assert.ok(is.filter((one) => !one.includes('(')).length >= replicaCount, `seed ${seed}: ${text}`);
        }
        assert.ok(ring.texts.filter((text) => text.includes('(')).length <= MAX_CONCURRENT_REPLICA_REBUILDS);
      }
      ring.run({});
      assert.deepEqual(ring.texts, home, `seed ${seed}`);
    }
  });
});
