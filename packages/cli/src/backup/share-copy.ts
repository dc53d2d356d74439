/** Copies one share from one snapshot into a backup: whole, or as a layer on top of the previous backup's. */
import { ByteReader } from '@torc/base/byte-reader';
import { type Digest, POSITIONS, readDigestLists } from '@torc/server/backup/digest-list';
import { readEntry } from '@torc/server/backup/entry';
import type { PlannedShare } from '@torc/server/admin/backup-plan';
import { shareName } from '@torc/server/backup/share';
import type { Archive } from './archive.ts';
import { BackupError } from './backup-error.ts';
import { BaseIndex, NOT_FOUND } from './base-index.ts';
import { ADD, KEEP, SKIP, writeEdit } from './layer.ts';
import type { Part, StoredShare } from './manifest.ts';
import type { NodeLink } from './node-link.ts';
import { PartWriter } from './part-writer.ts';

const DATA_PART_BYTES: number = 3 * 1024 * 1024;
const INDEX_PART_BYTES: number = 1024 * 1024;

const PARTITIONS_CHANGED = "the ring's partitions changed during the backup: run it again";

export interface CopyPorts {
  readonly link: NodeLink;
  readonly archive: Archive;
  /** Writes a new part of the backup. */
  store(kind: 'data' | 'index', raw: Uint8Array): Promise<Part>;
}

export class ShareCopy {
  dataBytes = 0;
  readonly keys: Record<string, number> = {};
  readonly #link: NodeLink;
  readonly #share: PlannedShare;
  readonly #base: StoredShare | undefined;
  readonly #baseIndex: BaseIndex | undefined;
  readonly #data: PartWriter;
  readonly #index: PartWriter;
  #entryCount = 0;
  #keptCount = 0;
  /** The number of the base's entries that the edits so far have kept or skipped. */
  #passedCount = 0;

  constructor(ports: CopyPorts, share: PlannedShare, base: StoredShare | undefined) {
    this.#link = ports.link;
    this.#share = share;
    this.#base = base;
    this.#baseIndex = base && new BaseIndex(ports.archive, base.index);
    this.#data = new PartWriter((raw) => ports.store('data', raw), DATA_PART_BYTES);
    this.#index = new PartWriter((raw) => ports.store('index', raw), INDEX_PART_BYTES);
  }

  /** Resolves to `undefined` if the share has no keys. After a failure, a new object must start from the beginning. */
  async run(): Promise<StoredShare | undefined> {
    const share = this.#share;
    const place = [String(share.databases[0]), String(share.first)];
    const [snapshot, name] = (await this.#link.ask(['TORC.BACKUP', 'OPEN', ...place])) as [Uint8Array, Uint8Array];
    try {
      if (Buffer.from(name).toString() !== shareName(share)) throw new BackupError(PARTITIONS_CHANGED);
      let batch = 0;
      while (await this.#copyBatch([...place, snapshot, String(batch)])) batch += 1;
    } finally {
      // A snapshot that cannot be closed expires.
      const closed = this.#link.ask(['TORC.BACKUP', 'CLOSE', ...place, snapshot]);
      await Promise.allSettled([closed, this.#data.settle(), this.#index.settle()]);
    }
    return this.#finish();
  }

  /** Returns whether another batch follows. */
  async #copyBatch(batch: readonly (string | Uint8Array)[]): Promise<boolean> {
    const read = (word: string, ...more: Uint8Array[]): Promise<unknown> =>
      this.#link.read(this.#share, ['TORC.BACKUP', word, ...batch, ...more]);
    const [list, sizeBytes, isLast] = (await read('DIGESTS')) as [Uint8Array, number, number];
    const digests = readDigestLists(list);
    const numbers = (await this.#baseIndex?.find(digests)) ?? digests.map(() => NOT_FOUND);
    const addedCount = numbers.filter((number) => number === NOT_FOUND).length;
    if (addedCount === 0) this.#writeEdits(numbers, new Uint8Array(0));
    else if (addedCount < numbers.length)
      this.#writeEdits(numbers, (await read('ENTRIES', maskOf(numbers))) as Uint8Array);
    else {
      const entries = (await read('ENTRIES')) as Uint8Array;
      writeEdit(this.#data.buffer, ADD, addedCount);
      this.#data.buffer.raw(entries);
    }
    if (digests.length > 0) this.#index.buffer.raw(list);
    this.#count(digests, sizeBytes);
    await this.#data.mayCut();
    await this.#index.mayCut();
    return isLast === 0;
  }

  /** `added` has the entries that were not found in the base. */
  #writeEdits(numbers: readonly number[], added: Uint8Array): void {
    const { buffer } = this.#data;
    const reader = new ByteReader('the entries of a batch', added);
    let keptCount = 0;
    for (const number of numbers) {
      if (number !== this.#passedCount) {
        writeEdit(buffer, KEEP, keptCount);
        keptCount = 0;
      }
      if (number === NOT_FOUND) {
        const start = reader.at;
        readEntry(reader);
        writeEdit(buffer, ADD, 1);
        buffer.raw(added.subarray(start, reader.at));
      } else {
        writeEdit(buffer, SKIP, number - this.#passedCount);
        this.#passedCount = number + 1;
        this.#keptCount += 1;
        keptCount += 1;
      }
    }
    writeEdit(buffer, KEEP, keptCount);
    reader.finish();
  }

  #count(digests: readonly Digest[], sizeBytes: number): void {
    this.#entryCount += digests.length;
    this.dataBytes += sizeBytes;
    for (const { place, endsKey } of digests) {
      const db = Math.floor(place / POSITIONS);
      if (endsKey) this.keys[db] = (this.keys[db] ?? 0) + 1;
    }
  }

  async #finish(): Promise<StoredShare | undefined> {
    const [base, entryCount] = [this.#base, this.#entryCount];
    if (entryCount === 0) return undefined;
    if (entryCount === this.#keptCount && entryCount === base?.entryCount) return base;
    const layers = [...(base !== undefined && this.#keptCount > 0 ? base.layers : []), await this.#data.finish()];
    const index = await this.#index.finish();
    const { databases, first, last } = this.#share;
    return { databases, first, last, layers, index, entryCount, dataBytes: this.dataBytes, keys: this.keys };
  }
}

/** Sets a bit for each entry that was not found. */
function maskOf(numbers: readonly number[]): Uint8Array {
  const mask = new Uint8Array(Math.ceil(numbers.length / 8));
  for (const [index, number] of numbers.entries()) {
    if (number === NOT_FOUND) mask[index >> 3] = (mask[index >> 3] as number) | (1 << (index & 7));
  }
  return mask;
}
