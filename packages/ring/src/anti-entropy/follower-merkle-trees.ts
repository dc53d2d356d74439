/**
 * The follower's side of a replica comparison. The follower builds a Merkle tree on request, and keeps the tree while
 * the leader descends it.
 *
 * The request arrives in order with the leader's replication appends, and the follower takes its snapshot before it
 * applies the next append. A caught-up follower's tree therefore reflects exactly the log position at which the leader
 * sent the request.
 */
import { isLeaf, type MerkleTree, ROOT } from '@torc/cluster/merkle/tree';
import { compareKeys, type KeyRange } from '@torc/storage/key';
import type {
  BuildMerkleTreeRequest,
  KeyDigestsRequest,
  RangeDigestsRequest,
  ExpandMerkleNodesRequest,
  MerkleTreeScope,
} from '@torc/wire/peer/merkle-messages';
import { type ReplyBody, refusalReply } from '../peers/peer-request.ts';
import type { DigestReader, DigestRequest } from './digests.ts';
import { rangesOfLeaves, type ReplicaComparisonDeps } from './replica-parts.ts';

/** Trees kept per leader. A leader compares only a few partitions at a time, so older trees are no longer needed. */
const MAX_KEPT = 16;

const NOT_FOLLOWING = refusalReply(
  'not-replica',
  "cannot compare replicas: the request does not match this replica's current leader term or state",
);
const UNREADABLE = refusalReply(
  'damaged',
  'the records of this replica cannot be read, or the comparison was abandoned',
);

export class FollowerMerkleTrees {
  readonly #deps: ReplicaComparisonDeps;
  readonly #digests: DigestReader;
  readonly #onCompared: (partition: number) => void;
  /**
   * The Merkle trees built for recent comparisons. The outer key is the leader's node id. The inner key is the random
   * hash seed (`key0`) that identifies the comparison. The inner maps are ordered oldest first.
   */
  readonly #recentTrees = new Map<number, Map<number, MerkleTree>>();

  /** `onCompared` is called when a leader compares one of this node's caught-up replicas. */
  constructor(deps: ReplicaComparisonDeps, digests: DigestReader, onCompared: (partition: number) => void) {
    this.#onCompared = onCompared;
    this.#deps = deps;
    this.#digests = digests;
  }

  serve(
    from: number,
    request: BuildMerkleTreeRequest | ExpandMerkleNodesRequest | KeyDigestsRequest | RangeDigestsRequest,
  ): Promise<ReplyBody> {
    if (request.kind === 'open-tree') return Promise.resolve(this.#open(from, request));
    if (request.term.node !== from || !this.#follows(request)) return Promise.resolve(NOT_FOLLOWING);
    if (request.kind === 'digest-ranges') return this.#digestRanges(request);
    return request.kind === 'build-tree' ? this.#build(from, request) : this.#list(request);
  }

  async #build(from: number, request: BuildMerkleTreeRequest): Promise<ReplyBody> {
    const partitions = this.#deps.partitions();
    const { partition, key0 } = request;
    const { bits } = partitions.shareOf(partition);
    const tree = await this.#digests.tree(partitions.rangesOf(partition), bits, this.#digestRequestOf(request));
    if (tree === undefined) return UNREADABLE;
    // Check again that this replica still follows the leader. Building the tree involved waiting for a commit log
    // batch, and that batch may have been rolled back because the disk was full.
    if (!this.#follows(request)) return NOT_FOLLOWING;
    if (request.isCaughtUp) this.#onCompared(partition);
    const kept = this.#recentTrees.getOrInsert(from, new Map());
    kept.set(key0, tree);
    for (const oldest of kept.keys()) if (kept.size > MAX_KEPT) kept.delete(oldest);
    return { kind: 'tree-nodes', nodes: tree.childrenOf([ROOT]) };
  }

  #open(from: number, { key0, nodes }: ExpandMerkleNodesRequest): ReplyBody {
    const tree = this.#recentTrees.get(from)?.get(key0);
    if (tree === undefined || nodes.includes(ROOT))
      return refusalReply('expired', 'the Merkle tree for this comparison has been discarded');
    return { kind: 'tree-nodes', nodes: tree.childrenOf(nodes) };
  }

  async #list(request: KeyDigestsRequest): Promise<ReplyBody> {
    const { leaves, partition } = request;
    if (!leaves.every(isLeaf))
      return refusalReply('bad-message', 'the request asks for the keys of a Merkle tree node that is not a leaf');
    const ranges = rangesOfLeaves(leaves, this.#deps.partitions(), partition);
    const listed = await this.#digests.keys(ranges, this.#digestRequestOf(request));
    if (listed === undefined) return UNREADABLE;
    return this.#follows(request) ? { kind: 'key-digests', ...listed } : NOT_FOLLOWING;
  }

  async #digestRanges(request: RangeDigestsRequest): Promise<ReplyBody> {
    const { bounds, partition } = request;
    const ranges = this.#deps.partitions().rangesOf(partition);
    if (!ranges.some((range) => isDivision(bounds, range)))
      return refusalReply('bad-message', 'the key ranges to compare are out of order, or outside the partition');
    const digests = await this.#digests.between(bounds, this.#digestRequestOf(request));
    if (digests === undefined) return UNREADABLE;
    return this.#follows(request) ? { kind: 'range-digests', digests } : NOT_FOLLOWING;
  }

  /** The scan is cancelled if the leader changes, or restarts this replica's catch-up within the same term. */
  #digestRequestOf(scope: MerkleTreeScope): DigestRequest {
    const currentCopy = (): number | undefined =>
      this.#deps.leadership()?.maintenance.firstAppendOfCopy(scope.partition);
    const copy = currentCopy();
    return { ...scope, isWanted: () => this.#follows(scope) && currentCopy() === copy };
  }

  #follows({ partition, term, isCaughtUp, horizon }: MerkleTreeScope): boolean {
    const leadership = this.#deps.leadership();
    if (leadership?.maintenance.following(partition, term) !== (isCaughtUp ? 'replicating' : 'copying')) return false;
    // Decline the comparison if this replica's cutoff for purging tombstones is later than the leader's. This replica
    // may already have purged tombstones that the leader's Merkle tree includes, so the trees would differ.
    return !this.#deps.mayLoseRecords(partition) && (!isCaughtUp || leadership.horizonOf(partition) <= horizon);
  }
}

/** Whether the keys are ascending, and delimit at least one part of `range`. */
function isDivision(bounds: readonly Uint8Array[], { from, to }: KeyRange): boolean {
  const keys = to === undefined ? [from, ...bounds] : [from, ...bounds, to];
  return bounds.length > 1 && keys.every((key, at) => compareKeys(keys[at - 1] ?? key, key) <= 0);
}
