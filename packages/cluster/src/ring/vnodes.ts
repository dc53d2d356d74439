/**
 * Builds the ring of virtual nodes (vnodes) from which replica placement is planned. A node gets one vnode for each
 * replica that it should receive.
 *
 * For a node with n vnodes, the ring is divided into n equal parts, and one vnode is placed in each. Its offset within
 * the part is derived from the node's name. Purely random positions would give some nodes twice as much of the ring as
 * others. Evenly spaced positions would make the same nodes neighbours everywhere, so a failed node's work would fall
 * on only two others.
 */
import { asciiBytes } from '@torc/base/bytes';
import { hash32, mix32 } from '@torc/base/hash';

/** A sort key is `position * NODE_RADIX + node`, with a 32-bit position. */
const NODE_RADIX = 65536;
const TWO_32 = 4294967296;

/**
 * Builds the ring of virtual nodes, and returns the index of each one's node in ring order. Node `i` appears
 * `counts[i]` times, at offsets derived from `seeds[i]`, a hash of its name. Supports at most 65,536 nodes.
 */
export function ringOfVnodes(counts: Int32Array, seeds: Uint32Array): Uint16Array {
  let total = 0;
  for (const count of counts) total += count;
  const keys = new Float64Array(total);
  let at = 0;
  for (let node = 0; node < counts.length; node += 1) {
    const count = counts[node] as number;
    for (let k = 0; k < count; k += 1) {
      const jitter = mix32((seeds[node] as number) + Math.imul(k, 0x9e3779b1)) / TWO_32;
      keys[at] = Math.floor(((k + jitter) / count) * TWO_32) * NODE_RADIX + node;
      at += 1;
    }
  }
  keys.sort();
  return Uint16Array.from(keys, (key) => key % NODE_RADIX);
}

/**
 * Derives a seed from a node's name. Using names makes the plan independent of the order of the members, so all nodes
 * compute the same plan.
 */
export function seedFromNodeName(name: string): number {
  const bytes = asciiBytes(name);
  return hash32(bytes, 0, bytes.length, 0);
}
