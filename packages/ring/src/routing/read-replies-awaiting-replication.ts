/**
 * The replies of a chain's commands that have changed nothing, on their leader. Such a command is normally run again
 * after a failover. But once a later write of its chain is committed, it would see that write. Its reply is therefore
 * replicated with the write, and a retry gets it from the request log.
 */
import type { ByteRange } from '@torc/base/byte-range';
import type { ReplyWithRequestId, RequestId } from '@torc/cluster/replication/messages';

/** Maximum size of the replies that one write replicates. Above it, the write waits until they have been delivered. */
const MAX_BYTES: number = 64 * 1024;

/** Added to the node in the id of such a reply. A logged request's own id says that the request has changed data. */
const UNCHANGED: number = 2 ** 30;

/** An immutable list, newest reply first. Most chains have no later write, so a read only adds a link. */
export class ReadRepliesAwaitingReplication {
  readonly #request: RequestId;
  readonly #reply: ByteRange;
  readonly #earlier: ReadRepliesAwaitingReplication | undefined;
  readonly #sizeBytes: number;

  constructor(request: RequestId, reply: ByteRange, earlier: ReadRepliesAwaitingReplication | undefined) {
    this.#request = request;
    this.#reply = reply;
    this.#earlier = earlier;
    this.#sizeBytes = reply.length + (earlier === undefined ? 0 : earlier.#sizeBytes);
  }

  get areTooLarge(): boolean {
    return this.#sizeBytes > MAX_BYTES;
  }

  /** Lists the replies, oldest first. */
  list(): ReplyWithRequestId[] {
    const replies = [this.#newest()];
    for (let link = this.#earlier; link !== undefined; link = link.#earlier) replies.push(link.#newest());
    return replies.reverse();
  }

  #newest(): ReplyWithRequestId {
    return { id: requestLogIdOfReadReply(this.#request), reply: this.#reply.view() };
  }
}

/** The id under which the reply of a request that changed nothing is logged. */
export function requestLogIdOfReadReply({ node, boot, count }: RequestId): RequestId {
  return { node: node + UNCHANGED, boot, count };
}
