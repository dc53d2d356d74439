/**
 * Segmented LRU (Karedla, Love and Wherry, 1994). It has two LRU lists, the probation segment and the protected
 * segment. A new block enters the probation segment, and a cache hit moves it to the protected segment. When the
 * protected segment overflows, its least recently used blocks return to the front of the probation segment. Eviction
 * starts at the back of the probation segment, so a scan of cold blocks does not evict blocks that were read twice.
 *
 * Both segments are circular lists of cache slot numbers in typed arrays, with no object per block.
 */
import { enlarged } from '@torc/base/bytes';

/**
 * Maximum size of the protected segment (blocks that were read again after being cached), as a fraction of the cache's
 * size limit.
 */
const PROTECTED_SHARE = 0.8;

/** Nodes 0 and 1 are the sentinels of the two lists. Slot n is node n + 2. */
const PROBATION = 0;
const PROTECTED = 1;
const FIRST_NODE = 2;

export class SegmentedLru {
  /** Links to the next less recently used node. */
  #next = new Uint32Array(FIRST_NODE);
  /** Links to the next more recently used node. */
  #previous = new Uint32Array(FIRST_NODE);
  #segment = new Uint8Array(FIRST_NODE);
  #bytes = new Uint32Array(FIRST_NODE);
  #protectedBytes = 0;
  #protectedLimit = 0;

  constructor() {
    this.#next[PROTECTED] = PROTECTED;
    this.#previous[PROTECTED] = PROTECTED;
  }

  resize(limitBytes: number): void {
    this.#protectedLimit = Math.floor(limitBytes * PROTECTED_SHARE);
    this.#demoteOverflow();
  }

  /** Grows the arrays to `slots` slots. Call it before using a slot beyond the current capacity. */
  growTo(slots: number): void {
    const nodes = slots + FIRST_NODE;
    this.#next = enlarged(this.#next, nodes);
    this.#previous = enlarged(this.#previous, nodes);
    this.#segment = enlarged(this.#segment, nodes);
    this.#bytes = enlarged(this.#bytes, nodes);
  }

  add(slot: number, bytes: number): void {
    const node = slot + FIRST_NODE;
    this.#bytes[node] = bytes;
    this.#putFirst(PROBATION, node);
  }

  hit(slot: number): void {
    const node = slot + FIRST_NODE;
    if (this.#previous[node] === PROTECTED && this.#segment[node] === PROTECTED) return;
    this.#unlink(node);
    this.#putFirst(PROTECTED, node);
    this.#demoteOverflow();
  }

  remove(slot: number): void {
    this.#unlink(slot + FIRST_NODE);
  }

  /** Returns the slot to evict next, or -1 if the cache is empty. */
  victim(): number {
    const coldest = this.#previous[PROBATION] as number;
    if (coldest !== PROBATION) return coldest - FIRST_NODE;
    const old = this.#previous[PROTECTED] as number;
    return old === PROTECTED ? -1 : old - FIRST_NODE;
  }

  #demoteOverflow(): void {
    while (this.#protectedBytes > this.#protectedLimit) {
      const coldest = this.#previous[PROTECTED] as number;
      this.#unlink(coldest);
      this.#putFirst(PROBATION, coldest);
    }
  }

  #putFirst(segment: number, node: number): void {
    const first = this.#next[segment] as number;
    this.#next[node] = first;
    this.#previous[node] = segment;
    this.#previous[first] = node;
    this.#next[segment] = node;
    this.#segment[node] = segment;
    if (segment === PROTECTED) this.#protectedBytes += this.#bytes[node] as number;
  }

  #unlink(node: number): void {
    const next = this.#next[node] as number;
    const previous = this.#previous[node] as number;
    this.#next[previous] = next;
    this.#previous[next] = previous;
    if (this.#segment[node] === PROTECTED) this.#protectedBytes -= this.#bytes[node] as number;
  }
}
