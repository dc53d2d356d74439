/**
 * The replies of a chain's commands that have changed nothing, on their leader. Such a command is normally run again
 * after a failover. But once a later write of its chain is committed, it would see that write. Its reply is therefore
 * replicated with the write, and a retry gets it from the request log.
 */
import type { ReplyWithRequestId, RequestId } from '@torc/cluster/replication/messages';

/** Maximum size of the replies that one write replicates. Above it, the write waits until they have been delivered. */
const MAX_BYTES: number = 64 * 1024;

/** Added to the node in the id of such a reply. A logged request's own id says that the request has changed data. */
const UNCHANGED: number = 2 ** 30;

export class ReadRepliesAwaitingReplication {
  readonly replies: ReplyWithRequestId[] = [];
  #sizeBytes = 0;

  add(request: RequestId, reply: Uint8Array): void {
    this.replies.push({ id: requestLogIdOfReadReply(request), reply });
    this.#sizeBytes += reply.length;
  }

  get areTooLarge(): boolean {
    return this.#sizeBytes > MAX_BYTES;
  }
}

/** The id under which the reply of a request that changed nothing is logged. */
export function requestLogIdOfReadReply({ node, boot, count }: RequestId): RequestId {
  return { node: node + UNCHANGED, boot, count };
}
