/** How replies name a write and the nodes that hold it. */
import { type Dot, nodeOfDot } from '@torc/base/record/dot';
import type { TorcNode } from '@torc/node/node';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';

export function dotText(node: TorcNode, dot: Dot): string {
  return `${node.nameOf(nodeOfDot(dot))}:${dot.stamp}`;
}

/** The field `homes`: names of members, so it is empty on a lone node. */
export function writeReplicas(reply: ReplyBuffer, node: TorcNode, actors: readonly number[]): void {
  const named = node.member === undefined ? [] : actors;
  reply.text('homes');
  reply.array(named.length);
  for (const actor of named) reply.text(node.nameOf(actor));
}
