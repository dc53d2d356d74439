/** Shared setup for scripted ring tests: a cluster of a given shape, and requests to nodes by name. */
import assert from 'node:assert/strict';
import { asciiBytes } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import type { PlantedBug } from '@torc/base/ports/probe';
import type { NewMember } from '@torc/cluster/topology/edits';
import type { DcReplicaCount } from '@torc/cluster/topology/topology';
import type { Level } from '@torc/base/consistency-level';
import type { HintPolicy } from '@torc/node/hints/hint-policy';
import type { RingMember } from '@torc/node/member';
import { type ClusterShape, ClusterWorld, buildInitialTopology } from '../../src/cluster/cluster-world.ts';
import type { RequestResult, SimRequest } from '../../src/cluster/requests.ts';
import { readLocalRecord, bytesToText } from '../../src/cluster/buckets.ts';
import type { SimMember } from '../../src/cluster/sim-member.ts';
import { SimCoverageAndFaultProbe } from '../../src/probe.ts';
import { SimRandom } from '../../src/random.ts';

export const LWW_DB = 0;
export const SIBLINGS_DB = 1;

export interface TestClusterOptions extends Pick<ClusterShape, 'voters' | 'hasFixedAuthority'> {
  readonly seed: number | string;
  readonly members: readonly NewMember[];
  readonly replicaCount: number;
  readonly replicaCountByDc?: readonly DcReplicaCount[];
  readonly partitionBits?: number;
  readonly planted?: readonly PlantedBug[];
  readonly hintPolicy?: Partial<HintPolicy>;
  readonly spareAfterMs?: number;
  /** Members that are not started. */
  readonly absent?: readonly string[];
  /** Features that no member announces at first. */
  readonly lacks?: readonly string[];
  /** Overrides for the small, randomly chosen engine options. */
  readonly engine?: SimMember['engineOptions'];
}

/** `count` nodes of a data centre, on hosts of their own: `a1`, `a2`, and so on. */
export function nodesInDc(dc: string, count: number): readonly NewMember[] {
  return Array.from({ length: count }, (_, n) => {
    const id = `${dc}${n + 1}`;
    return { id, host: `h-${id}`, rack: `r${n % 3}`, dc, weight: 100 };
  });
}

export class TestCluster {
  readonly world: ClusterWorld;
  readonly random: SimRandom;
  readonly probe: SimCoverageAndFaultProbe;

  private constructor(world: ClusterWorld, random: SimRandom, probe: SimCoverageAndFaultProbe) {
    this.probe = probe;
    this.world = world;
    this.random = random;
  }

  static async start({
    seed,
    members,
    replicaCount,
    replicaCountByDc = [],
    partitionBits = 0,
    planted = [],
    hintPolicy = {},
    spareAfterMs,
    absent,
    lacks = [],
    engine = {},
    voters,
    hasFixedAuthority,
  }: TestClusterOptions): Promise<TestCluster> {
    const random = new SimRandom(`story ${seed}`);
    const probe = new SimCoverageAndFaultProbe({ random: random.fork('probe'), cruelty: 0, planted });
    const world = new ClusterWorld({
      random,
      probe,
      hintPolicy,
      spareAfterMs,
      topology: buildInitialTopology({
        members,
        partitionBits,
        voters,
        hasFixedAuthority,
        classes: [{ name: 'main', replicaCount, replicaCountByDc }],
        buckets: [
          { name: 'default', db: LWW_DB, conflict: 'latest', placementClass: 'main' },
          { name: 'all', db: SIBLINGS_DB, conflict: 'siblings', placementClass: 'main' },
        ],
      }),
      reportViolation: (what) => assert.fail(what),
    });
    for (const member of world.members) Object.assign(member, { lacks, engineOptions: { ...engine } });
    await world.start(absent);
    return new TestCluster(world, random.fork('story'), probe);
  }

  sim(id: string): SimMember {
    return this.world.members.find((member) => member.id === id) as SimMember;
  }

  node(id: string): RingMember {
    return this.sim(id).running;
  }

  /** The names of the replicas of a key, in order of preference. */
  replicas(key: string, db = LWW_DB): readonly string[] {
    return this.world.replicasOf({ db, key }).map(({ id }) => id);
  }

  /** The first running node that believes it leads the key. */
  leader(key: string, db = LWW_DB): string | undefined {
    const position = ringPositionOf(asciiBytes(key), 0, key.length);
    return this.world.members.find(
      ({ actor, member }) => member?.router.leaderOf(member.leaders.partitions.at(db, position) ?? 0) === actor,
    )?.id;
  }

  /** The live values in one node's own copy. */
  storedValues(id: string, key: string, db = LWW_DB): readonly string[] {
    const versions =
      readLocalRecord(this.node(id).node, { db, key })?.siblings.slice(0, db === SIBLINGS_DB ? undefined : 1) ?? [];
    return versions.filter(({ tombstone }) => tombstone !== true).map(({ value }) => bytesToText(value));
  }

  /** Cuts these nodes off from all others. */
  cutOff(...ids: readonly string[]): { heal(): void } {
    return this.world.network.isolate(ids.map((id) => this.sim(id).host));
  }

  /** Advances time until the condition holds. */
  async until(holds: () => boolean, withinMs = 60_000): Promise<void> {
    for (let waitedMs = 0; !holds(); waitedMs += 10) {
      assert.ok(waitedMs < withinMs, `not within ${withinMs} ms: ${holds.toString()}`);
      await this.world.pass(10);
    }
  }

  write(
    id: string,
    key: string,
    value: string | undefined,
    level: Level,
    more: Partial<SimRequest> = {},
  ): Promise<RequestResult> {
    return this.world.settle(this.startWrite(id, key, value, level, more));
  }

  /** Sends the write without advancing time. */
  startWrite(
    id: string,
    key: string,
    value: string | undefined,
    level: Level,
    more: Partial<SimRequest> = {},
  ): Promise<RequestResult> {
    return this.sim(id).ask({ kind: 'write', db: LWW_DB, key, value, level, isPlain: true, ...more });
  }

  read(id: string, key: string, level: Level, more: Partial<SimRequest> = {}): Promise<RequestResult> {
    return this.world.settle(this.sim(id).ask({ kind: 'read', db: LWW_DB, key, level, isPlain: true, ...more }));
  }
}

/** Returns the values of a read, after asserting that it succeeded. */
export function valuesOf(read: RequestResult): readonly string[] {
  assert.equal(read.outcome, 'applied', JSON.stringify(read));
  return read.values;
}
