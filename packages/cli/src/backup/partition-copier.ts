/** Copies one share from one snapshot into a backup: whole, or as a layer on top of the previous backup's. */
import { ByteReader } from '@torc/base/byte-reader';
import type { BackupPlanPartition } from '@torc/server/admin/backup-plan';
import type { BackupDigestsReply } from '@torc/server/backup/batch';
import { type CompressedBlock, unpackBlocks } from '@torc/server/backup/block';
import { decodeEntryDigests } from '@torc/server/backup/digest-list';
import { readEntry } from '@torc/server/backup/entry';
import { backupPartitionName } from '@torc/server/backup/backup-partition';
import type { BackupArchive } from './archive.ts';
import { PartitionChangedError } from './backup-error.ts';
import type { BackupFolder } from './backup-folder.ts';
import { PreviousBackupIndex, ENTRY_NOT_FOUND_INDEX } from './previous-backup-index.ts';
import {
  INCREMENTAL_OP_ADD_ENTRIES,
  INCREMENTAL_OP_KEEP_ENTRIES,
  INCREMENTAL_OP_SKIP_ENTRIES,
  writeIncrementalLayerOp,
} from './layer.ts';
import type { BackedUpPartition } from './manifest.ts';
import type { NodeConnections } from './node-connections.ts';
import { BackupPartWriter } from './backup-part-writer.ts';

const DATA_PART_BYTES: number = 4 * 1024 * 1024;
const INDEX_PART_BYTES: number = 1024 * 1024;

export interface PartitionCopierDependencies {
  readonly link: NodeConnections;
  readonly archive: BackupArchive;
  readonly folder: BackupFolder;
}

/** The arguments that name a batch of a snapshot. */
type BatchName = readonly (string | Uint8Array)[];

export class PartitionCopier {
  /** The size of the entries so far, and the number of keys in each database. */
  readonly progress: { dataBytes: number; readonly keys: Record<string, number> } = { dataBytes: 0, keys: {} };
  readonly #link: NodeConnections;
  readonly #share: BackupPlanPartition;
  readonly #base: BackedUpPartition | undefined;
  readonly #baseIndex: PreviousBackupIndex | undefined;
  readonly #data: BackupPartWriter;
  readonly #index: BackupPartWriter;
  #entryCount = 0;
  #keptCount = 0;
  /** The number of the base's entries that the edits so far have kept or skipped. */
  #passedCount = 0;

  constructor(
    { link, archive, folder }: PartitionCopierDependencies,
    share: BackupPlanPartition,
    base: BackedUpPartition | undefined,
  ) {
    this.#link = link;
    this.#share = share;
    this.#base = base;
    this.#baseIndex = base && new PreviousBackupIndex(archive, base.index);
    this.#data = new BackupPartWriter(archive, () => folder.nextPartName('data'), DATA_PART_BYTES);
    this.#index = new BackupPartWriter(archive, () => folder.nextPartName('index'), INDEX_PART_BYTES);
  }

