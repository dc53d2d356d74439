/** The ids and replies of forwarded requests that are replicated together with one entry. */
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

export function estimateReplicatedRequestBytes(requests: readonly ReplicatedRequest[]): number {
  let bytes = 0;
  for (const request of requests) bytes += estimateMessageItemBytes(request);
  return bytes;
}
