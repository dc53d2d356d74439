/** What a command that only makes sense in a ring answers on a node that is alone. */
import type { Session } from './session.ts';

export function ringOnly({ reply }: Session): void {
  reply.error('ERR this node is alone: the command is for nodes of a ring; see torc start --help');
}
