/** The ids and replies of forwarded requests that are replicated together with one entry. */
import { LARGE_BUFFER_BYTES } from '@torc/base/large-buffers';
import { REPLICATION_LIMITS } from '../codec/limits.ts';
import { estimateMessageItemBytes } from '../codec/message-size.ts';
import type { ReplicatedRequest, ReplyWithRequestId, SavedReply, RequestId } from '../messages.ts';
import { EMPTY_SAVED_REPLY } from '../request-log.ts';

const NO_REQUESTS: readonly ReplicatedRequest[] = [];

/** Lists the request that made the entry, if it has an id, and then `others`. A reply that is too long is left out. */
export function requestsToReplicateWithEntry(
  partition: number,
  id: RequestId | undefined,
  reply: SavedReply = EMPTY_SAVED_REPLY,
  others?: readonly ReplyWithRequestId[],
): readonly ReplicatedRequest[] {
  if (id === undefined) return NO_REQUESTS;
  const requests = [{ partition, id, reply: reply.length > REPLICATION_LIMITS.replyBytes ? EMPTY_SAVED_REPLY : reply }];
  if (others !== undefined) for (const other of others) requests.push({ partition, id: other.id, reply: other.reply });
  return requests;
}

/**
 * Returns the maximum size of an open append to which this entry and its requests can still be added. For a large entry
 * that is 0: it starts a new append, because concatenating it with earlier entries would copy it for each follower.
 */
export function roomBeforeEntry(
  entryBytes: number,
  requests: readonly ReplicatedRequest[],
  messageBytes: number,
): number {
  if (entryBytes > LARGE_BUFFER_BYTES) return 0;
  let bytes = messageBytes - entryBytes;
  for (const request of requests) bytes -= estimateMessageItemBytes(request);
  return bytes;
}
