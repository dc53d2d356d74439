/** Consecutive parts of the values in a snapshot, in Redis's serialization. It is the reply of TORC.EXPORT READ. */

export const EXPORT_KEY = 0;
export const EXPORT_MORE = 1;
export const EXPORT_TAKE_BACK = 2;
export const EXPORT_DAMAGED = 3;

export type ExportItem =
  /** Begins a key. `bytes` is the start of its DUMP payload, and `expiresAtMs` is 0 without an expiry. */
  | [
      kind: typeof EXPORT_KEY,
      db: number,
      name: Uint8Array,
      expiresAtMs: number,
      siblingCount: number,
      expiringFieldCount: number,
      bytes: Uint8Array,
    ]
  /** Continues the payload of the latest key. The payload has no trailer. */
  | [kind: typeof EXPORT_MORE, bytes: Uint8Array]
  /** Takes back the latest key, which was incomplete. */
  | [kind: typeof EXPORT_TAKE_BACK]
  /** Names a key whose value cannot be read. */
  | [kind: typeof EXPORT_DAMAGED, db: number, name: Uint8Array, reason: Uint8Array];

export type ExportBatchReply = [isLast: 0 | 1, items: ExportItem[]];

/** Each item counts as this many bytes besides its strings. */
const ITEM_BYTES = 64;

export class ExportBatch {
  isLast = false;
  sizeBytes = 0;
  #items: ExportItem[] = [];

  add(item: ExportItem): void {
    this.#items.push(item);
    this.sizeBytes += ITEM_BYTES;
    for (const field of item) if (typeof field !== 'number') this.sizeBytes += field.length;
  }

  reply(): ExportBatchReply {
    return [this.isLast ? 1 : 0, this.#items];
  }

  release(): void {
    this.#items = [];
  }
}
