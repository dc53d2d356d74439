/** The messages about search indexes. They are sent only to peers with protocol 7 or later. */
import type { Reply, Request } from './envelope.ts';

/** Sends the definitions of the search indexes for the receiver to merge. */
export interface MergeIndexesRequest extends Request {
  readonly kind: 'merge-indexes';
  readonly document: Uint8Array;
}

/** Confirms that the definitions were merged and are durable. */
export interface MergeIndexesReply extends Reply {
  readonly kind: 'indexes-merged';
  /** The definitions after the merge. Present only if they differ from those in the request. */
  readonly document?: Uint8Array;
}

export type SearchMessage = MergeIndexesRequest | MergeIndexesReply;
