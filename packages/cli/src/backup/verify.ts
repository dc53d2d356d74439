/**
 * `torc backup verify`: reads a backup as a restore would. Besides the checksums of the files, it compares every entry
 * that results from the layers with the digest that the node computed from its snapshot.
 */
import { dataViewOf } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { COLLECTION_PAGE_VALUE_TYPE } from '@torc/base/record/value-type';
import { contentHash, type EntryDigest, keyHash, decodeEntryDigests } from '@torc/server/backup/digest-list';
import type { BackupArchive, BackupPartReader } from './archive.ts';
import { DamagedBackup } from './backup-error.ts';
import { inParallel } from './in-parallel.ts';
import { IncrementalLayerReader, MAX_LAYER_ENTRIES_PER_READ } from './layer.ts';
import { type BackupPart, backupPartsOf, type BackedUpPartition } from './manifest.ts';

const SHARES_AT_ONCE = 4;

/** Returns a message for each missing or damaged file. `onRead` receives the sizes of the entries that were read. */
export async function findDamage(
  archive: BackupArchive,
  shares: readonly BackedUpPartition[],
  onRead: (sizeBytes: number) => void,
): Promise<string[]> {
  const found = await inParallel(shares, SHARES_AT_ONCE, async (share) => {
    const unread = new Set(backupPartsOf([share]));
    const noting = {
      pathOf: (name: string) => archive.pathOf(name),
      read: (part: BackupPart) => {
        unread.delete(part);
        return archive.read(part);
      },
    };
    const problems = await problemsOf(compareWithIndex(noting, share, onRead));
    // The comparison stops at the first damage, and does not read parts whose entries have all been dropped.
    for (const part of unread) problems.push(...(await problemsOf(archive.read(part))));
    return problems;
  });
  return found.flat();
}

async function compareWithIndex(
  parts: BackupPartReader,
  share: BackedUpPartition,
  onRead: (bytes: number) => void,
): Promise<void> {
  const reader = new IncrementalLayerReader(parts, share.layers);
  const mismatch = (): Error =>
    new DamagedBackup(`${parts.pathOf(share.index[0]?.name ?? '')} does not match the data of its partition`);
  let [ownerHash, entryCount] = [0, 0];
  for (const part of share.index) {
    const digests = decodeEntryDigests(await parts.read(part));
    for (let at = 0; at < digests.length;) {
      const entries = await reader.take(Math.min(digests.length - at, MAX_LAYER_ENTRIES_PER_READ));
      if (entries.length === 0) throw mismatch();
      for (const { kind, key, bytes } of entries) {
        if (kind !== COLLECTION_PAGE_VALUE_TYPE) ownerHash = keyHash(key, 0, key.length);
        if (contentHash(dataViewOf(bytes), 0, bytes.length, ownerHash) !== (digests[at] as EntryDigest).content)
          throw mismatch();
        onRead(bytes.length);
        at += 1;
      }
    }
    entryCount += digests.length;
  }
  if (entryCount !== share.entryCount || (await reader.take()).length > 0) throw mismatch();
}

export async function problemsOf(work: Promise<unknown>): Promise<string[]> {
  try {
    await work;
    return [];
  } catch (error) {
    if (!(error instanceof DamagedBackup || error instanceof CodecError)) throw error;
    return [error.message];
  }
}
