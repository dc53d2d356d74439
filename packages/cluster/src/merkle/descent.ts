/**
 * Finds the leaves in which another replica's Merkle tree differs from this one, from the root down. Only nodes that
 * differ are opened, so equal trees cost one question, and one key that differs costs four.
 *
 * This is a state machine: its host asks the other replica for the children of `question`, and gives them to `answer`.
 */
import { isLeaf, type MerkleTree, parentOf, ROOT, type TreeNode } from './tree.ts';

/** So many nodes are opened by one question: a level of one bucket. */
export const MAX_OPENED = 256;

export class Descent {
  /** The leaves that differ: all of them once there is no question left. */
  readonly leaves: number[] = [];
  readonly #own: MerkleTree;
  readonly #unopened: number[] = [ROOT];

  constructor(own: MerkleTree) {
    this.#own = own;
  }

  /** The nodes whose children are wanted next. Empty: the descent is over. */
  get question(): number[] {
    return this.#unopened.slice(0, MAX_OPENED);
  }

  /** Nodes that were not asked for are ignored, so every descent ends. */
  answer(children: readonly TreeNode[]): void {
    const opened = new Set(this.#unopened.splice(0, MAX_OPENED));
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
    (isLeaf(node) ? this.leaves : this.#unopened).push(node);
  }
}
