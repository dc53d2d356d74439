/** Shared setup for scripted ring tests: a cluster of a given shape, and requests to nodes by name. */
import assert from 'node:assert/strict';
import { asciiBytes } from '@torc/base/bytes';
import { positionOf } from '@torc/base/position';
import type { PlantedBug } from '@torc/base/ports/probe';
import type { NewMember } from '@torc/cluster/topology/edits';
import type { DcCopies } from '@torc/cluster/topology/topology';
import type { Level } from '@torc/base/level';
import type { HintPolicy } from '@torc/node/hints/hint-policy';
import type { Member } from '@torc/node/member';
import { type ClusterShape, ClusterWorld, topologyOf } from '../../src/cluster/cluster-world.ts';
import type { Answer, SimRequest } from '../../src/cluster/requests.ts';
import { recordAt, textOf } from '../../src/cluster/buckets.ts';
import type { SimMember } from '../../src/cluster/sim-member.ts';
import { SimProbe } from '../../src/probe.ts';
import { SimRandom } from '../../src/random.ts';

export const LATEST = 0;
export const SIBLINGS = 1;

export interface StoryShape extends Pick<ClusterShape, 'voters' | 'hasFixedAuthority'> {
  readonly seed: number | string;
  readonly members: readonly NewMember[];
  readonly copies: number;
  readonly copiesByDc?: readonly DcCopies[];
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
export function nodesOf(dc: string, count: number): readonly NewMember[] {
  return Array.from({ length: count }, (_, n) => {
    const id = `${dc}${n + 1}`;
    return { id, host: `h-${id}`, rack: `r${n % 3}`, dc, weight: 100 };
  });
}

export class Story {
  readonly world: ClusterWorld;
  readonly random: SimRandom;
  readonly probe: SimProbe;

  private constructor(world: ClusterWorld, random: SimRandom, probe: SimProbe) {
    this.probe = probe;
    this.world = world;
    this.random = random;
  }

  static async start({
    seed,
    members,
    copies,
    copiesByDc = [],
    partitionBits = 0,
    planted = [],
    hintPolicy = {},
    spareAfterMs,
    absent,
    lacks = [],
    engine = {},
    voters,
    hasFixedAuthority,
  }: StoryShape): Promise<Story> {
    const random = new SimRandom(`story ${seed}`);
    const probe = new SimProbe({ random: random.fork('probe'), cruelty: 0, planted });
    const world = new ClusterWorld({
      random,
      probe,
      hintPolicy,
      spareAfterMs,
      topology: topologyOf({
        members,
        partitionBits,
        voters,
        hasFixedAuthority,
        classes: [{ name: 'main', copies, copiesByDc }],
        buckets: [
          { name: 'default', db: LATEST, conflict: 'latest', placementClass: 'main' },
          { name: 'all', db: SIBLINGS, conflict: 'siblings', placementClass: 'main' },
        ],
      }),
      accuse: (what) => assert.fail(what),
    });
    for (const member of world.members) Object.assign(member, { lacks, engineOptions: { ...engine } });
    await world.start(absent);
    return new Story(world, random.fork('story'), probe);
  }

  sim(id: string): SimMember {
    return this.world.members.find((member) => member.id === id) as SimMember;
  }

  node(id: string): Member {
    return this.sim(id).running;
  }

  /** The names of the replicas of a key, in order of preference. */
  replicas(key: string, db = LATEST): readonly string[] {
    return this.world.replicasOf({ db, key }).map(({ id }) => id);
  }

  /** The first running node that believes it leads the key. */
  leader(key: string, db = LATEST): string | undefined {
    const position = positionOf(asciiBytes(key), 0, key.length);
    return this.world.members.find(
      ({ actor, member }) => member?.router.leaderOf(member.leaders.partitions.at(db, position) ?? 0) === actor,
    )?.id;
  }

  /** The live values in one node's own copy. */
  held(id: string, key: string, db = LATEST): readonly string[] {
    const versions =
      recordAt(this.node(id).node, { db, key })?.siblings.slice(0, db === SIBLINGS ? undefined : 1) ?? [];
    return versions.filter(({ tombstone }) => tombstone !== true).map(({ value }) => textOf(value));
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
  ): Promise<Answer> {
    return this.world.settle(this.writing(id, key, value, level, more));
  }

  /** Sends the write without advancing time. */
  writing(
    id: string,
    key: string,
    value: string | undefined,
    level: Level,
    more: Partial<SimRequest> = {},
  ): Promise<Answer> {
    return this.sim(id).ask({ kind: 'write', db: LATEST, key, value, level, isPlain: true, ...more });
  }

  read(id: string, key: string, level: Level, more: Partial<SimRequest> = {}): Promise<Answer> {
    return this.world.settle(this.sim(id).ask({ kind: 'read', db: LATEST, key, level, isPlain: true, ...more }));
  }
}

/** Returns the values of a read, after asserting that it succeeded. */
export function valuesOf(read: Answer): readonly string[] {
  assert.equal(read.outcome, 'applied', JSON.stringify(read));
  return read.values;
}
