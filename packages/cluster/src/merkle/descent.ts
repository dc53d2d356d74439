/**
 * Finds the leaves in which another replica's Merkle tree differs from the local one, from the root down. Only
 * differing nodes are expanded, so equal trees take one round trip, and one differing key takes four.
 *
 * This class does no I/O. The caller reads a list of tree nodes from `nodesToExpand`, fetches their children from the
 * other replica, and passes those to `receiveChildren`.
 */
import { isLeaf, type MerkleTree, parentOf, ROOT, type TreeNode } from './tree.ts';

/**
 * Maximum number of Merkle tree nodes whose children are fetched in one request. One database's subtree has exactly
 * this many nodes on the level above its leaves.
 */
export const MAX_TREE_NODES_PER_REQUEST = 256;

export class MerkleTreeDiffDescent {
  /**
   * The Merkle leaves found so far to differ between the two replicas. The list is complete once no tree nodes remain
   * to be fetched.
   */
  readonly leaves: number[] = [];
  readonly #own: MerkleTree;
  readonly #unexpanded: number[] = [ROOT];

  constructor(own: MerkleTree) {
    this.#own = own;
  }

  /**
   * The Merkle tree nodes whose children must be fetched from the other replica next. Empty when the comparison is
   * finished.
   */
  get nodesToExpand(): number[] {
    return this.#unexpanded.slice(0, MAX_TREE_NODES_PER_REQUEST);
  }

  /**
   * Compares tree nodes received from the other replica with the local ones. Children of nodes that were not requested
   * are ignored, so a faulty reply cannot prolong the comparison forever.
   */
  receiveChildren(children: readonly TreeNode[]): void {
    const opened = new Set(this.#unexpanded.splice(0, MAX_TREE_NODES_PER_REQUEST));
    const own = new Map(this.#own.childrenOf([...opened]).map((one) => [one.node, one]));
    for (const { node, low, high } of children) {
      if (node === ROOT || !opened.has(parentOf(node))) continue;
      const here = own.get(node);
      own.delete(node);
      if (here?.low !== low || here.high !== high) this.#differs(node);
    }
    for (const node of own.keys()) this.#differs(node);
  }

  #differs(node: number): void {
    (isLeaf(node) ? this.leaves : this.#unexpanded).push(node);
  }
}