  /** Resolves to `undefined` if the share has no keys. After a failure, a new object must start from the beginning. */
  async run(): Promise<BackedUpPartition | undefined> {
    const share = this.#share;
    const place = [String(share.databases[0]), String(share.first)];
    const opened =
      share.snapshot === undefined
        ? this.#link.ask(['TORC.BACKUP', 'OPEN', ...place])
        : this.#link.read(share, ['TORC.BACKUP', 'SHARE', ...place, share.snapshot]);
    const [snapshot, name] = (await opened) as [Uint8Array, Uint8Array];
    try {
      if (Buffer.from(name).toString() !== backupPartitionName(share)) {
        throw new PartitionChangedError("the ring's partitions have changed");
      }
      for (let number = 0, hasMore = true; hasMore; number += 1) {
        const batch = [...place, snapshot, String(number)];
        hasMore = await this.#link.keepAliveDuring(this.#copyBatch(batch), ['TORC.BACKUP', 'DIGESTS', ...batch], share);
      }
    } finally {
      const closed = this.#link.releaseSnapshot(share, ['TORC.BACKUP', 'CLOSE', ...place, snapshot]);
      await Promise.all([closed, this.#data.settle(), this.#index.settle()]);
    }
    return this.#finish();
  }

  /** Returns whether another batch follows. */
  async #copyBatch(batch: BatchName): Promise<boolean> {
    const base = this.#baseIndex;
    const summary = await (base === undefined ? this.#copyAll(batch) : this.#copyChanges(batch, base));
    const [digests, entryCount, sizeBytes, isLast, keys] = summary;
    if (entryCount > 0) this.#index.buffer.raw(digests);
    this.#entryCount += entryCount;
    this.progress.dataBytes += sizeBytes;
    for (const [db, count] of keys) this.progress.keys[db] = (this.progress.keys[db] ?? 0) + count;
    await this.#data.endPartIfFull();
    await this.#index.endPartIfFull();
    return isLast === 0;
  }

  async #copyAll(batch: BatchName): Promise<BackupDigestsReply> {
    const [summary, blocks] = await Promise.all([this.#summaryOf(batch), this.#entriesOf(batch)]);
    this.#addAll(summary, blocks);
    return summary;
  }

  async #copyChanges(batch: BatchName, base: PreviousBackupIndex): Promise<BackupDigestsReply> {
    const summary = await this.#summaryOf(batch);
    const numbers = await base.find(decodeEntryDigests(summary[0]));
    if (!numbers.includes(ENTRY_NOT_FOUND_INDEX)) this.#writeEdits(numbers, new Uint8Array(0));
    else if (numbers.every((number) => number === ENTRY_NOT_FOUND_INDEX))
      this.#addAll(summary, await this.#entriesOf(batch));
    else this.#writeEdits(numbers, unpackBlocks(await this.#entriesOf([...batch, maskOf(numbers)])));
    return summary;
  }

  async #summaryOf(batch: BatchName): Promise<BackupDigestsReply> {
    return (await this.#link.read(this.#share, ['TORC.BACKUP', 'DIGESTS', ...batch])) as BackupDigestsReply;
  }

  async #entriesOf(batch: BatchName): Promise<CompressedBlock[]> {
    return (await this.#link.read(this.#share, ['TORC.BACKUP', 'ENTRIES', ...batch])) as CompressedBlock[];
  }

  #addAll([, entryCount]: BackupDigestsReply, blocks: readonly CompressedBlock[]): void {
    writeIncrementalLayerOp(this.#data.buffer, INCREMENTAL_OP_ADD_ENTRIES, entryCount);
    this.#data.addBlocks(blocks);
  }

  /** `added` has the entries that were not found in the base. */
  #writeEdits(numbers: readonly number[], added: Uint8Array): void {
    const { buffer } = this.#data;
    const reader = new ByteReader('the entries of a batch', added);
    let keptCount = 0;
    for (const number of numbers) {
      if (number !== this.#passedCount) {
        writeIncrementalLayerOp(buffer, INCREMENTAL_OP_KEEP_ENTRIES, keptCount);
        keptCount = 0;
      }
      if (number === ENTRY_NOT_FOUND_INDEX) {
        const start = reader.at;
        readEntry(reader);
        writeIncrementalLayerOp(buffer, INCREMENTAL_OP_ADD_ENTRIES, 1);
        buffer.raw(added.subarray(start, reader.at));
      } else {
        writeIncrementalLayerOp(buffer, INCREMENTAL_OP_SKIP_ENTRIES, number - this.#passedCount);
        this.#passedCount = number + 1;
        this.#keptCount += 1;
        keptCount += 1;
      }
    }
    writeIncrementalLayerOp(buffer, INCREMENTAL_OP_KEEP_ENTRIES, keptCount);
    reader.finish();
  }

  async #finish(): Promise<BackedUpPartition | undefined> {
    const [base, entryCount] = [this.#base, this.#entryCount];
    if (entryCount === 0) return undefined;
    if (entryCount === this.#keptCount && entryCount === base?.entryCount) return base;
    const layers = [...(base !== undefined && this.#keptCount > 0 ? base.layers : []), await this.#data.finish()];
    const index = await this.#index.finish();
    const { databases, first, last } = this.#share;
    return { databases, first, last, layers, index, entryCount, ...this.progress };
  }
}

/** Sets a bit for each entry that was not found. */
function maskOf(numbers: readonly number[]): Uint8Array {
  const mask = new Uint8Array(Math.ceil(numbers.length / 8));
  for (const [index, number] of numbers.entries()) {
    if (number === ENTRY_NOT_FOUND_INDEX) mask[index >> 3] = (mask[index >> 3] as number) | (1 << (index & 7));
  }
  return mask;
}
