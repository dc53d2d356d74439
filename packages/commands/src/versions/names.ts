/** How replies name a write and the nodes that hold it. */
import { type Dot, nodeOfDot } from '@torc/base/record/dot';
import type { TorcNode } from '@torc/node/node';

export function dotText(node: TorcNode, dot: Dot): string {
  return `${node.nameOf(nodeOfDot(dot))}:${dot.stamp}`;
}

/** The field `homes`: names of members, so it is empty on a lone node. */
export function memberNames(node: TorcNode, actors: readonly number[]): string[] {
  return node.member === undefined ? [] : actors.map((actor) => node.nameOf(actor));
}
