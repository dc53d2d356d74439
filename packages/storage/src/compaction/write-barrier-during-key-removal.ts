/**
 * Blocks writes to keys that a compaction or a range drop is removing, until the manifest edit that removes them is
 * done.
 *
 * During that edit, the keys have already been subtracted from the per-database key counts, but can still be read. A
 * write would find the old value and be logged as an overwrite rather than an insert. The key counts derived from the
 * log and from the manifest would then disagree.
 */
import { latin1Text } from '@torc/base/bytes';
import { Refusal } from '@torc/base/errors';
import { isKeyInRanges } from '../version/version.ts';
import { encodeKey, type EngineKey, type KeyRange } from '../key.ts';

export class WriteBarrierDuringKeyRemoval {
  readonly #keys = new Set<string>();
  #range: KeyRange | undefined;
  #failed = false;
  #ended: Promise<void> = Promise.resolve();
  #end: () => void = () => {};

  get any(): boolean {
    return this.#keys.size > 0 || this.#range !== undefined;
  }

  /** The key range in which writes are currently blocked, because it is being dropped or imported. */
  get range(): KeyRange | undefined {
    return this.#range;
  }

  /** Resolves when the current removal of keys, by a compaction or a range drop, has ended. */
  get ended(): Promise<void> {
    return this.#ended;
  }

  /**
   * Blocks writes to the given keys and key range while they are being removed. At most one such removal is active,
   * because each lasts for one manifest edit, and those are serialized even while merges run concurrently.
   */
  begin(keys: readonly Uint8Array[], range?: KeyRange): void {
    for (const key of keys) this.#keys.add(latin1Text(key));
    this.#range = range;
    this.#ended = new Promise((resolve) => {
      this.#end = resolve;
    });
  }

  end(): void {
    this.#keys.clear();
    this.#range = undefined;
    this.#end();
  }

  /**
   * Ends a removal of keys when it is unknown whether its manifest edit is durable. Writes to the keys stay blocked,
   * and operations that are waiting for the removal are rejected.
   */
  fail(): void {
    this.#failed = true;
    this.#end();
  }

  has(key: EngineKey): boolean {
    const bytes = encodeKey(key.bucket, key.position, key.bytes.subarray(key.start, key.end));
    if (this.#range !== undefined && isKeyInRanges([this.#range], bytes, 0, bytes.length)) return true;
    return this.#keys.has(latin1Text(bytes));
  }

  hasAny(keys: readonly EngineKey[]): boolean {
    return this.any && keys.some((key) => this.has(key));
  }

  /** Resolves when none of these keys is being removed by a compaction or a range drop. */
  async settle(keys: readonly EngineKey[]): Promise<void> {
    while (this.hasAny(keys)) {
      if (this.#failed) throw new Refusal('stopped', 'a manifest write failed, so the state of the key is unknown');
      await this.#ended;
    }
  }
}
