/**
 * The Merkle tree of one replica of a partition. The root has one subtree per database. The levels of a subtree have
 * the following numbers of nodes:
 *
 * ```
 *   root ── a subtree per database ── 16 ── 256 ── 4,096 leaves, each an equal part of the partition's hash range
 * ```
 *
 * 1. A tree node's digest is the sum of the digests of all records below it, kept as two 32-bit words. Records can
 *    therefore be added in any order.
 * 2. Summing is safe because records are hashed with a new random key for each comparison. An attacker cannot choose
 *    records whose digests cancel out, and a collision (probability 2^-64) does not recur in the next comparison.
 * 3. Tree nodes without records are omitted, so an empty database costs nothing.
 */
import { assert } from '@torc/base/assert';
import { halfSipHash13 } from '@torc/base/hash';

const FAN_BITS = 4;
const LEAF_BITS = 12;
export const FAN_OUT: number = 1 << FAN_BITS;
const LEAVES = 1 << LEAF_BITS;

/**
 * The index of the first leaf in a database's subtree. The subtree is stored as a 16-ary heap: the children of node n
 * are 16n + 1 to 16n + 16.
 */
const FIRST_LEAF = (LEAVES - 1) / (FAN_OUT - 1);
const NODES = FIRST_LEAF + LEAVES;

/**
 * The range of tree node numbers reserved for each database (bucket). A tree node's number is `(bucket + 1) * 8192`
 * plus its index within that database's subtree.
 */
const PER_BUCKET = 8192;
export const ROOT = 0;

export interface Digest {
  readonly low: number;
  readonly high: number;
}

export interface TreeNode extends Digest {
  readonly node: number;
}

/** The hash key: two random 32-bit words, chosen anew for each comparison. */
export interface DigestHashSeed {
  readonly key0: number;
  readonly key1: number;
}

export interface KeyAndRecordBytes {
  readonly keyBytes: Uint8Array;
  readonly keyStart: number;
  readonly keyEnd: number;
  readonly recordBytes: Uint8Array;
  readonly recordStart: number;
  readonly recordEnd: number;
}

/** An inclusive range of positions on the hash ring, within one database. */
export interface HashRange {
  readonly bucket: number;
  readonly first: number;
  readonly last: number;
}

export class MerkleTree {
  readonly #partitionBits: number;
  /** Maps each database number to the digests of its subtree, stored as two 32-bit words per tree node. */
  readonly #sums = new Map<number, Uint32Array>();
  /** Maps each database number to the size of the keys and records in each of its leaves. */
  readonly #leafBytes = new Map<number, Float64Array>();

  constructor(partitionBits: number) {
    assert(partitionBits + LEAF_BITS <= 32, 'a partition has a position for each leaf');
    this.#partitionBits = partitionBits;
  }

  add(bucket: number, position: number, { low, high }: Digest, sizeBytes = 0): void {
    let sums = this.#sums.get(bucket);
    if (sums === undefined) {
      sums = new Uint32Array(2 * NODES);
      this.#sums.set(bucket, sums);
      this.#leafBytes.set(bucket, new Float64Array(LEAVES));
    }
    const leaf = (position << this.#partitionBits) >>> (32 - LEAF_BITS);
    const leafBytes = this.#leafBytes.get(bucket) as Float64Array;
    leafBytes[leaf] = (leafBytes[leaf] as number) + sizeBytes;
    for (let at = FIRST_LEAF + leaf; at >= 0; at = (at - 1) >> FAN_BITS) {
      sums[2 * at] = (sums[2 * at] as number) + low;
      sums[2 * at + 1] = (sums[2 * at + 1] as number) + high;
    }
  }

  bytesIn(leaf: number): number {
    return this.#leafBytes.get(bucketOf(leaf))?.[(leaf % PER_BUCKET) - FIRST_LEAF] ?? 0;
  }

  /**
   * Returns the non-empty children of the given Merkle tree nodes. A leaf or an invalid node number has no children.
   */
  childrenOf(nodes: readonly number[]): TreeNode[] {
    return nodes.flatMap((node) => this.#childNumbers(node)).flatMap((node) => this.#nodeAt(node) ?? []);
  }

  #childNumbers(node: number): number[] {
    if (node === ROOT) return [...this.#sums.keys()].map((bucket) => (bucket + 1) * PER_BUCKET);
    const at = node % PER_BUCKET;
    return at >= FIRST_LEAF ? [] : Array.from({ length: FAN_OUT }, (_, n) => node - at + FAN_OUT * at + 1 + n);
  }

  #nodeAt(node: number): TreeNode | undefined {
    const at = 2 * (node % PER_BUCKET);
    const sums = this.#sums.get(bucketOf(node));
    const [low, high] = [sums?.[at] ?? 0, sums?.[at + 1] ?? 0];
    return low === 0 && high === 0 ? undefined : { node, low, high };
  }
}

export function digestOf(entry: KeyAndRecordBytes, { key0, key1 }: DigestHashSeed): Digest {
  return { low: wordOf(entry, key0, key1), high: wordOf(entry, key1, ~key0) };
}

/**
 * Returns one 32-bit word of a record's digest. The hash of the record's key is mixed into the SipHash key, so that
 * swapping the records of two keys changes the digest.
 */
function wordOf(entry: KeyAndRecordBytes, key0: number, key1: number): number {
  const ofKey = halfSipHash13(entry.keyBytes, entry.keyStart, entry.keyEnd, key0, key1);
  return halfSipHash13(entry.recordBytes, entry.recordStart, entry.recordEnd, key0, key1 ^ ofKey);
}

export function parentOf(node: number): number {
  const at = node % PER_BUCKET;
  return at === 0 ? ROOT : node - at + ((at - 1) >> FAN_BITS);
}

export function isLeaf(node: number): boolean {
  const at = node % PER_BUCKET;
  return node >= PER_BUCKET && at >= FIRST_LEAF && at < NODES;
}

/**
 * Returns the ranges of the hash ring that these Merkle leaves cover in partition `index`. The ranges are sorted, and
 * adjacent ones are merged.
 */
export function hashRangesOfLeaves(leaves: readonly number[], partitionBits: number, index: number): HashRange[] {
  const width = 2 ** (32 - partitionBits - LEAF_BITS);
  const hashRanges: HashRange[] = [];
  for (const leaf of [...new Set(leaves)].sort((a, b) => a - b)) {
    assert(isLeaf(leaf), 'only a leaf has an arc');
    const bucket = bucketOf(leaf);
    const first = (index * LEAVES + (leaf % PER_BUCKET) - FIRST_LEAF) * width;
    const before = hashRanges.at(-1);
    if (before?.bucket === bucket && before.last + 1 === first)
      hashRanges[hashRanges.length - 1] = { ...before, last: before.last + width };
    else hashRanges.push({ bucket, first, last: first + width - 1 });
  }
  return hashRanges;
}

function bucketOf(node: number): number {
  return Math.floor(node / PER_BUCKET) - 1;
}
