/**
 * Checks the topologies that nodes use: all nodes have the same topology for an epoch, and the version number of a
 * partition's replica set never decreases.
 */
import { Buffer } from 'node:buffer';
import { encodeTopology } from '@torc/cluster/topology/codec';
import type { Topology } from '@torc/cluster/topology/topology';

interface AdoptedTopology {
  /** The first node that used this topology. */
  readonly by: string;
  readonly topology: Topology;
  readonly bytes: Uint8Array;
}

export class TopologyEpochChecker {
  readonly #reportViolation: (what: string) => void;
  readonly #used = new Map<number, AdoptedTopology>();

  constructor(reportViolation: (what: string) => void) {
    this.#reportViolation = reportViolation;
  }

  /** All topologies used so far, ordered by epoch. */
  get topologies(): readonly Topology[] {
    return [...this.#used.values()].map(({ topology }) => topology).sort((a, b) => a.epoch - b.epoch);
  }

  used(by: string, topology: Topology): void {
    const { epoch } = topology;
    const bytes = encodeTopology(topology);
    const first = this.#used.get(epoch);
    if (first !== undefined) {
      if (Buffer.compare(first.bytes, bytes) !== 0)
        this.#reportViolation(`${first.by} and ${by} have different topologies for epoch ${epoch}`);
      return;
    }
    const before = this.topologies.findLast((one) => one.epoch < epoch);
    if (before !== undefined && hasFallen(before, topology)) {
      this.#reportViolation(`a placement number of epoch ${epoch} is below that of epoch ${before.epoch}`);
    }
    this.#used.set(epoch, { by, topology, bytes });
  }
}

function hasFallen(before: Topology, after: Topology): boolean {
  return after.classes.some(({ name, placements }) => {
    const earlier = before.classes.find((one) => one.name === name)?.placements ?? [];
    const parentOf = (partition: number): number => Math.floor((partition * earlier.length) / placements.length);
    return placements.some(({ number }, partition) => number < (earlier[parentOf(partition)]?.number ?? 0));
  });
}
