/**
 * The formats that each release has added, and that a ring's voters agree on (`docs/internals/formats/README.md`).
 *
 * 1. A ring takes all formats that its members can read in one change of its topology.
 * 2. Readers do not depend on that: a follower can receive a record before the topology that allows it.
 * 3. A format is never removed. From then on, nodes below its protocol number are refused.
 */
import { MIN_PROTOCOL, PROTOCOL } from '@torc/base/protocol';
import { withTargetPlacement } from './placement/target-placement.ts';
import { labelOf, withLabel } from './topology/labels.ts';
import { NEWEST_FORMAT_NUMBER, type Topology } from './topology/topology.ts';

interface FormatUpgrade {
  /** The protocol number that every member needs. */
  readonly protocol: number;
  readonly isIn: (topology: Topology) => boolean;
  readonly addTo: (topology: Topology) => Topology;
}

const LEVELS_LABEL = 'levels-version';

/** Oldest first. */
const FORMAT_UPGRADES: readonly FormatUpgrade[] = [
  // All formats up to change feeds.
  {
    protocol: 6,
    isIn: ({ formatNumber }) => formatNumber >= NEWEST_FORMAT_NUMBER,
    addTo: (topology) => ({
      ...withTargetPlacement(topology),
      formatNumber: NEWEST_FORMAT_NUMBER,
      allowsCollections: true,
    }),
  },
  // The level `sloppy` in the databases' default levels, and JSON documents.
  {
    protocol: 7,
    isIn: (topology) => labelOf(topology, LEVELS_LABEL) !== undefined,
    addTo: (topology) => withLabel(topology, LEVELS_LABEL, '2'),
  },
];

/** Whether the ring has agreed on all formats up to those of this protocol. */
export function hasFormats(topology: Topology, protocol: number): boolean {
  return FORMAT_UPGRADES.every((upgrade) => upgrade.protocol > protocol || upgrade.isIn(topology));
}

/** Adds all formats up to those of this protocol. The epoch is unchanged. */
export function withFormats(topology: Topology, protocol: number = PROTOCOL): Topology {
  const missing = FORMAT_UPGRADES.filter((upgrade) => upgrade.protocol <= protocol && !upgrade.isIn(topology));
  return { ...missing.reduce((next, { addTo }) => addTo(next), topology), epoch: topology.epoch };
}

/** The lowest protocol number that a member of a ring with this topology may have. */
export function minProtocolOf(topology: Topology): number {
  return FORMAT_UPGRADES.findLast(({ isIn }) => isIn(topology))?.protocol ?? MIN_PROTOCOL;
}
