/**
 * Computes the node of Lua 5.1's hash table in which each key of a table would be, because `next` visits the nodes in
 * order. It serves only that purpose: `LuaTable` finds keys by other means, so Lua's collision chains are not needed.
 *
 * 1. The number of nodes is 0 or a power of two. A key's hash selects its main node.
 * 2. If the main node is taken, the highest node that was never used is filled: with the occupant if that is not in its
 *    own main node, and otherwise with the new key.
 * 3. A resize places the keys again, from the last node to the first.
 *
 * An entry is the index of a key in `LuaTable.keys`.
 */

export const NO_ENTRY = -1;

const numberBits = new DataView(new ArrayBuffer(8));

/** Returns Lua's hash of a key. Lua hashes an object by its address, for which `serial` stands in. */
export function hashOf(key: unknown, serial: number): number {
  if (typeof key === 'string') {
    // Stock Lua skips bytes of a long string, but Redis hashes all of them.
    let hash = key.length;
    for (let at = key.length - 1; at >= 0; at -= 1) hash ^= (hash << 5) + (hash >>> 2) + key.charCodeAt(at);
    return hash;
  }
  if (typeof key === 'boolean') return Number(key);
  if (typeof key !== 'number') return serial;
  if (key === 0) return 0;
  numberBits.setFloat64(0, key);
  return (numberBits.getInt32(0) + numberBits.getInt32(4)) | 0;
}

export class TableHashNodeLayout {
  /** The entry in each node, or `NO_ENTRY`. */
  entries: number[];
  /** The node of each entry. It is -1 for an entry that waits for `resize`. */
  readonly nodes: number[] = [];
  readonly #keys: readonly unknown[];
  readonly #hashes: number[] = [];
  /** All nodes from this one on have been used. */
  #firstUsed: number;

  /** `keys` is the table's own array. Its keys must then be added in order. */
  constructor(keys: readonly unknown[], nodeCount: number) {
    this.#keys = keys;
    this.entries = emptyNodes(nodeCount);
    this.#firstUsed = nodeCount;
  }

  /** Returns the entry in the main node of a key. */
  occupant(key: unknown, hash: number): number {
    return this.entries.length === 0 ? NO_ENTRY : (this.entries[this.#mainNode(key, hash)] as number);
  }

  /** Places the next entry. A node must be free. */
  add(hash: number): void {
    this.#hashes.push(hash);
    this.#place(this.nodes.push(-1) - 1);
  }

  /** Notes the next entry, which the following `resize` places before all others. */
  addUnplaced(hash: number): void {
    this.#hashes.push(hash);
    this.nodes.push(-1);
  }

  /** Notes that an entry has got another key, whose main node it is in. */
  replace(entry: number, hash: number): void {
    this.#hashes[entry] = hash;
  }

  /** Removes an entry, and gives its index to the last entry. `resize` must follow. */
  remove(entry: number): void {
    this.entries[this.nodes[entry] as number] = NO_ENTRY;
    const node = this.nodes.pop() as number;
    const hash = this.#hashes.pop() as number;
    if (entry === this.nodes.length) return;
    this.nodes[entry] = node;
    this.#hashes[entry] = hash;
    this.entries[node] = entry;
  }

  resize(nodeCount: number): void {
    const old = this.entries;
    this.entries = emptyNodes(nodeCount);
    this.#firstUsed = nodeCount;
    for (let entry = 0; entry < this.nodes.length; entry += 1) if (this.nodes[entry] === -1) this.#place(entry);
    for (let node = old.length - 1; node >= 0; node -= 1) if (old[node] !== NO_ENTRY) this.#place(old[node] as number);
  }

  #place(entry: number): void {
    const main = this.#mainNodeOf(entry);
    const occupant = this.entries[main] as number;
    if (occupant === NO_ENTRY) return this.#put(entry, main);
    do this.#firstUsed -= 1;
    while (this.#firstUsed > 0 && this.entries[this.#firstUsed] !== NO_ENTRY);
    if (this.#mainNodeOf(occupant) === main) return this.#put(entry, this.#firstUsed);
    this.#put(occupant, this.#firstUsed);
    this.#put(entry, main);
  }

  #put(entry: number, node: number): void {
    this.entries[node] = entry;
    this.nodes[entry] = node;
  }

  #mainNodeOf(entry: number): number {
    return this.#mainNode(this.#keys[entry], this.#hashes[entry] as number);
  }

  #mainNode(key: unknown, hash: number): number {
    const mask = this.entries.length - 1;
    return typeof key === 'number' ? (hash >>> 0) % (mask | 1) : hash & mask;
  }
}

function emptyNodes(count: number): number[] {
  const entries = new Array<number>(count);
  for (let node = 0; node < count; node += 1) entries[node] = NO_ENTRY;
  return entries;
}
