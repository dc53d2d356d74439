/** The messages with which a partition's leader compares its Merkle tree with a follower's. */
import type { Reply, Request } from './envelope.ts';

/** Identifies the records to compare and how to hash them. */
export interface MerkleTreeScope {
  /** The partition (u32), numbered in the same way as in replication messages. */
  readonly partition: number;
  /**
   * The Raft term in which the sender leads the partition. In Torc, a term consists of three u53 numbers:
   * - `placement`: the version number of the partition's set of replica nodes.
   * - `count`: an election counter.
   * - `node`: the leader's numeric node id.
   */
  readonly term: { readonly placement: number; readonly count: number; readonly node: number };
  /**
   * Whether the receiving follower is caught up with the leader. False means that the leader is rebuilding the
   * follower's replica.
   */
  readonly isCaughtUp: boolean;
  readonly isUrgent: boolean;
  /** A hybrid logical clock timestamp (u53). Tombstones older than this are left out of the Merkle tree comparison. */
  readonly horizon: number;
  /**
   * `key0` and `key1` (u32 each) form the secret SipHash key that is used to compute record digests. `key0` also serves
   * as the id of this Merkle tree comparison.
   */
  readonly key0: number;
  readonly key1: number;
}

/** Starts a Merkle tree comparison by requesting the digests of the root's children. */
export interface BuildMerkleTreeRequest extends Request, MerkleTreeScope {
  readonly kind: 'build-tree';
}

/** Requests the digests of the children of the listed Merkle tree nodes. */
export interface ExpandMerkleNodesRequest extends Request {
  readonly kind: 'open-tree';
  readonly key0: number;
  readonly nodes: readonly number[];
}

export interface MerkleNodesReply extends Reply {
  readonly kind: 'tree-nodes';
  /**
   * The non-empty children of the requested Merkle tree nodes. For each child, `node` is its number in the tree, and
   * `low` and `high` are the two halves of its digest. All three are u32.
   */
  readonly nodes: readonly { readonly node: number; readonly low: number; readonly high: number }[];
}

/** Requests the keys under the listed Merkle tree leaves, with the digests of their records. */
export interface KeyDigestsRequest extends Request, MerkleTreeScope {
  readonly kind: 'digest-keys';
  readonly leaves: readonly number[];
}

export interface KeyDigestsReply extends Reply {
  readonly kind: 'key-digests';
  /**
   * The keys under the requested Merkle tree leaves, in key order and in the storage engine's encoding. Each comes with
   * the low and high half of its record's digest.
   */
  readonly digests: readonly { readonly key: Uint8Array; readonly low: number; readonly high: number }[];
  /** Whether the list was truncated, so that more keys follow. */
  readonly isCut: boolean;
}

/** Requests the digests of consecutive key ranges. */
export interface RangeDigestsRequest extends Request, MerkleTreeScope {
  readonly kind: 'digest-ranges';
  /**
   * Ascending keys in the storage engine's encoding, within one database of the partition. Each range runs from one of
   * them up to, but not including, the next.
   */
  readonly bounds: readonly Uint8Array[];
}

export interface RangeDigestsReply extends Reply {
  readonly kind: 'range-digests';
  /** For each requested range, the sums of the low and of the high halves of its records' digests. Both are u32. */
  readonly digests: readonly { readonly low: number; readonly high: number }[];
}

export type MerkleMessage =
  | BuildMerkleTreeRequest
  | ExpandMerkleNodesRequest
  | MerkleNodesReply
  | KeyDigestsRequest
  | KeyDigestsReply
  | RangeDigestsRequest
  | RangeDigestsReply;
