/**
 * The ring used by the scripted checks for planted bugs: members `a1`, `a2`, … in one data centre, with three replicas
 * per partition.
 */
import {
  type ClusterShape,
  ClusterWorld,
  buildInitialTopology,
  type ClusterWorldOptions,
} from '../cluster/cluster-world.ts';
import { SimCoverageAndFaultProbe, type SimCoverageAndFaultProbeOptions } from '../probe.ts';
import { SimRandom } from '../random.ts';

export interface SmallRingFixture {
  readonly random: SimRandom;
  readonly probe: SimCoverageAndFaultProbe;
  readonly world: ClusterWorld;
  readonly violations: string[];
}

type Options = Pick<SimCoverageAndFaultProbeOptions, 'always' | 'planted'> &
  Partial<Pick<SimCoverageAndFaultProbeOptions, 'cruelty'>> &
  Pick<
    ClusterWorldOptions,
    | 'engineScale'
    | 'hintPolicy'
    | 'levels'
    | 'lingersMs'
    | 'overrides'
    | 'partitionsPerMember'
    | 'roomyShare'
    | 'spareAfterMs'
  > & {
    /** The rack of each member. */
    readonly racks: readonly string[];
    readonly partitionBits: number;
    readonly buckets?: readonly string[];
    /** The numbers of the unsharded databases. */
    readonly unsharded?: readonly number[];
    readonly hasGrowthLabel?: boolean;
    readonly formats?: ClusterShape['formats'];
  };

export function createSmallRingFixture(seed: number, name: string, options: Options): SmallRingFixture {
  const { racks, partitionBits, buckets = ['default'], unsharded } = options;
  const random = new SimRandom(seed).fork(name);
  const probe = new SimCoverageAndFaultProbe({ cruelty: 0.1, ...options, random: random.fork('probe') });
  const topology = buildInitialTopology({
    members: racks.map((rack, n) => ({ id: `a${n + 1}`, host: `a${n + 1}`, rack, dc: 'a', weight: 100 })),
    partitionBits,
    unsharded,
    hasGrowthLabel: options.hasGrowthLabel,
    formats: options.formats,
    classes: [{ name: 'main', replicaCount: 3, replicaCountByDc: [] }],
    buckets: buckets.map((bucket, db) => ({ name: bucket, db, conflict: 'latest', placementClass: 'main' })),
  });
  const violations: string[] = [];
  const reportViolation = (what: string): void => void violations.push(what);
  const world = new ClusterWorld({ roomyShare: 1, ...options, random, probe, topology, reportViolation });
  return { random, probe, world, violations };
}
