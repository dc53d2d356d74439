/** A shape divides a number of nodes into rings, and says how each ring is formed. This file does no I/O. */
import { InvalidArgumentError } from 'commander';

export const MIN_RING_NODES = 3;
/** A ring's ports must fit into one of the blocks that `freePorts` reserves. */
const MAX_RING_NODES = 48;

export interface Shape {
  readonly name: string;
  readonly rings: number;
  readonly nodesPerRing: number;
  /** Whether each ring starts with `MIN_RING_NODES`, and gets its other nodes through `torc add`. */
  readonly isGrown: boolean;
  readonly isRebalanced: boolean;
  /** Whether the nodes run the build that `--baseline` names. */
  readonly isBaseline: boolean;
}

export const SHAPE_SYNTAX = '[RINGSx]NODES[-grown][-rebalanced][-baseline]';

export function parseShape(name: string): Shape {
  const [, rings = '1', nodes = '0', grown, rebalanced, baseline] =
    /^(?:([1-9]\d?)x)?(\d+)(-grown)?(-rebalanced)?(-baseline)?$/.exec(name) ?? [];
  const nodesPerRing = Number(nodes);
  if (nodesPerRing < MIN_RING_NODES || nodesPerRing > MAX_RING_NODES) {
    throw new InvalidArgumentError(`Expected ${SHAPE_SYNTAX}, with ${MIN_RING_NODES} to ${MAX_RING_NODES} NODES.`);
  }
  return {
    name,
    rings: Number(rings),
    nodesPerRing,
    isGrown: grown !== undefined,
    isRebalanced: rebalanced !== undefined,
    isBaseline: baseline !== undefined,
  };
}

/** Throws unless all shapes have equally many nodes, because each further process on a core adds overhead. */
export function commonNodeCount(shapes: readonly Shape[]): number {
  const counts = shapes.map(({ rings, nodesPerRing }) => rings * nodesPerRing);
  if (new Set(counts).size === 1) return counts[0] as number;
  throw new Error(`the shapes have ${counts.join(', ')} nodes: give them all the same number, as in 2x3,6`);
}
