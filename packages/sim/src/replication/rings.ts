/**
 * The rings that a simulation of leaders draws.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import type { LeaderStore } from './leader-store.ts';
import { LEADER_OPTIONS } from '@torc/cluster/replication/protocol-context';

export interface LeaderRunOptions {
  readonly seed: number;
  readonly nodes?: number;
  readonly copies?: number;
  readonly partitions?: number;
  readonly steps?: number;
  /** How often a millisecond or more passes between two steps. */
  readonly pace?: number;
  /** The limit of a message, and so of a command's changes. */
  readonly messageBytes?: number;
  /** How often all nodes crash at once in a step: then only disks know what was acknowledged. */
  readonly powerCuts?: number;
  /** The nodes have data from before there were leaders, and find each other with all the faults of later. */
  readonly isOld?: boolean;
  readonly planted?: readonly PlantedBug[];
  readonly trace?: (line: string) => void;
  /** By node; small ones without. Over those that take their time a run has to `settle`. */
  readonly stores?: readonly LeaderStore[];
}

/** The defaults. */
export const COMMON_RING: Required<Omit<LeaderRunOptions, 'seed' | 'trace' | 'stores'>> = {
  nodes: 3,
  copies: 3,
  partitions: 3,
  steps: 2500,
  pace: 0.25,
  messageBytes: LEADER_OPTIONS.messageBytes,
  powerCuts: 0,
  isOld: false,
  planted: [],
};

/** A little less than two records of the small store have. */
const TWO_RECORDS = 45;

/** A seed of `npm run sim -- --leaders`. Every fourth ring has data from before there were leaders; that is soon written over, so the run is short. */
export function drawnRing(seed: number): Omit<LeaderRunOptions, 'seed'> {
  return seed % 4 === 0 ? { ...ringOf(seed / 4), isOld: true, steps: 600 } : ringOf(seed);
}

/** The rings differ: five copies have majorities without the leader and its first follower, and where time is slow a new leader is there before leases end. */
export function ringOf(seed: number): Required<Pick<LeaderRunOptions, 'nodes' | 'copies' | 'pace' | 'messageBytes'>> {
  return {
    nodes: seed % 2 === 0 ? 3 : 5,
    copies: seed % 4 === 3 ? 5 : 3,
    pace: seed % 5 === 0 ? 0.05 : 0.25,
    messageBytes: seed % 3 === 0 ? TWO_RECORDS : LEADER_OPTIONS.messageBytes,
  };
}
