/**
 * Tests Merkle tree comparison: descending two trees finds exactly the leaves with differing keys, and comparing digest
 * lists finds exactly those keys.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { MerkleTreeDiffDescent, MAX_TREE_NODES_PER_REQUEST } from '../../src/merkle/descent.ts';
import { type KeyDigests, keyDifferences } from '../../src/merkle/key-differences.ts';
import { hashRangesOfLeaves, type Digest, digestOf, MerkleTree, ROOT } from '../../src/merkle/tree.ts';

interface Entry {
  readonly bucket: number;
  /** The key's position within its partition, in the top bits of a u32. */
  readonly offset: number;
  /** The key's value in each of the two replicas, or 0 if that replica has no record. */
  readonly values: readonly [number, number];
}

const SECRET = { key0: 0x1234, key1: 0x5678 };

const entries: fc.Arbitrary<Entry[]> = fc.uniqueArray(
  fc.record({
    bucket: fc.constantFrom(0, 1, 65_279),
    offset: fc.oneof(fc.nat(0xffffffff), fc.constantFrom(0, 0xfffff, 0x100000, 0xffffffff)),
    values: fc.tuple(fc.nat(2), fc.nat(2)),
  }),
  { maxLength: 600, size: 'large', selector: ({ bucket, offset }) => `${bucket} ${offset}` },
);

function digest(key: string, value: number): Digest {
  const keyBytes = new TextEncoder().encode(key);
  const record = { recordBytes: Uint8Array.of(value), recordStart: 0, recordEnd: 1 };
  return digestOf({ keyBytes, keyStart: 0, keyEnd: keyBytes.length, ...record }, SECRET);
}

function descend(own: MerkleTree, other: MerkleTree): { leaves: number[]; questions: number } {
  const descent = new MerkleTreeDiffDescent(own);
  let questions = 0;
  for (let nodes = descent.nodesToExpand; nodes.length > 0; nodes = descent.nodesToExpand) {
    assert.ok(nodes.length <= MAX_TREE_NODES_PER_REQUEST);
    descent.receiveChildren(other.childrenOf(nodes));
    questions += 1;
  }
  return { leaves: descent.leaves, questions };
}

test('a tree comparison finds exactly the leaves and hash ranges that contain differing keys', async () => {
  await fc.assert(
    fc.property(entries, fc.constantFrom(0, 8, 14), fc.nat(), (all, bits, drawn) => {
      const index = drawn % 2 ** bits;
      const positionOf = ({ offset }: Entry): number => index * 2 ** (32 - bits) + Math.floor(offset / 2 ** bits);
      const [own, other] = [0, 1].map((side) => {
        const tree = new MerkleTree(bits);
        for (const entry of side === 0 ? all : all.toReversed()) {
          const value = entry.values[side] as number;
          if (value > 0) tree.add(entry.bucket, positionOf(entry), digest(`${entry.offset}`, value));
        }
        return tree;
      }) as [MerkleTree, MerkleTree];
      const differing = all.filter(({ values: [a, b] }) => a !== b);
      const { leaves } = descend(own, other);
      const hashRanges = hashRangesOfLeaves(leaves, bits, index);
      for (const entry of differing) {
        const at = positionOf(entry);
        assert.ok(hashRanges.some(({ bucket, first, last }) => bucket === entry.bucket && first <= at && at <= last));
      }
      const leafCount = new Set(differing.map(({ bucket, offset }) => `${bucket} ${offset >>> 20}`)).size;
      assert.equal(leaves.length, leafCount);
      const width = hashRanges.reduce((sum, { first, last }) => sum + last - first + 1, 0);
      assert.equal(width, leafCount * 2 ** (20 - bits));
    }),
    { numRuns: 60 },
  );
});

test('comparing two trees takes one round trip if they are equal, and four if one key differs', () => {
  const [own, other] = [new MerkleTree(8), new MerkleTree(8)];
  for (let n = 0; n < 20_000; n += 1) for (const tree of [own, other]) tree.add(0, n * 811, digest(`${n}`, 1));
  assert.deepEqual(descend(own, other), { leaves: [], questions: 1 });
  other.add(0, 99, digest('more', 1));
  assert.equal(descend(own, other).questions, 4);
});

test('swapping the records of two keys in the same leaf is detected', () => {
  const [own, other] = [new MerkleTree(0), new MerkleTree(0)];
  for (const one of [digest('a', 1), digest('b', 2)]) own.add(0, 5, one);
  for (const one of [digest('a', 2), digest('b', 1)]) other.add(0, 5, one);
  assert.equal(descend(own, other).leaves.length, 1);
});

test('a tree comparison terminates even if the other replica keeps sending the same nodes', () => {
  const descent = new MerkleTreeDiffDescent(new MerkleTree(0));
  const always = [ROOT, 8192, 8193].map((node) => ({ node, low: 1, high: 1 }));
  for (let n = 0; n < 3; n += 1) descent.receiveChildren(always);
  assert.deepEqual(descent.nodesToExpand, []);
});

test('comparing two key lists reports each differing key and who lacks it, up to the end of a truncated list', () => {
  const list = (text: string, isCut = false): KeyDigests => ({
    digests: text.split(' ').map((one) => ({ key: Uint8Array.of(one.charCodeAt(0)), ...digest('', Number(one[1])) })),
    isCut,
  });
  const named = (leader: KeyDigests, follower: KeyDigests): string =>
    keyDifferences(leader, follower)
      .map(({ key, lacking }) => `${String.fromCharCode(...key)} ${lacking}`)
      .join();
  assert.equal(named(list('a1 b1 c1 e1'), list('b1 c2 d1')), 'a follower,c neither,d leader,e follower');
  assert.equal(named(list('a1 b1 c1 e1'), list('b1 c2', true)), 'a follower,c neither');
  assert.equal(named(list('a1', true), list('a1 b1')), '');
});
