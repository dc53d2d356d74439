/**
 * The leader's side of a replica comparison. The leader builds its Merkle tree while the follower builds its own, then
 * descends both trees to find the differences.
 *
 * A comparison with a caught-up follower is exact even under load, because the leader does three things in one
 * synchronous step. It commits the pending write batch, which sends that batch to the follower. It takes its snapshot.
 * It then sends the comparison request, which arrives after the batch.
 */
import type { ReplicaComparisonRequest } from '@torc/cluster/replication/changes';
import { compareTerms } from '@torc/cluster/replication/term';
import { MerkleTreeDiffDescent } from '@torc/cluster/merkle/descent';
import { type KeyDifference, keyDifferences } from '@torc/cluster/merkle/key-differences';
import type { MerkleTree } from '@torc/cluster/merkle/tree';
import { compareKeys, type KeyRange } from '@torc/storage/key';
import type { MerkleTreeScope } from '@torc/wire/peer/merkle-messages';
import type { NodeParts } from '@torc/node/node-parts';
import type { RequestBody, NoReplyReason, PeerReply } from '../peers/peer-request.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { DigestReader, DigestRequest } from './digests.ts';
import {
  differingKeyRangesOfLeaf,
  MERKLE_LEAF_SIZE_LIMITS,
  type MerkleLeafSizeLimits,
  SIMULATOR_LEAF_SIZE_LIMITS,
} from './large-leaves.ts';
import { rangesOfLeaves, type ReplicaComparisonDeps } from './replica-parts.ts';

/**
 * Timeout for a follower to read and hash a whole partition. It need not detect a failed follower, because an
 * unresponsive one is disconnected much sooner.
 */
const READ_MS = 3_600_000;
const OPEN_MS = 10_000;

/** Maximum number of mismatched Merkle tree leaves for which the individual differing keys are listed. */
const NAMED_LEAVES = 64;

export type LeaderMerkleTreesDeps = ReplicaComparisonDeps &
  PickNodeDependencies<'peers' | 'random'> & {
    readonly node: Pick<NodeParts, 'engine' | 'evictor' | 'identity' | 'pacer' | 'ports'>;
  };

/** A comparison is `urgent` if an operator is waiting for it. */
export type ReplicaComparisonUrgency = 'urgent' | 'background';

/**
 * Why two replicas are compared. `copy` finds the data to send to a follower that is being rebuilt. `urgent` and
 * `background` verify a follower that is up to date.
 */
type Purpose = 'copy' | ReplicaComparisonUrgency;

interface Compared {
  readonly tree: MerkleTree | undefined;
  readonly leaves: (number[] | undefined)[];
}

export class LeaderMerkleTrees {
  readonly #deps: LeaderMerkleTreesDeps;
  readonly #digests: DigestReader;
  readonly #asksLate: boolean;
  readonly #leafSizes: MerkleLeafSizeLimits;

  constructor(parts: LeaderMerkleTreesDeps, digests: DigestReader) {
    this.#deps = parts;
    this.#digests = digests;
    this.#asksLate = parts.node.ports.probe.planted('trees-at-different-positions');
    this.#leafSizes = parts.node.ports.probe.cruel('tiny-merkle-leaves')
      ? SIMULATOR_LEAF_SIZE_LIMITS
      : MERKLE_LEAF_SIZE_LIMITS;
  }

