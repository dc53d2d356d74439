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
  /** While set, two topologies of an epoch are noted in `forks` instead of being reported. */
  allowsForks = false;
  readonly forks: string[] = [];

  constructor(reportViolation: (what: string) => void) {
    this.#reportViolation = reportViolation;
  }

  /** All topologies used so far, ordered by epoch. */
  get topologies(): readonly Topology[] {
    return [...this.#used.values()].map(({ topology }) => topology).sort((a, b) => a.epoch - b.epoch);
  }

  /** Returns false for a topology on the other side of an allowed fork. */
  used(by: string, topology: Topology): boolean {
    const { epoch } = topology;
    const bytes = encodeTopology(topology);
    const first = this.#used.get(epoch);
    if (first !== undefined) {
      if (Buffer.compare(first.bytes, bytes) === 0) return true;
      const what = `${first.by} and ${by} have different topologies for epoch ${epoch}`;
      if (this.allowsForks) this.forks.push(what);
      else this.#reportViolation(what);
      return !this.allowsForks;
    }
    const before = this.topologies.findLast((one) => one.epoch < epoch);
    if (this.forks.length > 0 && before?.epoch === epoch - 1 && !continues(topology, before)) return false;
    if (before !== undefined && hasFallen(before, topology)) {
      this.#reportViolation(`a placement number of epoch ${epoch} is below that of epoch ${before.epoch}`);
    }
    this.#used.set(epoch, { by, topology, bytes });
    return true;
  }
}

function continues(later: Topology, earlier: Topology): boolean {
  return JSON.stringify(later.history?.at(-2)) === JSON.stringify(earlier.history?.at(-1));
}

function hasFallen(before: Topology, after: Topology): boolean {
  return after.classes.some(({ name, placements }) => {
    const earlier = before.classes.find((one) => one.name === name)?.placements ?? [];
    const parentOf = (partition: number): number => Math.floor((partition * earlier.length) / placements.length);
    return placements.some(({ number }, partition) => number < (earlier[parentOf(partition)]?.number ?? 0));
  });
}