  /** Returns the differing leaves of each follower, or `undefined` for a follower that could not be compared. */
  async leaves(
    partition: number,
    followers: readonly number[],
    urgency: ReplicaComparisonUrgency,
  ): Promise<(number[] | undefined)[]> {
    const subject = this.#subjectNow(partition, urgency);
    if (subject === undefined) return followers.map(() => undefined);
    return (await this.#compare(subject, followers, this.#digestRequestOf(subject))).leaves;
  }

  /** Returns the key ranges to send to a follower that is being rebuilt, or `undefined` if it could not be compared. */
  async rangesToCopy({ partition, follower, isWanted }: ReplicaComparisonRequest): Promise<KeyRange[] | undefined> {
    const subject = isWanted() ? this.#subjectNow(partition, 'copy') : undefined;
    if (subject === undefined) return undefined;
    const request = this.#digestRequestOf(subject, isWanted);
    const { tree, leaves: found } = await this.#compare(subject, [follower], request);
    const [leaves] = found;
    if (tree === undefined || leaves === undefined) return undefined;
    const partitions = this.#deps.partitions();
    const { largeBytes, rangeBytes } = this.#leafSizes;
    const whole = new Set(leaves);
    const parts: KeyRange[][] = [];
    const ask = (bounds: readonly Uint8Array[]): Promise<PeerReply | NoReplyReason> =>
      this.#begin(follower, { kind: 'digest-ranges', ...subject, bounds });
    for (const leaf of leaves.filter((one) => tree.bytesIn(one) > largeBytes)) {
      const [range] = rangesOfLeaves([leaf], partitions, partition) as [KeyRange];
      const differing = await differingKeyRangesOfLeaf(range, { digests: this.#digests, request, rangeBytes, ask });
      if (!request.isWanted()) return undefined;
      if (differing === undefined) break;
      this.#deps.node.ports.probe.reached('trees: a large leaf is compared by ranges');
      whole.delete(leaf);
      parts.push(differing);
    }
    return [...rangesOfLeaves([...whole], partitions, partition), ...parts.flat()].sort((a, b) =>
      compareKeys(a.from, b.from),
    );
  }

  async #compare(subject: MerkleTreeScope, followers: readonly number[], request: DigestRequest): Promise<Compared> {
    const { partition } = subject;
    const partitions = this.#deps.partitions();
    const own = this.#digests.tree(partitions.rangesOf(partition), partitions.shareOf(partition).bits, request);
    if (this.#asksLate) await own;
    const roots = followers.map((follower) => this.#begin(follower, { kind: 'build-tree', ...subject }));
    const tree = await own;
    const leaves = await Promise.all(
      roots.map(async (root, at) => tree && this.#descend(followers[at] as number, subject, tree, await root)),
    );
    return { tree, leaves };
  }

  /**
   * Returns the keys whose records differ between this leader and a caught-up follower. `all` lists the mismatched
   * Merkle tree leaves, of which only the first `NAMED_LEAVES` are examined.
   */
  async keys(partition: number, follower: number, all: readonly number[]): Promise<KeyDifference[] | undefined> {
    const subject = this.#subjectNow(partition, 'urgent');
    if (subject === undefined) return undefined;
    const leaves = all.slice(0, NAMED_LEAVES);
    const [own, reply] = await Promise.all([
      this.#digests.keys(rangesOfLeaves(leaves, this.#deps.partitions(), partition), this.#digestRequestOf(subject)),
      this.#begin(follower, { kind: 'digest-keys', ...subject, leaves }),
    ]);
    if (own === undefined || typeof reply === 'string' || reply.kind !== 'key-digests') return undefined;
    return keyDifferences(own, reply);
  }

  /**
   * Commits the pending log batch, then returns the parameters for a Merkle tree comparison of the partition. Returns
   * `undefined` if this node is not the partition's leader.
   */
  #subjectNow(partition: number, purpose: Purpose): MerkleTreeScope | undefined {
    const { node, random } = this.#deps;
    if (this.#deps.leadership() === undefined) return undefined;
    node.engine.commitNow();
    const leadership = this.#deps.leadership();
    const term = leadership?.termOf(partition);
    if (term?.node !== node.identity.actor || this.#deps.mayLoseRecords(partition)) return undefined;
    const isCaughtUp = purpose !== 'copy';
    // Choose the timestamp below which tombstones are left out of the comparison. For a replica that is being rebuilt,
    // all tombstones are compared. For a caught-up follower, tombstones old enough to purge are left out, because the
    // follower and the leader may have purged different ones.
    const horizon = isCaughtUp ? (leadership?.horizonOf(partition) ?? 0) : 0;
    const isUrgent = purpose !== 'background';
    return { partition, term, isCaughtUp, isUrgent, horizon, key0: random.uint32(), key1: random.uint32() };
  }

  #digestRequestOf(subject: MerkleTreeScope, isWanted: () => boolean = () => true): DigestRequest {
    return { ...subject, isWanted: () => this.#isInTermOf(subject) && isWanted() };
  }

  #isInTermOf({ partition, term }: MerkleTreeScope): boolean {
    const termNow = this.#deps.leadership()?.termOf(partition);
    return termNow !== undefined && compareTerms(termNow, term) === 0;
  }

  #begin(follower: number, ask: RequestBody & MerkleTreeScope): Promise<PeerReply | NoReplyReason> {
    const isCaughtUp =
      this.#deps.leadership()?.maintenance.caughtUpFollowers(ask.partition).includes(follower) === true;
    return isCaughtUp === ask.isCaughtUp ? this.#ask(follower, ask, READ_MS) : Promise.resolve('unreachable');
  }

  async #descend(
    follower: number,
    subject: MerkleTreeScope,
    tree: MerkleTree,
    root: PeerReply | NoReplyReason,
  ): Promise<number[] | undefined> {
    const descent = new MerkleTreeDiffDescent(tree);
    for (let reply = root; typeof reply !== 'string' && reply.kind === 'tree-nodes';) {
      descent.receiveChildren(reply.nodes);
      const nodes = descent.nodesToExpand;
      if (nodes.length > 0) {
        reply = await this.#ask(follower, { kind: 'open-tree', key0: subject.key0, nodes }, OPEN_MS);
        continue;
      }
      return this.#isInTermOf(subject) ? descent.leaves : undefined;
    }
    return undefined;
  }

  #ask(follower: number, ask: RequestBody, withinMs: number): Promise<PeerReply | NoReplyReason> {
    return this.#deps.peers.ask(follower, ask, this.#deps.node.ports.clock.monotonicMs() + withinMs);
  }
}
